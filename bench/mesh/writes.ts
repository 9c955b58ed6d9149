/**
 * Measures write throughput, latency and lag under overload on five nodes. Every node writes new
 * keys with 100-byte values and listens for changes. A write counts once it is visible on all
 * nodes. Bulk writers use batches of 100 and wait for their store's backpressure signal.
 *
 * @module
 */
import { median, quantile } from "../../tools/statistics.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "../benchmark.ts";
import { figure } from "../report.ts";
import { interleave } from "../rounds.ts";
import { Cluster, type Contender, CONTENDERS, type Replication } from "./cluster.ts";
import type { Pace } from "./node_main.ts";
import { compare, compareAll } from "./rows.ts";

const NODE_COUNT = 5;

const FULL_PLAN = { rounds: 7, bulkWrites: 30_000, singleWrites: 50, overloadWrites: 200_000 };
const QUICK_PLAN = { rounds: 1, bulkWrites: 5000, singleWrites: 25, overloadWrites: 10_000 };

/** Slow enough that each write has arrived before the next one is made. */
const SINGLE: Pace = { kind: "single", intervalMs: 20 };

export const writes: Benchmark = {
  name: "mesh:writes",
  description: "throughput and latency on 5 nodes vs. Yjs and Redis",
  headlineRowCount: 3,
  run: async (context) => ({ rows: await writeRows(context) }),
};

export const overload: Benchmark = {
  name: "mesh:overload",
  description: "lag of writers at full speed vs. Yjs",
  run: async (context) => ({ rows: await overloadRows(context) }),
};

async function writeRows({ quick, progress }: BenchContext): Promise<Row[]> {
  const { rounds, bulkWrites, singleWrites } = quick ? QUICK_PLAN : FULL_PLAN;
  const clusters = new Map<Contender, Cluster>();
  for (const name of CONTENDERS) clusters.set(name, await Cluster.start(name, NODE_COUNT));
  const measure = (count: number, pace: Pace) => {
    const measures = [...clusters].map(([name, cluster]) => [
      name,
      () => cluster.replicate(cluster.newKeys(count), pace),
    ]);
    return interleave<Contender, Replication>(rounds, Object.fromEntries(measures));
  };
  progress("bulk writes");
  const bulk = await measure(bulkWrites, { kind: "throttled" });
  progress("single writes");
  const single = await measure(singleWrites, SINGLE);
  for (const cluster of clusters.values()) await cluster.stop();

  const rate = (name: Contender) => bulk[name].map(({ elapsedMs }) => bulkWrites / elapsedMs);
  const cpu = (name: Contender) => bulk[name].map(({ cpuMs }) => (1000 * cpuMs) / bulkWrites);
  const bytes = (name: Contender) => bulk[name].map(({ sentBytes }) => sentBytes / bulkWrites);
  const latency = (name: Contender) => single[name].map(({ lagsMs }) => median(lagsMs));
  const [bulkLabel, singleLabel] = [
    `${figure(bulkWrites)} replicated writes, ${NODE_COUNT} nodes`,
    `write visible on ${NODE_COUNT} nodes, median`,
  ];
  const rates = compareAll(bulkLabel, "k/s", rate, { Yjs: atLeast(0.6) });
  const latencies = compareAll(singleLabel, "ms", latency, { Yjs: atMost(1.5) });
  return [
    rates.yjs,
    rates.encrypted,
    latencies.yjs,
    latencies.encrypted,
    rates.redis,
    latencies.redis,
    compare("CPU per batched write", "us", cpu("mesh"), ["Yjs", cpu("Yjs")]),
    compare("bytes per batched write", "B", bytes("mesh"), ["Yjs", bytes("Yjs")]),
  ];
}

async function overloadRows({ quick, progress }: BenchContext): Promise<Row[]> {
  const { overloadWrites } = quick ? QUICK_PLAN : FULL_PLAN;
  const measureLagsMs = async (name: Contender, kind: "throttled" | "flood") => {
    progress(`${name}, ${kind}`);
    const cluster = await Cluster.start(name, NODE_COUNT);
    const { lagsMs } = await cluster.replicate(cluster.newKeys(overloadWrites), { kind });
    await cluster.stop();
    return lagsMs;
  };
  const rows: Row[] = [];
  for (const kind of ["throttled", "flood"] as const) {
    const [mesh, yjs] = [await measureLagsMs("mesh", kind), await measureLagsMs("Yjs", kind)];
    const label = `lag of ${figure(overloadWrites)} writes ${kind === "throttled" ? "with" : "without"} writable()`;
    for (const p of [0.5, 0.99])
      rows.push(
        compare(`${label}, p${100 * p}`, "ms", quantile(mesh, p), ["Yjs", quantile(yjs, p)]),
      );
  }
  return rows;
}
