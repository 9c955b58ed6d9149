/**
 * Benchmarks the replication latency and cost of the mesh against full-state gossip and Yjs.
 *
 * @module
 */
import { atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { churnRows } from "./mesh_churn.ts";
import type { ClusterOptions } from "./mesh_cluster.ts";
import { loadRows } from "./mesh_load.ts";
import {
  type ResourceUsage,
  measureRecoveryMs,
  measureIdle,
  measureReplicationMs,
  measureWrites,
} from "./mesh_measures.ts";
import { median, quantile, range } from "../tools/statistics.ts";

/** Cluster size for which the performance targets are defined. */
const NODE_COUNT = 5;
/** Packet loss rate assumed by the performance targets. */
const LOSS_RATE = 0.3;

/** Number of times to measure recovery from a network partition. */
const PARTITION_TRIALS = 3;

export const mesh: Benchmark = {
  name: "mesh",
  description: "mesh replication vs. full-state gossip and Yjs",
  async run(context) {
    return [
      ...(await latencyRows(context)),
      ...(await trafficRows(context)),
      ...(await loadRows(context)),
      ...(await churnRows(context)),
    ];
  },
};

/** Measures the mesh and the full-state baseline concurrently, since both are mostly idle. */
async function measureBoth<T>(
  loss: number,
  measure: (options: ClusterOptions) => Promise<T>,
): Promise<[ours: T, full: T]> {
  return Promise.all([
    measure({ name: "mesh", size: NODE_COUNT, loss }),
    measure({ name: "full_state", size: NODE_COUNT, loss }),
  ]);
}

async function latencyRows({ quick, progress }: BenchContext): Promise<Row[]> {
  progress("writes under loss");
  const count = quick ? 200 : 1000;
  const [ours, full] = await measureBoth(LOSS_RATE, (options) =>
    measureReplicationMs(options, count),
  );
  progress("partitions");
  const [firstMs, fullMs] = await measureBoth(LOSS_RATE, (options) =>
    measureRecoveryMs(options, 200),
  );
  const healedS = [firstMs / 1000];
  const healings = quick ? 1 : PARTITION_TRIALS;
  while (healedS.length < healings)
    healedS.push(
      (await measureRecoveryMs({ name: "mesh", size: NODE_COUNT, loss: LOSS_RATE }, 200)) / 1000,
    );
  return [
    ...[0.5, 0.99].map((p): Row => {
      return {
        label: `write replicated to ${NODE_COUNT} nodes, ${100 * LOSS_RATE}% loss, p${100 * p}`,
        ours: `${Math.round(quantile(ours, p))} ms`,
        baseline: `${(quantile(full, p) / 1000).toFixed(1)} s full state`,
        value: quantile(ours, p) / 1000,
        unit: "s",
        ...(p > 0.5 && { target: atMost(0.5) }),
      };
    }),
    {
      label: `convergence after a partition, ${100 * LOSS_RATE}% loss`,
      ours: `${median(healedS).toFixed(1)} s`,
      baseline: `${(fullMs / 1000).toFixed(1)} s full state`,
      value: median(healedS),
      range: range(healedS),
      unit: "s",
      target: atMost(3),
    },
  ];
}

async function trafficRows({ quick, progress }: BenchContext): Promise<Row[]> {
  progress("idle nodes");
  const idleMs = quick ? 10_000 : 60_000;
  const [ours, full] = await measureBoth(0, (options) => measureIdle(options, 1000, idleMs));
  progress("steady writes");
  const [busy, fullBusy] = await measureBoth(0, (options) =>
    measureWrites(options, quick ? 200 : 1000, 50),
  );
  return [
    {
      label: `idle traffic per node per minute, ${NODE_COUNT} nodes, 1,000 keys`,
      ours: `${kilobytesPerNodeMinute(ours).toFixed(1)} kB`,
      baseline: `${kilobytesPerNodeMinute(full).toFixed(1)} kB full state`,
      value: kilobytesPerNodeMinute(ours),
      unit: "kB",
      target: atMost(15),
    },
    {
      label: "  CPU, % of one core",
      ours: `${cpuPercent(ours).toFixed(2)}%`,
      baseline: `${cpuPercent(full).toFixed(2)}% full state`,
      value: cpuPercent(ours),
      unit: "%",
      target: atMost(1),
    },
    {
      label: "traffic per node per minute, 20 writes/s of 100 bytes each",
      ours: `${Math.round(kilobytesPerNodeMinute(busy))} kB`,
      baseline: `${Math.round(kilobytesPerNodeMinute(fullBusy))} kB full state`,
      value: kilobytesPerNodeMinute(busy),
      unit: "kB",
    },
  ];
}

/** Returns the kilobytes sent per node per minute. */
function kilobytesPerNodeMinute({ sentBytes, forMs }: ResourceUsage): number {
  return ((sentBytes / NODE_COUNT) * 60) / forMs;
}

function cpuPercent({ cpuMs, forMs }: ResourceUsage): number {
  return (100 * cpuMs) / NODE_COUNT / forMs;
}
