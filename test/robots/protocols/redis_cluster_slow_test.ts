/** Compares the example that models Redis Cluster with the recorded real clusters, and tries its limits. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import {
  compareWithRecord,
  predictionOptions,
  type RecordedRedis,
  REDIS_CLUSTER_MODEL,
} from "../../../bench/agreement_redis.ts";
import { meetsTarget } from "../../../bench/benchmark.ts";
import type { ExperimentSummary } from "../../../lab/charts/summary.ts";
import type { GossipResult } from "../../../lib/gossip/result.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { byTier, runs } from "../../support/runs.ts";

const RECORD = JSON.parse(
  readFileSync(new URL("../../../docs/results/redis_cluster.json", import.meta.url), "utf8"),
) as RecordedRedis;

const TRAFFIC = ["pings_per_s", "kb_per_s"];

/** Simulates six masters with a node timeout of 3 s, unless the arguments override that. */
function simulate(options: string, parameters = "timeoutMs=3000") {
  const protocol = `--protocol=${REDIS_CLUSTER_MODEL}:${parameters}`;
  return hearsayInProcess(["sim", protocol, ...`--robots 6 --json ${options}`.trim().split(" ")]);
}

async function observe(options: string, parameters?: string) {
  const { stdout, stderr } = await simulate(options, parameters);
  expect(stdout, stderr).not.toBe("");
  const { ending, observation } = JSON.parse(stdout) as GossipResult;
  return { ...observation!, ending: ending.kind };
}

test("answers with the traffic, or with the time to detect a crash", async () => {
  expect((await observe("")).answer).toMatch(/^Each node sends [\d.]+ kB/);
  expect((await observe("--crash 0.17 --crash-at 12s")).answer).toMatch(/FAIL after [\d.]+ s$/);
});

test("has a record of at least ten failures for 6, 20 and 50 masters at 5 s and 15 s", () => {
  const settings = RECORD.clusters
    .filter(({ failures }) => failures.length >= 10)
    .map(({ masters, timeoutMs }) => `${masters}/${timeoutMs / 1000}`);
  expect(settings).toEqual(["6/5", "6/15", "20/5", "20/15", "50/5", "50/15"]);
});

test("has the spread of single failures that the guide states", () => {
  const ratios = RECORD.clusters.flatMap(({ failures, timeoutMs }) =>
    failures.map(({ failS }) => (1000 * failS) / timeoutMs),
  );
  const guide = readFileSync(
    new URL("../../../docs/lab/redis_cluster.md", import.meta.url),
    "utf8",
  );
  const [min, max] = [Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toFixed(1));
  expect(guide).toContain(`Of the ${ratios.length} recorded failures, a third took more than 1.5`);
  expect(guide).toContain(`The fastest took ${min}, and the slowest ${max}.`);
  expect(ratios.filter((ratio) => ratio > 1.5).length / ratios.length).toBeCloseTo(1 / 3, 1);
});

for (const [rows, tier] of byTier(
  RECORD.clusters.filter(({ masters }) => masters < 50),
  RECORD.clusters.filter(({ masters }) => masters >= 50),
))
  test.for(rows)(
    "predicts $masters real masters with a node timeout of $timeoutMs ms within 12%",
    tier,
    async (cluster) => {
      // Small clusters vary the most, and cost the least.
      const seeds = Math.ceil(runs(200, 2000) / cluster.masters);
      const { stdout } = await hearsayInProcess(
        ["experiment", ...predictionOptions(cluster), `--seeds=${seeds}`, "--jobs=1", "--json"],
        { cwd: tempDirectory() },
      );
      const { estimates } = (JSON.parse(stdout) as ExperimentSummary).combinations[0]!;
      const comparisons = compareWithRecord(estimates, cluster, RECORD.server);
      expect(comparisons.filter((row) => !meetsTarget(row))).toEqual([]);
    },
  );

test("reports the rate of the bytes that the simulator counts after the warm-up", async () => {
  const warmUp = await observe("", "timeoutMs=3000:rounds=60");
  const whole = await observe("");
  const bytes = whole.totals!.bytesPerRobot - warmUp.totals!.bytesPerRobot;
  const durationMs = whole.totals!.timeMs - warmUp.totals!.timeMs;
  expect(whole.values["kb_per_s"]).toBeCloseTo(bytes / durationMs, 2);
});

test.for([
  ["--crash 0.34 --crash-at 12s..15s", [...TRAFFIC, "pfail_s", "fail_s"], /^$/],
  ["--robots 3 --crash 0.33 --crash-at 12s..15s", [...TRAFFIC, "pfail_s", "fail_s"], /^$/],
  ["--crash 0.5 --crash-at 12s..15s", [...TRAFFIC, "pfail_s"], /no majority/],
  ["--crash 0", TRAFFIC, /use --crash 0.17 --crash-at 12s..15s/],
  ["--crash 0.17 --crash-at 8s", [], /too early/],
  ["--loss 0.1", [], /running node timed out/],
  ["--kill-every 10s", [], /restarted/],
] as const)("with %s, reports only %j", async ([options, names, note]) => {
  const { ending, values, notes } = await observe(options);
  expect(ending).toBe("measured");
  expect(Object.keys(values)).toEqual(names);
  expect(notes.join("\n")).toMatch(note);
});

test("warns that it predicts too little traffic for a node timeout of 2 s", async () => {
  const { notes } = await observe("--crash 0.17 --crash-at 8s..10s", "timeoutMs=2000");
  expect(notes).toEqual([expect.stringContaining("real Redis sends more")]);
});

test("times out with advice if the run is too short for the node timeout", async () => {
  const { ending, notes } = await observe("", "timeoutMs=200000");
  expect([ending, notes]).toEqual(["timed-out", [expect.stringContaining("raise the parameter")]]);
});

test.for([
  ["--gossip-interval 50ms", "observeEvery=7", "needs --gossip-interval 100ms"],
  ["--topology ring", "timeoutMs=3000", "use --topology complete"],
  ["", "timeoutMs=15", "timeoutMs must be an integer of at least 1000, got 15"],
] as const)("refuses %s with %s", async ([options, parameters, message]) => {
  const { code, stderr } = await simulate(options, parameters);
  expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
});
