/**
 * Measures stores of 1,000 to 1,000,000 keys with 20-byte values. One node writes the keys, restarts
 * from disk in a new process and takes a snapshot. A second node joins, and the first deletes all
 * keys in batches of 100. CPU time is the sum over both nodes and the Redis server, a stall is the
 * longest on either node, and the heap is that of the second node, including buffers. The
 * encrypted join is measured in several rounds, each with a new second node.
 *
 * @module
 */
import { atMost, type Benchmark, type Row } from "../benchmark.ts";
import { temporaryDirectory } from "../command.ts";
import { figure } from "../report.ts";
import { interleave } from "../rounds.ts";
import { chart, type Metric } from "./charts.ts";
import { Cluster, type Contender, CONTENDERS } from "./cluster.ts";
import type { KeyRange } from "./dataset.ts";
import { compare, compareAll } from "./rows.ts";

const FULL_SIZES = [1000, 10_000, 100_000, 1_000_000];
const QUICK_SIZES = [1000, 30_000];
const VALUE_BYTES = 20;
const JOIN_ROUNDS = 5;

/** The ratio to Yjs when it was first measured, which must not get worse. */
const HEAP_RATIO_MAX = 0.66;

interface StepCost {
  readonly cpuS: number;
  readonly stallMs: number;
}

interface Costs {
  readonly restart: StepCost;
  readonly snapshot: StepCost;
  readonly join: StepCost;
  readonly deletion: StepCost;
  readonly heapBytes: number;
}

const NOT_MEASURED: StepCost = { cpuS: Number.NaN, stallMs: Number.NaN };

export const keys: Benchmark = {
  name: "mesh:keys",
  description: "join, restart and heap up to 1M keys vs. Yjs and Redis",
  headlineRowCount: 4,
  async run({ quick, progress }) {
    const sizes = quick ? QUICK_SIZES : FULL_SIZES;
    const costs = new Map(CONTENDERS.map((name) => [name, [] as Costs[]]));
    for (const count of sizes) {
      for (const [name, results] of costs) {
        progress(`${figure(count)} keys, ${name}`);
        using directory = temporaryDirectory();
        results.push(await measure(name, count, directory.path));
      }
    }
    const largest = sizes.at(-1)!;
    progress(`${figure(largest)} keys, encrypted joins`);
    const encryptedJoin = await encryptedJoinRow(largest, quick ? 1 : JOIN_ROUNDS);
    return {
      rows: [...rowsOf(largest, (name) => costs.get(name)!.at(-1)!), encryptedJoin],
      files: chartsOf(sizes, [...costs.values()]),
    };
  },
};

async function measure(name: Contender, count: number, dir: string): Promise<Costs> {
  const cluster = await Cluster.start(name, 0);
  const range = cluster.newKeys(count, VALUE_BYTES);
  // Redis clients persist nothing, and encryption does not affect the mesh's journal.
  const isPersistent = name === "mesh" || name === "Yjs";
  await cluster.open(await cluster.spawn(), isPersistent ? dir : undefined);
  await changeAll(cluster, range, () => cluster.write(range, { kind: "throttled" }));
  const restart = isPersistent ? await measureRestart(cluster, dir) : NOT_MEASURED;
  const snapshot = isPersistent
    ? await measureStep(cluster, () => cluster.callAll("snapshot"))
    : NOT_MEASURED;

  const joiner = await cluster.spawn();
  const emptyBytes = await joiner.call("liveBytes");
  const joinCost = await measureStep(cluster, () => cluster.open(joiner));
  await cluster.verify(range);
  const heapBytes = (await joiner.call("liveBytes")) - emptyBytes;

  const deletion = name === "mesh" ? await measureDeletion(cluster, range) : NOT_MEASURED;
  await cluster.stop();
  return { restart, snapshot, join: joinCost, deletion, heapBytes };
}

/** Compares the encrypted mesh with unencrypted Yjs. */
async function encryptedJoinRow(count: number, rounds: number): Promise<Row> {
  const clusters: Cluster[] = [];
  const prepare = async (name: Contender) => {
    const cluster = await Cluster.start(name, 1);
    clusters.push(cluster);
    const range = cluster.newKeys(count, VALUE_BYTES);
    await changeAll(cluster, range, () => cluster.write(range, { kind: "throttled" }));
    return () => measureJoinCpuS(cluster, range);
  };
  const measures = { mesh: await prepare("encrypted mesh"), yjs: await prepare("Yjs") };
  const { mesh, yjs } = await interleave(rounds, measures, { skipWarmUp: true });
  for (const cluster of clusters) await cluster.stop();
  const label = `CPU for an encrypted join, ${figure(count)} keys`;
  return compare(label, "s", mesh, ["Yjs", yjs], atMost(1));
}

async function measureJoinCpuS(cluster: Cluster, range: KeyRange): Promise<number> {
  // Wait until the previous round's node is declared dead, so that the new one does not contact it.
  await cluster.grow(1);
  const joiner = await cluster.spawn();
  const { cpuMs } = await cluster.measure(() => cluster.open(joiner));
  await cluster.verify(range);
  await cluster.nodes.pop()!.kill();
  return cpuMs / 1000;
}

async function measureRestart(cluster: Cluster, dir: string): Promise<StepCost> {
  await cluster.callAll("close");
  await cluster.nodes.pop()!.kill();
  const node = await cluster.spawn();
  return measureStep(cluster, () => cluster.open(node, dir));
}

async function measureDeletion(cluster: Cluster, range: KeyRange): Promise<StepCost> {
  const cost = await measureStep(cluster, () =>
    changeAll(cluster, range, () => cluster.nodes[0]!.call("delete", range)),
  );
  await cluster.verify(range, 0);
  return cost;
}

/** Runs `action` and waits until every key of `range` has changed on every node. */
async function changeAll(
  cluster: Cluster,
  range: KeyRange,
  action: () => Promise<void>,
): Promise<void> {
  await cluster.callAll("watch", range);
  await action();
  await cluster.callAll("arrival");
}

async function measureStep(cluster: Cluster, action: () => Promise<unknown>): Promise<StepCost> {
  await cluster.callAll("startStallMeter");
  const { cpuMs } = await cluster.measure(action);
  return { cpuS: cpuMs / 1000, stallMs: Math.max(...(await cluster.callAll("stopStallMeter"))) };
}

function rowsOf(count: number, costsOf: (name: Contender) => Costs): Row[] {
  const mesh = costsOf("mesh");
  const yjs = costsOf("Yjs");
  const size = `${figure(count)} keys`;
  const joinCpu = (name: Contender): number => costsOf(name).join.cpuS;
  const heap = (name: Contender): number => costsOf(name).heapBytes / count;
  const stallRow = (step: string, { stallMs }: StepCost): Row => {
    const baseline = ["Yjs snapshot", yjs.snapshot.stallMs] as const;
    return compare(`longest stall, ${size}: ${step}`, "ms", stallMs, baseline, atMost(0.25));
  };
  const joins = compareAll(`CPU to join, ${size}`, "s", joinCpu, { Yjs: atMost(1.5) });
  const heapLabel = `heap per key, ${size}`;
  return [
    joins.yjs,
    compare(
      `CPU to restart, ${size}`,
      "s",
      mesh.restart.cpuS,
      ["Yjs", yjs.restart.cpuS],
      atMost(1.5),
    ),
    compare(heapLabel, "B", heap("mesh"), ["Yjs", heap("Yjs")], atMost(HEAP_RATIO_MAX)),
    stallRow("join", mesh.join),
    stallRow("snapshot", mesh.snapshot),
    stallRow("mass delete", mesh.deletion),
    joins.redis,
    compare(heapLabel, "B", heap("mesh"), ["Redis client", heap("Redis")]),
  ];
}

function chartsOf(sizes: readonly number[], costs: readonly Costs[][]): Record<string, string> {
  const metric = (title: string, unit: string, of: (cost: Costs) => number): Metric => ({
    title,
    unit,
    values: costs.map((results) => results.map(of)),
  });
  const draw = (...metrics: Metric[]): string =>
    chart({ variable: "keys", sizes, contenders: CONTENDERS, metrics });
  return {
    "mesh-keys-cpu.svg": draw(
      metric("CPU to join", "seconds", (cost) => cost.join.cpuS),
      metric("CPU to restart", "seconds", (cost) => cost.restart.cpuS),
    ),
    "mesh-keys-memory.svg": draw(
      metric("Longest stall during a join", "ms", (cost) => cost.join.stallMs),
      metric("Heap after a join", "MB", (cost) => cost.heapBytes / 1e6),
    ),
  };
}
