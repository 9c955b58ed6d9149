/**
 * Measures whether a mesh gets more expensive as its nodes are replaced. The nodes run on simulated
 * hosts in virtual time. Every second node is killed, and the others leave gracefully.
 *
 * @module
 */
import { SimulatedCluster } from "../../workbench/cluster/simulated_cluster.ts";
import type { SimulatedProcess } from "../../workbench/cluster/simulated_process.ts";
import { Mesh, type MeshOptions } from "../../mesh/mod.ts";

/** Six periods of one hour with this many replacements each replace 504 nodes. */
export const REPLACEMENTS_PER_HOUR = 84;

const PERIOD_COUNT = 6;
const REPLACEMENT_INTERVAL_MS = 3_600_000 / REPLACEMENTS_PER_HOUR;

/** Time before each replacement that counts as idle. The previous one has settled by then. */
const IDLE_WINDOW_MS = 20_000;

/** The seeds are never replaced, so any leak accumulates in them. */
const SEEDS = ["seed1", "seed2"];
const WORKER_COUNT = 3;
const PORT = 7946;

/** The cost of one period, and the state of the mesh at its end. */
export interface ChurnPeriod {
  /** Number of timers and deliveries, which is a deterministic measure of work. */
  readonly events: number;
  /** Bytes that all nodes sent during the idle windows. */
  readonly idleBytes: number;
  /** Size of the data directory of a node that has just joined. */
  readonly stateBytes: number;
  /** Pending timers of all nodes. */
  readonly timers: number;
  /** Number of peers that a seed lists, including failed and departed ones. */
  readonly peers: number;
  readonly presenceKeys: number;
  /** Value of the counter that every node increments once. */
  readonly starts: number;
}

/**
 * Runs six periods and returns the second and the last. The reap timeout is a sixth of a period.
 *
 * @param replacements Number of nodes to replace in each period.
 */
export function measureChurn(
  replacements: number,
): Promise<[second: ChurnPeriod, last: ChurnPeriod]> {
  const periodMs = replacements * REPLACEMENT_INTERVAL_MS;
  const cluster = new SimulatedCluster({ timeLimitMs: (PERIOD_COUNT + 1) * periodMs });
  return cluster.run(async () => {
    const churn = new Churn(cluster, periodMs / 6);
    await churn.start();
    const periods: ChurnPeriod[] = [];
    while (periods.length < PERIOD_COUNT) periods.push(await churn.runPeriod(replacements));
    return [periods[1]!, periods.at(-1)!];
  });
}

interface ChurnNode {
  readonly mesh: Mesh;
  readonly process: SimulatedProcess;
}

class Churn {
  readonly #cluster: SimulatedCluster;
  readonly #reapTimeoutMs: number;
  /** The seeds, followed by the workers from oldest to newest. */
  readonly #nodes: ChurnNode[] = [];
  #workerCount = 0;

  constructor(cluster: SimulatedCluster, reapTimeoutMs: number) {
    this.#cluster = cluster;
    this.#reapTimeoutMs = reapTimeoutMs;
  }

  async start(): Promise<void> {
    for (const id of SEEDS) await this.#addNode(id);
    while (this.#workerCount < WORKER_COUNT) await this.#addNode(`worker${this.#workerCount++}`);
  }

  async runPeriod(replacements: number): Promise<ChurnPeriod> {
    const eventsBefore = this.#cluster.events;
    let idleBytes = 0;
    for (let i = 0; i < replacements; i++) {
      await this.#replaceWorker();
      await this.#cluster.sleep(REPLACEMENT_INTERVAL_MS - IDLE_WINDOW_MS);
      const bytesBefore = this.#total("bytesSent");
      await this.#cluster.sleep(IDLE_WINDOW_MS);
      idleBytes += this.#total("bytesSent") - bytesBefore;
    }
    const { mesh } = this.#nodes[0]!;
    return {
      events: this.#cluster.events - eventsBefore,
      idleBytes,
      timers: this.#total("timers"),
      peers: mesh.peers.length,
      presenceKeys: [...mesh.entries({ prefix: "online/" })].length,
      starts: mesh.counter("starts").value,
      stateBytes: await this.#measureStateBytes(),
    };
  }

  async #replaceWorker(): Promise<void> {
    const oldest = this.#nodes.splice(SEEDS.length, 1)[0]!;
    if (this.#workerCount % 2 === 0) await oldest.mesh.close();
    oldest.process.kill();
    await this.#addNode(`worker${this.#workerCount++}`);
  }

  async #addNode(id: string): Promise<void> {
    const node = await this.#join({ id });
    node.mesh.set(`online/${id}`, true, { ephemeral: true });
    node.mesh.set("newest", id);
    node.mesh.counter("starts").add(1);
    this.#nodes.push(node);
  }

  async #measureStateBytes(): Promise<number> {
    const { mesh } = await this.#join({ id: `reader${this.#workerCount}`, dir: "/data" });
    await mesh.close();
    return this.#cluster.host(mesh.id).disk.usedBytes;
  }

  async #join(options: MeshOptions & { readonly id: string }): Promise<ChurnNode> {
    const addressOf = (id: string): string => `${this.#cluster.host(id).ip}:${PORT}`;
    const spawned = this.#cluster.host(options.id).spawn();
    const mesh = await Mesh.open({
      ...options,
      bind: addressOf(options.id),
      peers: SEEDS.map(addressOf),
      ...(this.#nodes.length === 0 && { bootstrapExpect: 1 }),
      insecure: true,
      platform: spawned.platform,
      reapTimeoutMs: this.#reapTimeoutMs,
    });
    await mesh.joined();
    return { mesh, process: spawned };
  }

  #total(resource: keyof SimulatedProcess["usage"]): number {
    return this.#nodes.reduce((sum, node) => sum + node.process.usage[resource], 0);
  }
}
