/** Checks `--latency edges` and unequal bandwidths against independent calculations. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { runExperiment } from "../../lab/mod.ts";
import { experiment } from "../cli/experiment/support.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { finish, setUp } from "./protocols/fixture.ts";

type Edge = readonly [a: number, b: number, ms: number];

/** A ring of 40 with chords, in scrambled order and directions. */
const EDGES: Edge[] = Array.from({ length: 40 }, (_, i): Edge[] => [
  [((i * 7) % 40) + 1, ((i * 7 + 1) % 40) + 1, ((i * 37) % 90) + 1.25],
  [((i + 13) % 40) + 1, i + 1, ((i * 53) % 200) + 10],
]).flat();

const FILES = {
  "edges.txt": EDGES.map((edge) => edge.join(" ")).join("\n"),
  "line.txt": "1 2 100\n2 3 100\n",
  "square.txt": "1 2 100\n2 3 900\n3 4 300\n4 1 600\n",
  // Each robot reports when a flood from r1 first reached it.
  "wave.mjs": `export default {
    parameters: { rounds: 20, lateMs: 9999 },
    start(robot) {
      let atMs;
      const pass = () => {
        if (atMs !== undefined) return;
        atMs = robot.nowMs;
        for (const peer of robot.neighbors) robot.send(peer, "wave");
      };
      if (robot.id === 1) pass();
      return { onMessage: pass, report: () => atMs ?? 0 };
    },
    observe: (_, { lateMs }) => (reports) => ({
      total: [...reports].reduce((sum, [id, ms]) => sum + id * ms, 0),
      violation: Math.max(...reports.values()) > lateMs && "too late",
    }),
  };`,
  // Each robot reports the shortest time that a message from the previous one took.
  "ping.mjs": `export default {
    parameters: { rounds: 5, robots: 4, sizeBytes: 0 },
    start(robot, { robots, sizeBytes }) {
      let ms = 99999;
      return {
        onTick: () => robot.send((robot.id % robots) + 1, "ping", { data: robot.nowMs, sizeBytes }),
        onMessage: ({ data }) => void (ms = Math.min(ms, robot.nowMs - data)),
        report: () => ms,
      };
    },
    observe: (robots) => (reports) =>
      Object.fromEntries([...reports].map(([id, ms]) => ["from" + (id - 1 || robots), ms])),
  };`,
};

function directory(): string {
  const cwd = tempDirectory();
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  return cwd;
}

function sim(options: string, cwd = directory()) {
  return hearsayInProcess(["sim", ...options.split(" ")], { cwd });
}

function dijkstra(edges: readonly Edge[]): Map<number, number> {
  const settled = new Map([[1, 0]]);
  const arcs = edges.flatMap(([a, b, ms]): Edge[] => [
    [a, b, ms],
    [b, a, ms],
  ]);
  for (;;) {
    const [next] = arcs
      .filter(([a, b]) => settled.has(a) && !settled.has(b))
      .map(([a, b, ms]) => [b, settled.get(a)! + ms] as const)
      .sort((x, y) => x[1] - y[1]);
    if (!next) return settled;
    settled.set(...next);
  }
}

test("a flood reaches each robot along its shortest path, in sim, experiment and hearsay/lab", async () => {
  const total = [...dijkstra(EDGES)].reduce((sum, [id, ms]) => sum + id * ms, 0);
  const cwd = directory();
  const options = "--protocol wave.mjs --topology edges.txt --latency edges";
  const { observation, network } = JSON.parse((await sim(`${options} --json`, cwd)).stdout);
  expect(observation.values).toEqual({ total });
  expect(network).toMatch(/^latency 1.25 to \d+ ms from the edge list/);
  const { rows } = await experiment(`${options},5ms --seeds 1`, cwd);
  expect(rows.map((row) => Number(row["total"]) === total)).toEqual([true, false]);
  expect(rows[0]!["command"]).toContain("--latency edges");
  const files = { protocol: join(cwd, "wave.mjs"), topology: join(cwd, "edges.txt") };
  const [run] = await runExperiment({ ...files, latency: "edges", seeds: 1 });
  expect(JSON.stringify(run)).toContain(`"total":${total}`);
});

test("the summary says that weights are unused, unless they are latencies", async () => {
  const options = "--topology line.txt --protocol flood --sources r1";
  expect((await sim(options)).stdout).toContain("the edge list's weight column is unused");
  const { stdout } = await sim(`${options} --latency edges`);
  expect(stdout).toContain("after 200 ms");
  expect(stdout).not.toContain("unused");
});

test("a shrunk failure keeps its latencies and bandwidths, and replays without the edge list", async () => {
  const cwd = directory();
  const options = "--topology edges.txt --latency edges --bandwidth 1Gbit+50Mbit";
  const found = await sim(`--protocol wave.mjs:lateMs=60 ${options} --save-failure f.json`, cwd);
  expect(found.code, found.stderr).toBe(1);
  writeFileSync(join(cwd, "edges.txt"), "");
  const file = JSON.parse(readFileSync(join(cwd, "f.json"), "utf8"));
  expect(file.scenario.robots).toBeLessThan(40);
  expect(await sim("--replay f.json", cwd)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("too late"),
  });
  file.scenario.topology.latenciesMs.pop();
  writeFileSync(join(cwd, "f.json"), JSON.stringify(file));
  expect((await sim("--replay f.json", cwd)).stderr).toContain("a latency for each edge");
});

test("seven robots fill three blocks, and each uploads at its own rate", async () => {
  const { stdout } = await sim(
    "--protocol ping.mjs:robots=7:sizeBytes=1000 --robots 7 --latency 1ms --bandwidth 8Mbit+8Mbit+100kbit --json",
  );
  const { observation, network } = JSON.parse(stdout);
  // 8,000 bits take 1 ms or 80 ms.
  const timesMs = Object.values<number>(observation.values).map(Math.round);
  expect(timesMs.toSorted((a, b) => a - b)).toEqual([2, 2, 2, 2, 2, 81, 81]);
  expect([observation.values.from6, observation.values.from7].map(Math.round)).toEqual([81, 81]);
  expect(network).toContain("upload of 8 Mbit/s for r1-r5 and 100 kbit/s for r6-r7");
});

test("an experiment and hearsay/lab compare equal and unequal bandwidths", async () => {
  const cwd = directory();
  const protocol = "ping.mjs:sizeBytes=1000";
  const options = `--protocol ${protocol} --robots 4 --latency 1ms --seeds 1`;
  const { rows } = await experiment(`${options} --bandwidth 8Mbit,8Mbit+1000kbit`, cwd);
  expect(rows.map((row) => Math.round(Number(row["from4"])))).toEqual([2, 9]);
  expect(rows[1]!["command"]).toContain("--bandwidth 8Mbit+1Mbit");
  const settings = { protocol: join(cwd, protocol), robots: 4, latency: "1ms", seeds: 1 };
  const runs = await runExperiment({ ...settings, mbitPerSec: [8, "8Mbit+1Mbit"] });
  expect(runs.map((run) => /"from4":(\d+)/.exec(JSON.stringify(run))![1])).toEqual(["2", "9"]);
});

test("the sender's own rate limits a declared size", async () => {
  const options = "--protocol docs/examples/block.mjs --robots 2 --topology line --sources r1";
  const run = (rates: string) => sim(`${options} --bandwidth ${rates}`, process.cwd());
  const slow = await run("1kbit+1Gbit");
  expect(slow.stdout + slow.stderr).toContain("takes over 30 minutes to transmit at 1kbit");
  expect((await run("1Gbit+1kbit")).code).toBe(0);
});

test("real robots on two hosts have the latencies of the edges and their own bandwidths", async () => {
  const { name, cwd, run, start } = await setUp(FILES);
  const running = run(
    "--protocol ping.mjs:rounds=12:sizeBytes=25000 --gossip-interval 500ms --topology square.txt --latency edges --bandwidth 200Mbit+500kbit --hosted 2",
  );
  const host = start(`host ${name} --wait 5m --hosted 2 --protocol ping.mjs`);
  const { observation } = await finish(running);
  await host.finished;
  // 200,000 bits take 1 ms or 400 ms. A busy machine only adds time.
  for (const [robot, ms] of [101, 901, 700, 1000].entries()) {
    const excessMs = Number(observation!.values[`from${robot + 1}`]) - ms;
    expect(excessMs).toBeGreaterThan(-20);
    expect(excessMs).toBeLessThan(190);
  }
  expect(readFileSync(join(cwd, "runs", name, "report.html"), "utf8")).toMatch(
    / sim --[^<]*--latency edges --bandwidth 200Mbit\+500kbit/,
  );
});

test.for([
  ["--latency edges", "it needs --topology with the file of an edge list"],
  ["--latency edges --topology ring", "it needs --topology with the file of an edge list"],
  ["--latency edges --topology line.txt --protocol cyclon", "cyclon builds an overlay"],
  ["--bandwidth 1Gbit+", "Expected bits per second"],
  ["--bandwidth 1Gbit+0Mbit", "Expected a bandwidth from 0.1kbit"],
  [`--bandwidth ${"1Gbit+".repeat(100)}1Gbit`, "at most 100 rates"],
  ["--robots 2 --bandwidth 1Gbit+1Gbit+1Mbit", "must not exceed the number of robots"],
])("a network that cannot be built is a usage error (%#)", async ([options, message]) => {
  expect(await sim(options!)).toMatchObject({ code: 2, stderr: expect.stringContaining(message!) });
});
