/**
 * Measures the traffic and latency of single writes at 5, 20 and 50 nodes. The nodes take turns to
 * write 100-byte values, 20 per second in total. The byte counts include all background traffic,
 * such as the mesh's failure detection. In large clusters, latency is mostly time spent waiting for
 * a core, and a busy moment causes retransmissions, so each size is measured in several rounds.
 *
 * @module
 */
import { sleep } from "../../lib/platform/deadline.ts";
import { median } from "../../tools/statistics.ts";
import { atMost, type Benchmark } from "../benchmark.ts";
import { chart } from "./charts.ts";
import { Cluster, type Contender, CONTENDERS } from "./cluster.ts";
import type { Pace } from "./node_main.ts";
import { compare, compareAll } from "./rows.ts";

const FULL_PLAN = { sizes: [5, 20, 50], rounds: 3, writes: 100, settleMs: 3000 };
const QUICK_PLAN = { sizes: [3, 8], rounds: 1, writes: 24, settleMs: 1000 };

const PACE: Pace = { kind: "single", intervalMs: 50 };

/** One sample per round. */
interface WriteCost {
  readonly kilobytes: number[];
  readonly latencyMs: number[];
}

export const nodes: Benchmark = {
  name: "mesh:nodes",
  description: "cost of a write at up to 50 nodes vs. Yjs and Redis",
  async run({ quick, progress }) {
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    const { sizes } = plan;
    const costs = new Map<Contender, WriteCost[]>();
    for (const name of CONTENDERS) {
      progress(name);
      costs.set(name, await measure(name, plan));
    }
    const rows = sizes.flatMap((size, i) => {
      const traffic = (name: Contender): number[] => costs.get(name)![i]!.kilobytes;
      const label = `bytes per write, ${size} nodes`;
      const target = i === 0 ? undefined : atMost(1.5);
      return size === sizes.at(-1)
        ? Object.values(compareAll(label, "kB", traffic, { Redis: target }))
        : [compare(label, "kB", traffic("mesh"), ["Redis", traffic("Redis")], target)];
    });
    const values = (field: keyof WriteCost): number[][] =>
      CONTENDERS.map((name) => costs.get(name)!.map((cost) => median(cost[field])));
    const metrics = [
      { title: "Traffic per write", unit: "kB", values: values("kilobytes") },
      { title: "Write visible everywhere, median", unit: "ms", values: values("latencyMs") },
    ];
    const svg = chart({ variable: "nodes", sizes, contenders: CONTENDERS, metrics });
    return { rows, files: { "mesh-nodes.svg": svg } };
  },
};

/** Grows one cluster through all sizes. */
async function measure(
  name: Contender,
  { sizes, rounds, writes, settleMs }: typeof FULL_PLAN,
): Promise<WriteCost[]> {
  const cluster = await Cluster.start(name, 0);
  const costs: WriteCost[] = [];
  for (const size of sizes) {
    await cluster.grow(size);
    // Exclude the one-time costs of joining: handshakes and membership gossip.
    await cluster.replicate(cluster.newKeys(size), PACE);
    if (name.endsWith("mesh")) await sleep(settleMs);
    const cost: WriteCost = { kilobytes: [], latencyMs: [] };
    for (let round = 0; round < rounds; round++) {
      const { sentBytes, lagsMs } = await cluster.replicate(cluster.newKeys(writes), PACE);
      cost.kilobytes.push(sentBytes / writes / 1000);
      cost.latencyMs.push(median(lagsMs));
    }
    costs.push(cost);
  }
  await cluster.stop();
  return costs;
}
