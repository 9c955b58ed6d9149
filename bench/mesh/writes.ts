/**
 * Measures write throughput, latency and lag on five nodes. Every node writes 100-byte values and
 * listens for changes. A write counts once it is visible on all nodes. Bulk writers use batches of
 * 100 and, except in a flood, wait for their store's backpressure signal.
 *
 * Each round of the cold start has new processes, which then take the flood. The other measurements
 * share one cluster per contender and begin with a warm-up round. For overwrites, each node writes
 * its fifth of a hot set repeatedly, and the round ends when every node has all the final values.
 * A store may skip values that were overwritten before it sent them. Yjs is never encrypted.
 *
 * @module
 */
import { median } from "../../tools/statistics.ts";
import {
  atLeast,
  atMost,
  type BenchContext,
  type Benchmark,
  type Row,
  type Target,
} from "../benchmark.ts";
import { figure } from "../report.ts";
import { interleave, type Rounds } from "../rounds.ts";
import { Cluster, type Contender, CONTENDERS, type Replication } from "./cluster.ts";
import type { Pace } from "./node_main.ts";
import { compare, compareAll } from "./rows.ts";

const NODE_COUNT = 5;
const HOT_KEY_COUNT = 1000;

/** The number of rounds, and of writes per round in each measurement. */
const FULL_PLAN = {
  rounds: 5,
  cold: 30_000,
  flood: 200_000,
  // Every round starts on UDP, because the streams close while other contenders run. A round
  // must be long enough for that start not to dominate.
  steady: 120_000,
  hot: 40_000,
  single: 30,
};
const QUICK_PLAN = { rounds: 1, cold: 3000, flood: 5000, steady: 3000, hot: 3000, single: 10 };
type Plan = typeof FULL_PLAN;

/** The contenders of every bulk measurement. */
const BULK_CONTENDERS = ["mesh", "Yjs", "encrypted mesh", "bare TCP"] as const;
const UDP_ONLY = "encrypted mesh, UDP only";

const THROTTLED: Pace = { kind: "throttled" };

/** Slow enough that each write has arrived before the next one is made. */
const SINGLE: Pace = { kind: "single", intervalMs: 20 };

/** Returns one sample per round for a contender. */
type SamplesOf = (name: Contender) => number[];

export const writes: Benchmark = {
  name: "mesh:writes",
  description: "throughput, latency and lag on 5 nodes vs. Yjs and Redis",
  headlineRowCount: 2,
  async run({ quick, progress }) {
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    return { rows: [...(await warmRows(plan, progress)), ...(await coldRows(plan, progress))] };
  },
};

async function warmRows(plan: Plan, progress: BenchContext["progress"]): Promise<Row[]> {
  const everyContender = [...BULK_CONTENDERS, UDP_ONLY, "Redis"] as const;
  const clusters = new Map<Contender, Cluster>();
  for (const name of everyContender) clusters.set(name, await Cluster.start(name, NODE_COUNT));
  const measure = (names: readonly Contender[], count: number, pace: Pace, passes = 1) =>
    measureRounds(plan.rounds, names, (name) => {
      const cluster = clusters.get(name)!;
      return cluster.replicate({ ...cluster.newKeys(count), passes }, pace);
    });
  progress("steady state");
  const steady = await measure(everyContender, plan.steady, THROTTLED);
  progress("overwrites");
  const hot = await measure(BULK_CONTENDERS, HOT_KEY_COUNT, THROTTLED, plan.hot / HOT_KEY_COUNT);
  progress("single writes");
  const single = await measure(CONTENDERS, plan.single, SINGLE);
  for (const cluster of clusters.values()) await cluster.stop();

  const rate: SamplesOf = (name) => steady[name].map(({ elapsedMs }) => plan.steady / elapsedMs);
  const hotRate: SamplesOf = (name) => hot[name].map(({ elapsedMs }) => plan.hot / elapsedMs);
  const cpu: SamplesOf = (name) => steady[name].map(({ cpuMs }) => (1000 * cpuMs) / plan.steady);
  const bytes: SamplesOf = (name) => steady[name].map(({ sentBytes }) => sentBytes / plan.steady);
  const latency: SamplesOf = (name) => single[name].map(medianLagMs);
  const steadyLabel = `${figure(plan.steady)} new keys, ${NODE_COUNT} nodes, steady state`;
  const hotLabel = `${figure(plan.hot)} overwrites of ${figure(HOT_KEY_COUNT)} keys`;
  const singleLabel = `write visible on ${NODE_COUNT} nodes, median`;
  const latencies = compareAll(singleLabel, "ms", latency, { Yjs: atMost(1.5) });
  return [
    ...bulkRows(steadyLabel, "k/s", rate, atLeast(1), atLeast(0.8)),
    latencies.yjs,
    latencies.encrypted,
    latencies.redis,
    compare(steadyLabel, "k/s", rate("mesh"), ["Redis", rate("Redis")]),
    compare(
      `${steadyLabel}, encrypted`,
      "k/s",
      rate("encrypted mesh"),
      ["UDP only", rate(UDP_ONLY)],
      atLeast(1.4),
    ),
    compare("CPU per batched write", "us", cpu("mesh"), ["Yjs", cpu("Yjs")]),
    compare("bytes per batched write", "B", bytes("mesh"), ["Yjs", bytes("Yjs")]),
    ...bulkRows(hotLabel, "k/s", hotRate, atLeast(1)),
  ];
}

async function coldRows(plan: Plan, progress: BenchContext["progress"]): Promise<Row[]> {
  const measure = async (name: Contender) => {
    progress(`cold start and flood, ${name}`);
    const cluster = await Cluster.start(name, NODE_COUNT);
    const cold = await cluster.replicate(cluster.newKeys(plan.cold), THROTTLED);
    const flood = await cluster.replicate(cluster.newKeys(plan.flood), { kind: "flood" });
    await cluster.stop();
    return { coldRate: plan.cold / cold.elapsedMs, floodLagMs: medianLagMs(flood) };
  };
  const results = await measureRounds(plan.rounds, BULK_CONTENDERS, measure, { skipWarmUp: true });
  const rate: SamplesOf = (name) => results[name].map(({ coldRate }) => coldRate);
  const lag: SamplesOf = (name) => results[name].map(({ floodLagMs }) => floodLagMs);
  const floodLabel = `median lag, ${figure(plan.flood)} writes without writable()`;
  return [
    ...bulkRows(`first ${figure(plan.cold)} writes`, "k/s", rate, atLeast(0.8)),
    ...bulkRows(floodLabel, "ms", lag, atMost(1)),
  ];
}

function measureRounds<Sample>(
  rounds: number,
  names: readonly Contender[],
  measure: (name: Contender) => Promise<Sample>,
  options?: { skipWarmUp: boolean },
): Promise<Rounds<Contender, Sample>> {
  const measures = names.map((name) => [name, () => measure(name)]);
  return interleave<Contender, Sample>(rounds, Object.fromEntries(measures), options);
}

function medianLagMs({ lagsMs }: Replication): number {
  return median(lagsMs);
}

/** Compares the mesh and the encrypted mesh with Yjs. The first row also shows the floor. */
function bulkRows(
  label: string,
  unit: string,
  of: SamplesOf,
  target: Target,
  encryptedTarget?: Target,
): Row[] {
  const floor = `${figure(median(of("bare TCP")))} ${unit} bare TCP`;
  return [
    compare(label, unit, of("mesh"), [`Yjs (${floor})`, of("Yjs")], target),
    compare(`${label}, encrypted`, unit, of("encrypted mesh"), ["Yjs", of("Yjs")], encryptedTarget),
  ];
}
