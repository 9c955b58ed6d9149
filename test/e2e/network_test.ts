/** Runs the commands with `--latency` and `--bandwidth`, on real and simulated robots. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { RunResult } from "../../results/run_result.ts";
import { linkLatency } from "../../lib/gossip/network.ts";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { experiment } from "../cli/experiment/support.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";
import { finish, setUp } from "./protocols/fixture.ts";

const BLOCK = join(PACKAGE_ROOT, "docs/examples/block.mjs");

function directoryWith(matrix = "from,a,b\na,1,150\nb,5,1\n"): string {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "regions.csv"), matrix);
  return cwd;
}

test("a real stream has the network's latency, and is marked if it exceeds the bandwidth", async () => {
  const cwd = directoryWith();
  const run = freshRun();
  // The stream lasts for seconds, so that it exceeds the bandwidth even if its publisher stalls.
  const settings =
    "--robots 2 --protocol flood --sources r1 --words 400 --chunk-bytes 65536 --publish-every 10ms " +
    "--warm-up 0 --cool-down 2s --latency regions.csv --bandwidth 1Mbit --json";
  const { code, stdout, stderr } = await hearsay(
    ["run", ...settings.split(" "), ...onSharedRedis(run, cwd)],
    { cwd },
  );
  expect(code, stderr).toBe(0);
  const { network, faults, uploads, deliveries } = JSON.parse(stdout) as RunResult;
  expect(network).toBe("latency 1 to 150 ms in 2 regions, 1 Mbit/s upload per robot");
  expect(faults).toEqual([]);
  expect(uploads!.saturated).toBe(1);
  expect(uploads!.dropped).toBeGreaterThan(0);
  expect(uploads!.backlog).toBeGreaterThan(0);
  // A word takes over 500 ms to transmit, and 150 ms to travel. A busy machine can only be slower.
  expect(deliveries!.count).toBeLessThanOrEqual((6000 - 150) / 500);
  expect(stderr).toContain("warning: the bandwidth was exceeded");
  const page = readFileSync(join(cwd, run, "report.html"), "utf8");
  expect(page).toContain("Warning: the bandwidth was exceeded");
  expect(page).toMatch(/ sim --[^<]*--latency regions.csv --bandwidth 1Mbit/);
});

test("twenty real robots in four processes have the simulator's latency on every link", async () => {
  const cwd = tempDirectory();
  const latencyMs = linkLatency({ minMs: 100, maxMs: 1100 }, "7", 20);
  const indexes = Array.from({ length: 20 }, (_, index) => index);
  // A busy machine only adds time, so the run lasts until one message on each link was punctual.
  writeFileSync(
    join(cwd, "ping.mjs"),
    `const EXPECTED_MS = ${JSON.stringify(indexes.map((a) => indexes.map((b) => latencyMs(a, b))))};
    export default {
      parameters: { rounds: 400 },
      start(robot) {
        const excessMs = {};
        return {
          onTick() {
            for (const peer of robot.neighbors) robot.send(peer, "ping", { data: robot.nowMs });
          },
          onMessage({ from, data }) {
            const ms = robot.nowMs - data - EXPECTED_MS[from - 1][robot.id - 1];
            excessMs[from] = Math.min(excessMs[from] ?? ms, ms);
          },
          report: () => Object.values(excessMs),
        };
      },
      observe: () => (reports) => {
        const all = [...reports.values()].flat();
        const links = all.filter((ms) => Math.abs(ms) < 50).length;
        return { links, done: links === 380 || all.some((ms) => ms <= -50) };
      },
    };`,
  );
  const settings =
    "--protocol ping.mjs --robots 20 --seed 7 --latency 100ms..1100ms --gossip-interval 250ms --json";
  const real = ["--robots-per-process", "5", ...onSharedRedis(freshRun(), cwd)];
  for (const args of [["sim"], ["run", ...real]]) {
    const { code, stdout, stderr } = await hearsay([...args, ...settings.split(" ")], { cwd });
    expect(code, stderr).toBe(0);
    expect((JSON.parse(stdout) as RunResult).observation!.values).toMatchObject({ links: 380 });
  }
});

test.for<[options: string, summary: string]>([
  ["--seed 1", "latency 1 to 10 ms per link, unlimited bandwidth"],
  ["--synchronous", "latency 1 ms, unlimited bandwidth"],
  ["--swarm --bandwidth 1Gbit", "1 Gbit/s upload per robot"],
  ["--swarm --latency 20ms..80ms", "latency 20 to 80 ms per link, unlimited bandwidth"],
  ["--bandwidth 2kbit", "the bandwidth was exceeded"],
])("the summary of sim %s says %s", async ([options, summary]) => {
  const { stdout } = await hearsayInProcess(`sim --jobs 1 ${options}`.split(" "));
  expect(stdout).toContain(summary);
});

test.for<[options: string, matrix: string, message: string]>([
  [
    "--latency regions.csv",
    ",a\na,fast",
    'cannot use --latency regions.csv: line 2 has "fast" for the latency',
  ],
  ["--latency regions.csv", "#".repeat(2 ** 20 + 1), "larger than 1 MiB"],
  ["--latency missing.csv", "", "no such file, and not a value such as 50ms"],
  ["--latency 50", "", "needs a unit"],
  ["--bandwidth 20MB", "", "Expected bits per second, such as 500kbit"],
  ["--bandwidth 0Mbit", "", "Expected a bandwidth from 0.1kbit"],
])("sim %s is a usage error (%#)", async ([options, matrix, message]) => {
  const cwd = directoryWith(matrix);
  const { code, stderr } = await hearsayInProcess(`sim ${options}`.split(" "), { cwd });
  expect([code, stderr.trimEnd().split("\n").length]).toEqual([2, 1]);
  expect(stderr).toContain(message);
});

test("an experiment compares networks, marks congestion, and notices an edited matrix", async () => {
  const cwd = directoryWith();
  const options = "--seeds 1 --jobs 1 --latency 10ms,regions.csv --bandwidth 2kbit,none";
  const { rows, summary } = await experiment(options, cwd);
  expect(
    rows.map((row) => [
      row["latency"],
      row["bandwidth_mbit_per_sec"],
      row["uploads_backlog"] !== "0",
    ]),
  ).toEqual([
    ["10ms", "0.002", true],
    ["10ms", "Inf", false],
    ["regions.csv", "0.002", true],
    ["regions.csv", "Inf", false],
  ]);
  expect(rows[2]!["command"]).toContain("--latency regions.csv --bandwidth 2kbit");
  expect(summary.warnings).toEqual([
    expect.stringContaining("In 2 of 4 runs, for example: the bandwidth was exceeded"),
  ]);
  writeFileSync(join(cwd, "regions.csv"), "from,a\na,900\n");
  const edited = await experiment(options, cwd);
  expect(Number(edited.rows[3]!["time_ms"])).toBeGreaterThan(1800);
});

/** Simulates the flooding of one block on a star, whose hub is r1. */
function simulateBlock(options: string, protocol = BLOCK) {
  const settings = `--topology star --words 1 --latency 10ms --jobs 1 ${options}`;
  return hearsayInProcess(["sim", "--protocol", protocol, ...settings.split(" ")]);
}

/** Returns a copy of the example with one change. */
function editedBlock(text: string, replacement: string): string {
  const path = join(tempDirectory(), "block.mjs");
  writeFileSync(path, readFileSync(BLOCK, "utf8").replace(text, replacement));
  return path;
}

// The last two take longer than the time limit and the deadline that follow from encoded sizes.
test.for<[robots: number, source: string, mbitPerSec: number, hasPromise: boolean]>([
  [101, "r1", 100, false],
  [21, "r7", 20, true],
  [3, "r2", 0.005, false],
  [11, "r1", 0.1, true],
])(
  "a block of 1 MB floods a simulated star of %d from %s at %d Mbit/s as the formula says",
  async ([robots, source, mbitPerSec, hasPromise]) => {
    const { code, stdout, stderr } = await simulateBlock(
      `--robots ${robots} --sources ${source} --bandwidth ${mbitPerSec}Mbit --json`,
      editedBlock("false", String(hasPromise)),
    );
    expect(code, stderr).toBe(0);
    const { measurements, uploads, messagesWithDeclaredSize } = JSON.parse(stdout) as RunResult;
    const expectedMs = ((robots - 1) * 8000) / mbitPerSec + (source === "r1" ? 10 : 20);
    expect(Math.abs(measurements!.all!.timeMs / expectedMs - 1)).toBeLessThan(0.01);
    expect(measurements!.end.bytesPerRobot).toBeCloseTo((1e6 * (robots - 1)) / robots, 2);
    expect(uploads).toEqual({ dropped: 0, backlog: 0, saturated: 0 });
    expect(messagesWithDeclaredSize).toBe(robots - 1);
  },
);

test.for<[options: string, code: number, summary: string]>([
  ["--seeds 2", 0, "sizes       declared by the protocol for all messages"],
  ["--robots 1002 --bandwidth 1Gbit", 0, "dropped 1 message; send fewer messages at once"],
  ["--bandwidth 1Mbit --timeout 10s", 3, "the queues still held 8 messages"],
  // The second block would arrive after the end of virtual time, which is not a die-out.
  ["--robots 4 --bandwidth 5kbit", 3, "the run did not finish in time"],
])(
  "sim with declared sizes and %s exits with %d, and says %s",
  async ([options, code, summary]) => {
    const result = await simulateBlock(`--sources r1 ${options}`);
    expect(result).toMatchObject({ code, stdout: expect.stringContaining(summary) });
  },
);

test("oversize-loss drops messages by their declared size, in sim and run", async () => {
  const faults = '{"rules":[{"kind":"oversize-loss","bytesMax":1500}]}';
  const options = `--sources r1 --robots 3 --faults ${faults} --json`;
  expect(JSON.parse((await simulateBlock(options)).stdout).faultsFired).toEqual({
    "oversize-loss": 2,
  });
  const { run } = await setUp();
  const real = await finish(
    run(`--protocol ${BLOCK} --words 1 --robots-per-process 3 --wait-for-all ${options}`),
  );
  expect(real.messages.lost).toBe(2);
});

test("faults that never end go on while declared sizes extend the time limit", async () => {
  const plan = join(tempDirectory(), "plan.json");
  writeFileSync(plan, '{ "rules": [{ "kind": "pause", "everyMs": 10000, "forMs": 10 }] }');
  const options = `--sources r1 --robots 3 --bandwidth 5kbit --faults ${plan} --json`;
  const { stdout, stderr } = await simulateBlock(options);
  expect(stderr).toBe("");
  // The two blocks take 3,200 s, which is far beyond the default limit.
  expect(JSON.parse(stdout).faultsFired.pause).toBeGreaterThan(250);
});

test.for<[size: string, problem: string]>([
  ...["-1", "1.5", "NaN", '"1MB"', "null", "1e+18"].map((size): [string, string] => [
    size,
    `sizeBytes must be an integer from 0 to 1,000,000,000, got ${size}`,
  ]),
  [
    "1e9",
    "takes over 30 minutes to transmit at 1Mbit; declare a smaller size, or raise the bandwidth",
  ],
])("the declared size %s gets one error with the file and line", async ([size, problem]) => {
  const file = editedBlock("[word], sizeBytes", `[word], sizeBytes: ${size}`);
  const { code, stderr } = await simulateBlock("--bandwidth 1Mbit", file);
  expect([code, stderr.trimEnd().split("\n").length]).toEqual([2, 1]);
  expect(stderr).toContain(problem);
  expect(stderr).toContain("block.mjs:8)");
});

// The transmissions take 8 s in all, so a busy machine may add 800 ms.
test.for(["1", "3"])(
  "a block floods a real star as the formula says, with %s robots per process",
  async (robotsPerProcess) => {
    const cwd = tempDirectory();
    const run = freshRun();
    // The hub sends 4 GB at once, which is more than an event's numbers hold.
    const settings = `--topology star --robots 6 --robots-per-process ${robotsPerProcess} --words 1 --sources r2 --bandwidth 5Gbit --wait-for-all --json`;
    const { code, stdout, stderr } = await hearsay(
      [
        "run",
        "--protocol",
        `${BLOCK}:sizeBytes=1000000000`,
        ...settings.split(" "),
        ...onSharedRedis(run, cwd),
      ],
      { cwd },
    );
    expect(code, stderr).toBe(0);
    const { measurements, messagesWithDeclaredSize } = JSON.parse(stdout) as RunResult;
    expect(Math.abs(measurements!.all!.timeMs / 8000 - 1)).toBeLessThan(0.1);
    expect(measurements!.end.bytesPerRobot).toBeCloseTo(5e9 / 6, 2);
    expect(messagesWithDeclaredSize).toBe(5);
    const page = readFileSync(join(cwd, run, "report.html"), "utf8");
    expect(page).toContain("Sizes: declared by the protocol for all messages");
  },
);
