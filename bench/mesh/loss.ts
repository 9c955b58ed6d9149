/**
 * Measures write latency and recovery from a partition on five nodes that lose 30% of their
 * datagrams.
 *
 * @module
 */
import { sleep } from "../../lib/platform/deadline.ts";
import { median, quantile } from "../../tools/statistics.ts";
import type { Benchmark } from "../benchmark.ts";
import { Cluster } from "./cluster.ts";
import { absolute } from "./rows.ts";

const NODE_COUNT = 5;
const MINORITY_SIZE = 2;
const PARTITION_WRITES = 200;

/** A partition of 15 s is long enough for each side to declare the other dead. */
const FULL_PLAN = { writes: 1000, partitions: 3, partitionMs: 15_000 };
const QUICK_PLAN = { writes: 200, partitions: 1, partitionMs: 3000 };

export const loss: Benchmark = {
  name: "mesh:loss",
  description: "latency and partition recovery at 30% packet loss",
  async run({ quick }) {
    const { writes, partitions, partitionMs } = quick ? QUICK_PLAN : FULL_PLAN;
    const [writers, ...others] = await Promise.all([
      startCluster(),
      ...Array.from({ length: partitions }, startCluster),
    ]);
    // The partitioned clusters are idle while the writes are measured.
    const [{ lagsMs }, ...recoveriesMs] = await Promise.all([
      writers.replicate(writers.newKeys(writes), { kind: "single", intervalMs: 10 }),
      ...others.map((cluster) => measureRecoveryMs(cluster, partitionMs)),
    ]);
    for (const cluster of [writers, ...others]) await cluster.stop();
    const recoveryS = median(recoveriesMs) / 1000;
    const rows = [
      absolute("write visible on 5 nodes, 30% loss, p50", "ms", median(lagsMs)),
      absolute("write visible on 5 nodes, 30% loss, p99", "ms", quantile(lagsMs, 0.99)),
      absolute("convergence after a partition, 5 nodes, 30% loss", "s", recoveryS),
    ];
    return { rows };
  },
};

function startCluster(): Promise<Cluster> {
  return Cluster.start("mesh", NODE_COUNT, { loss: 0.3, delayMs: 0 });
}

/** Writes on both sides of a partition, and returns the time from healing to convergence. */
async function measureRecoveryMs(cluster: Cluster, partitionMs: number): Promise<number> {
  const majority = cluster.nodes.map(({ address }) => address!);
  const minority = majority.splice(0, MINORITY_SIZE);
  for (const [i, node] of cluster.nodes.entries())
    await node.call("block", i < MINORITY_SIZE ? majority : minority);
  const range = cluster.newKeys(PARTITION_WRITES);
  await cluster.callAll("watch", range);
  await cluster.write(range, { kind: "flood" });
  await sleep(partitionMs);
  const { elapsedMs } = await cluster.measure(async () => {
    await cluster.callAll("block", []);
    await cluster.callAll("arrival");
  });
  await cluster.verify(range);
  return elapsedMs;
}
