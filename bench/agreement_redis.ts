/**
 * Compares the model in docs/examples/redis_cluster.ts with real Redis Clusters on loopback. Each
 * cluster is first measured while it is healthy. Then one master at a time fails and returns.
 *
 * @module
 */
import { join } from "node:path";
import { type CombinationSummary, formatEstimate } from "../lab/charts/summary.ts";
import { estimateMean } from "../lab/experiment/estimates.ts";
import { formatDuration } from "../lib/format.ts";
import { sleep } from "../lib/platform/deadline.ts";
import type { RedisBinary } from "../redis/server/binary.ts";
import { atLeast as isVersionAtLeast } from "../redis/server/server_info.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { simulateExperiment } from "./command.ts";
import {
  type BusTraffic,
  type ClusterSetting,
  type FailureTimes,
  RedisCluster,
} from "./redis_cluster.ts";
import { figure } from "./report.ts";

export const REDIS_CLUSTER_MODEL: string = join(
  import.meta.dirname,
  "../docs/examples/redis_cluster.ts",
);

/** The largest relative difference between a prediction and a measurement. */
const TOLERANCE = 0.12;

interface Plan {
  readonly masters: readonly number[];
  readonly timeoutsMs: readonly number[];
  /** How long the traffic is counted. It spans several waves of pings. */
  readonly trafficMs: number;
  readonly failureCountMax: number;
  readonly seeds: number;
}

const FULL_PLAN: Plan = {
  masters: [6, 20, 50],
  timeoutsMs: [5000, 15_000],
  trafficMs: 90_000,
  failureCountMax: 20,
  seeds: 30,
};
const QUICK_PLAN: Plan = {
  masters: [4],
  timeoutsMs: [2000],
  trafficMs: 4000,
  failureCountMax: 2,
  seeds: 2,
};

/** No failure starts after this time. With a node timeout of 15 s, it allows about a dozen. */
const DURATION_MS = 18 * 60_000;

/** The contents of docs/results/redis_cluster.json. */
export interface RecordedRedis {
  /** The product and its version. */
  readonly server: string;
  readonly clusters: readonly RecordedCluster[];
}

export interface RecordedCluster extends ClusterSetting, BusTraffic {
  readonly failures: readonly FailureTimes[];
}

export const agreementWithRedis: Benchmark = {
  name: "agreement:redis",
  description: "simulated vs. real gossip of Redis Cluster",
  async run({ redisServer: { binary, info }, clusters: selection, quick, progress }) {
    if (process.platform !== "linux" || !binary || !isVersionAtLeast(info.version, "7.0")) {
      const skipReason = "needs Linux and an executable of Redis 7 or later";
      return { rows: [{ label: "gossip", ours: "", value: NaN, unit: "s", skipReason }] };
    }
    const plan = { ...(quick ? QUICK_PLAN : FULL_PLAN), ...selection };
    const endMs = performance.now() + DURATION_MS;
    const predictions = await predict(plan, progress);
    const clusters = await measureClusters(binary, plan, endMs, progress);
    const rows = clusters.flatMap((each, i) =>
      compareWithRecord(predictions[i]!, each, info.product),
    );
    const recorded: RecordedRedis = { server: `${info.product} ${info.version}`, clusters };
    return { rows, files: { "redis_cluster.json": `${JSON.stringify(recorded, null, 2)}\n` } };
  },
};

/** Returns the options of the experiment that predicts one crash in a cluster on loopback. */
export function predictionOptions({ masters, timeoutMs }: ClusterSetting): string[] {
  return [
    `--protocol=${REDIS_CLUSTER_MODEL}:timeoutMs=${timeoutMs}`,
    `--robots=${masters}`,
    `--crash=${1 / masters}`,
    `--crash-at=${4 * timeoutMs}ms..${5 * timeoutMs}ms`,
    "--latency=0.1ms",
  ];
}

/** Returns one row for each of the four quantities. Its value is the ratio of predicted to real. */
export function compareWithRecord(
  predictions: CombinationSummary["estimates"],
  cluster: RecordedCluster,
  product: string,
): Row[] {
  const { pingsPerS, bytesPerS, failures } = cluster;
  const quantities = [
    ["pings_per_s", "pings/s", [pingsPerS]],
    ["kb_per_s", "kB/s", [bytesPerS / 1000]],
    ["pfail_s", "s to first PFAIL", failures.map(({ pfailS }) => pfailS)],
    ["fail_s", "s to FAIL on all", failures.map(({ failS }) => failS)],
  ] as const;
  return quantities.map(([name, label, values]) => {
    const predicted = predictions[name]!;
    const real = estimateMean(values);
    const value = predicted.mean / real.mean;
    const isRate = values.length === 1;
    return {
      label: `${describe(cluster)}: ${label}`,
      ours: isRate ? figure(predicted.mean) : formatEstimate(predicted),
      baseline: `${isRate ? figure(real.mean) : formatEstimate(real)} ${product}`,
      value,
      target: value < 1 ? atLeast(1 - TOLERANCE) : atMost(1 + TOLERANCE),
    };
  });
}

function settingsOf({ masters: sizes, timeoutsMs }: Plan): ClusterSetting[] {
  return sizes.flatMap((masters) => timeoutsMs.map((timeoutMs) => ({ masters, timeoutMs })));
}

async function predict(plan: Plan, progress: BenchContext["progress"]) {
  const predictions = [];
  for (const setting of settingsOf(plan)) {
    progress(`simulating ${describe(setting)}`);
    const options = [...predictionOptions(setting), `--seeds=${plan.seeds}`];
    predictions.push(await simulateExperiment(options));
  }
  return predictions;
}

/** Runs all settings at the same time, because the servers are mostly asleep. */
async function measureClusters(
  binary: RedisBinary,
  plan: Plan,
  endMs: number,
  progress: BenchContext["progress"],
): Promise<RecordedCluster[]> {
  const clusters = settingsOf(plan).map((setting) => new RedisCluster(setting));
  try {
    // Forming a cluster is its busiest time, so no two do that at once, and nothing is measured yet.
    for (const cluster of clusters) {
      progress(`starting ${describe(cluster.setting)}`);
      await cluster.start(binary);
    }
    progress("counting the traffic");
    return await Promise.all(clusters.map((each) => measureCluster(each, plan, endMs, progress)));
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function measureCluster(
  cluster: RedisCluster,
  { trafficMs, failureCountMax }: Plan,
  endMs: number,
  progress: BenchContext["progress"],
): Promise<RecordedCluster> {
  const { setting } = cluster;
  // The handshakes have refreshed every pong, so the pings need time to reach their usual rate.
  await sleep(2 * setting.timeoutMs);
  const traffic = await cluster.measureTraffic(trafficMs);
  const failures: FailureTimes[] = [];
  while (failures.length < failureCountMax && performance.now() < endMs) {
    const remaining = formatDuration(Math.ceil((endMs - performance.now()) / 60_000) * 60_000);
    progress(`${describe(setting)}: failure ${failures.length + 1}, at most ${remaining} left`);
    // The random wait makes the moment independent of the waves of pings, and of the last recovery.
    await sleep(setting.timeoutMs * (0.5 + Math.random()));
    // The victim changes, because leftover failure reports would speed up its next detection.
    failures.push(await cluster.failAndRecover(failures.length % setting.masters));
  }
  if (failures.length < 2) throw new Error(`no time was left to fail ${describe(setting)} twice`);
  return { ...setting, ...traffic, failures };
}

function describe({ masters, timeoutMs }: ClusterSetting): string {
  return `${masters} masters, ${timeoutMs / 1000} s`;
}
