/**
 * Compares idle traffic and crash detection with Serf at 5, 20 and 50 nodes, both with default
 * timing and without encryption. The mesh also holds 1,000 keys. Detection time runs from SIGKILL
 * until every survivor has declared the node dead. It is random, so the result is the median of
 * several crashes, each followed by a replacement. All clusters run at once, as they are mostly idle.
 *
 * @module
 */
import { sleep } from "../../lib/platform/deadline.ts";
import { median } from "../../tools/statistics.ts";
import { atMost, type Benchmark, type Row } from "../benchmark.ts";
import { chart, type Metric } from "./charts.ts";
import { Cluster } from "./cluster.ts";
import { absolute, compare } from "./rows.ts";
import { isSerfInstalled, NO_SERF, SerfCluster } from "./serf_cluster.ts";

/** The idle period covers Serf's longest full-sync interval. Small clusters fit in more crashes. */
const FULL_PLAN = { sizes: [5, 20, 50], settleMs: 15_000, idleMs: 60_000, crashesMs: 75_000 };
const QUICK_PLAN = { sizes: [5], settleMs: 8000, idleMs: 10_000, crashesMs: 0 };

const KEY_COUNT = 1000;

/** Probe interval of both systems. */
const PROBE_INTERVAL_MS = 1000;

type AnyCluster = Cluster | SerfCluster;

export const membership: Benchmark = {
  name: "mesh:membership",
  description: "idle traffic and crash detection vs. Serf",
  headlineRowCount: 2,
  async run({ quick, progress }) {
    const { sizes, settleMs, idleMs, crashesMs } = quick ? QUICK_PLAN : FULL_PLAN;
    progress("starting clusters");
    const serfs = isSerfInstalled()
      ? await Promise.all(sizes.map((size) => SerfCluster.start(size)))
      : [];
    const meshes: Cluster[] = [];
    for (const size of sizes) meshes.push(await startMesh(size));
    const measureAll = (measure: (cluster: AnyCluster, size: number) => Promise<number>) =>
      Promise.all(
        [meshes, serfs].map((group) =>
          Promise.all(group.map((each, i) => measure(each, sizes[i]!))),
        ),
      );

    progress("idle");
    await sleep(settleMs);
    const [traffic, smallest] = await Promise.all([
      measureAll(async (cluster, size) => (await measureBytesPerSecond(cluster, idleMs)) / size),
      meshes[0]!.measure(() => sleep(idleMs)),
    ]);
    progress("crashes");
    const detection = await measureAll((cluster, size) =>
      measureDetectionS(cluster, size, crashesMs),
    );
    for (const cluster of [...meshes, ...serfs]) await cluster.stop();

    const metrics = [
      { title: "Idle bytes per node", unit: "B/s", values: traffic },
      { title: "Time to detect one crash", unit: "s", values: detection },
    ];
    const size = sizes[0]!;
    const cpuPercent = (100 * smallest.cpuMs) / smallest.elapsedMs / size;
    const rows = [
      // The largest cluster comes first, because it provides the headline rows.
      ...sizes
        .map((nodes, i) => metrics.map((metric) => serfRow(metric, nodes, i)))
        .toReversed()
        .flat(),
      absolute(`idle CPU per node, ${size} nodes`, "%", cpuPercent),
    ];
    const svg = chart({ variable: "nodes", sizes, contenders: ["mesh", "Serf"], metrics });
    return { rows, files: { "mesh-membership.svg": svg } };
  },
};

async function startMesh(size: number): Promise<Cluster> {
  const cluster = await Cluster.start("mesh", size);
  await cluster.replicate(cluster.newKeys(KEY_COUNT), { kind: "throttled" });
  return cluster;
}

async function measureBytesPerSecond({ network }: AnyCluster, durationMs: number): Promise<number> {
  const bytesBefore = network.sentBytes();
  await sleep(durationMs);
  return (1000 * (network.sentBytes() - bytesBefore)) / durationMs;
}

/** Crashes one node after another for `durationMs`, and returns the median detection time. */
async function measureDetectionS(
  cluster: AnyCluster,
  size: number,
  durationMs: number,
): Promise<number> {
  const endMs = performance.now() + durationMs;
  const timesMs: number[] = [];
  do {
    await cluster.grow(size);
    // Let the replacement settle, and crash at a random point in the probe cycle.
    await sleep(PROBE_INTERVAL_MS * (1 + Math.random()));
    const startMs = performance.now();
    await cluster.crashOne();
    timesMs.push(performance.now() - startMs);
  } while (performance.now() < endMs);
  return median(timesMs) / 1000;
}

/** Compares the results at `index`, which were measured with `size` nodes. */
function serfRow({ title, unit, values: [mesh, serf] }: Metric, size: number, index: number): Row {
  const label = `${title.toLowerCase()}, ${size} nodes`;
  const baseline = serf![index];
  const row = compare(label, unit, mesh![index]!, ["Serf", baseline ?? Number.NaN], atMost(1.1));
  return baseline === undefined ? { ...row, skipReason: NO_SERF } : row;
}
