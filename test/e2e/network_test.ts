/** Runs the commands with `--latency` and `--bandwidth`, on real and simulated robots. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { RunResult } from "../../coordinator/results/run_result.ts";
import { linkLatency } from "../../lib/gossip/network.ts";
import { experiment } from "../cli/experiment/support.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";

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
  ["--latency regions.csv", ",a\na,fast", "cannot use --latency regions.csv: line 2: the latency"],
  ["--latency regions.csv", "#".repeat(2 ** 20 + 1), "larger than 1,048,576 bytes"],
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
  expect(summary.warnings).toEqual([expect.stringContaining("In 2 runs, the robots exceeded")]);
  writeFileSync(join(cwd, "regions.csv"), "from,a\na,900\n");
  const edited = await experiment(options, cwd);
  expect(Number(edited.rows[3]!["time_ms"])).toBeGreaterThan(1800);
});
