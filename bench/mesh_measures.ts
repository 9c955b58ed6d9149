/**
 * Takes the measurements for the mesh benchmark. The results are formatted in mesh.ts and
 * mesh_load.ts.
 *
 * @module
 */
import { monotonicNowMs } from "../robots/platform/clock.ts";
import { sleep } from "../robots/platform/deadline.ts";
import { type ClusterOptions, MeshCluster } from "./mesh_cluster.ts";
import { cpuMs, pssMb } from "./proc.ts";

/** Partition duration, long enough for unreachable peers to be declared dead. */
const PARTITION_MS = 15_000;

/** Time for traffic to settle after the last write. */
const SETTLE_MS = 10_000;

const VALUE_BYTES = 100;

/** Resource usage summed over all nodes. */
export interface ResourceUsage {
  readonly forMs: number;
  readonly sentBytes: number;
  readonly cpuMs: number;
}

/** Returns the time each write takes to reach all nodes, in milliseconds. */
export function measureReplicationMs(
  options: ClusterOptions,
  count: number,
): Promise<readonly number[]> {
  return withCluster(options, async (cluster) => {
    await cluster.grow();
    await cluster.watch(count);
    const written = await cluster.write({ first: 0, count, valueBytes: VALUE_BYTES, everyMs: 50 });
    await cluster.until(count);
    const arrived = await cluster.arrivals();
    return written.map((writtenMs, key) => arrived[key]! - writtenMs);
  });
}

/**
 * Disconnects two nodes from the rest and writes to both groups. Returns how long the cluster takes
 * to converge after they are reconnected.
 */
export function measureRecoveryMs(options: ClusterOptions, count: number): Promise<number> {
  return withCluster(options, async (cluster) => {
    await cluster.grow();
    await cluster.partition(2);
    await cluster.write({ first: 0, count, valueBytes: VALUE_BYTES, everyMs: 0 });
    await sleep(PARTITION_MS);
    let healedAtMs = 0;
    const { keysAtMs } = await cluster.until(count, () => {
      healedAtMs = monotonicNowMs();
      return cluster.partition(0);
    });
    return keysAtMs - healedAtMs;
  });
}

/** Measures the resource usage of idle nodes that hold `count` keys. */
export function measureIdle(
  options: ClusterOptions,
  count: number,
  forMs: number,
): Promise<ResourceUsage> {
  return withCluster(options, async (cluster) => {
    await cluster.grow();
    await cluster.until(count, () =>
      cluster.write({ first: 0, count, valueBytes: VALUE_BYTES, everyMs: 0 }),
    );
    await sleep(SETTLE_MS);
    return costOf(cluster, () => sleep(forMs));
  });
}

/** Measures the cost of replicating `count` writes to all nodes. */
export function measureWrites(
  options: ClusterOptions,
  count: number,
  everyMs: number,
): Promise<ResourceUsage> {
  return withCluster(options, async (cluster) => {
    await cluster.grow();
    return costOf(cluster, () =>
      cluster.until(count, () =>
        cluster.write({ first: 0, count, valueBytes: VALUE_BYTES, everyMs }),
      ),
    );
  });
}

export interface JoinResult {
  /** Time until all nodes had discovered each other. */
  readonly nodesMs: number;
  /** Time until the new node had received all keys. */
  readonly keysMs: number;
  readonly cost: ResourceUsage;
  /** Memory usage (proportional set size) of the new node after the initial sync. */
  readonly memoryMb: number;
  /** Cost of one additional write per node after the initial sync. */
  readonly write: ResourceUsage;
}

/** Measures the initial sync of an empty node that joins a populated cluster. */
export function measureJoin(
  options: ClusterOptions,
  count: number,
  valueBytes: number,
): Promise<JoinResult> {
  return withCluster(options, async (cluster) => {
    await cluster.grow(options.size - 1);
    await cluster.until(count, () => cluster.write({ first: 0, count, valueBytes, everyMs: 0 }));
    await sleep(1000);
    const startedMs = monotonicNowMs();
    let joined = { nodesAtMs: 0, keysAtMs: 0 };
    const cost = await costOf(cluster, async () => {
      await cluster.grow();
      joined = await cluster.until(count);
    });
    const memoryMb = pssMb(cluster.pids.at(-1)!);
    const write = await costOf(cluster, () =>
      cluster.until(count + options.size, () =>
        cluster.write({ first: count, count: options.size, valueBytes, everyMs: 0 }),
      ),
    );
    const { nodesAtMs, keysAtMs } = joined;
    return { nodesMs: nodesAtMs - startedMs, keysMs: keysAtMs - startedMs, cost, memoryMb, write };
  });
}

async function withCluster<T>(
  options: ClusterOptions,
  measure: (cluster: MeshCluster) => Promise<T>,
): Promise<T> {
  const cluster = new MeshCluster(options);
  try {
    return await measure(cluster);
  } finally {
    await cluster.end();
  }
}

async function costOf(
  cluster: MeshCluster,
  action: () => Promise<unknown>,
): Promise<ResourceUsage> {
  const usedMs = (): number => cluster.pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
  const sentBytes = await cluster.sentBytes();
  const startedMs = monotonicNowMs();
  const cpuBeforeMs = usedMs();
  await action();
  return {
    forMs: monotonicNowMs() - startedMs,
    sentBytes: (await cluster.sentBytes()) - sentBytes,
    cpuMs: usedMs() - cpuBeforeMs,
  };
}
