/**
 * A cluster of one store, with a process per node and a network of its own.
 *
 * @module
 */
import { availableParallelism } from "node:os";
import { sum } from "../../tools/statistics.ts";
import { waitFor } from "../poll.ts";
import type { KeyRange } from "./dataset.ts";
import { machineNowMs } from "./meters.ts";
import { Network } from "./network.ts";
import type { Pace, StoreName } from "./node_main.ts";
import { type ArgumentsOf, type Method, NodeProcess, type ResultOf } from "./node_process.ts";
import type { LinkFaults } from "./stores/store.ts";

export type Contender = keyof typeof SETUPS;

/** The contenders that are measured at every cluster size and key count. */
export const CONTENDERS: readonly Contender[] = ["mesh", "Yjs", "Redis", "encrypted mesh"];

/** Resources that all nodes used together. */
export interface Usage {
  readonly elapsedMs: number;
  readonly cpuMs: number;
  readonly sentBytes: number;
}

export interface Replication extends Usage {
  /** For each key, the time from its last write until it was visible on every node. */
  readonly lagsMs: readonly number[];
}

interface Setup {
  readonly store: StoreName;
  readonly isEncrypted?: boolean;
  readonly isUdpOnly?: boolean;
}

const SETUPS = {
  mesh: { store: "mesh" },
  "encrypted mesh": { store: "mesh", isEncrypted: true },
  "encrypted mesh, UDP only": { store: "mesh", isEncrypted: true, isUdpOnly: true },
  Yjs: { store: "Yjs" },
  Redis: { store: "Redis" },
  "bare TCP": { store: "bare TCP" },
} satisfies Record<string, Setup>;

const DEFAULT_VALUE_BYTES = 100;

export class Cluster {
  readonly network: Network;
  /** The running processes. The first one is the seed. */
  readonly nodes: NodeProcess[] = [];
  readonly #contender: Contender;
  readonly #faults: LinkFaults | undefined;
  #spawnCount = 0;
  #keyCount = 0;

  private constructor(network: Network, contender: Contender, faults: LinkFaults | undefined) {
    this.network = network;
    this.#contender = contender;
    this.#faults = faults;
  }

  /** Starts `size` nodes. Only the mesh supports `faults`. */
  static async start(contender: Contender, size: number, faults?: LinkFaults): Promise<Cluster> {
    const cluster = new Cluster(await Network.open(), contender, faults);
    await cluster.grow(size);
    return cluster;
  }

  /** Adds nodes until there are `size`, and waits until they all know each other. */
  async grow(size: number): Promise<void> {
    while (this.nodes.length < size) {
      const length = Math.min(size - this.nodes.length, availableParallelism());
      const spawned = await Promise.all(Array.from({ length }, () => this.spawn()));
      for (const node of spawned) await this.open(node);
    }
    await waitFor(`${size} members`, async () =>
      (await this.callAll("hasMembers", size)).every(Boolean),
    );
  }

  /** Starts a process and loads the store's code, without opening the store. */
  async spawn(): Promise<NodeProcess> {
    const node = new NodeProcess(`n${this.#spawnCount++}`, this.network);
    this.nodes.push(node);
    await node.call("load", SETUPS[this.#contender].store);
    return node;
  }

  /** Opens the store of a spawned node and waits for its initial sync. */
  async open(node: NodeProcess, dir?: string): Promise<void> {
    const { isEncrypted = false, isUdpOnly = false }: Setup = SETUPS[this.#contender];
    node.address = await node.call("open", {
      id: node.id,
      seed: this.nodes[0]!.address,
      dir,
      isEncrypted,
      isUdpOnly,
      faults: this.#faults,
    });
  }

  callAll<M extends Method>(method: M, ...args: ArgumentsOf<M>): Promise<ResultOf<M>[]> {
    return Promise.all(this.nodes.map((node) => node.call(method, ...args)));
  }

  /** Reserves keys that have not been written yet. */
  newKeys(count: number, valueBytes = DEFAULT_VALUE_BYTES): KeyRange {
    const first = this.#keyCount;
    this.#keyCount += count;
    return { first, count, valueBytes };
  }

  /**
   * Writes an equal share of `range` on each node. For single writes the nodes take turns, and the
   * interval applies to the cluster as a whole.
   */
  async write(range: KeyRange, pace: Pace): Promise<void> {
    const { length } = this.nodes;
    const startMs = machineNowMs();
    const intervalMs = pace.kind === "single" ? pace.intervalMs : 0;
    const nodePace = { ...pace, intervalMs: intervalMs * length };
    const boundary = (i: number): number => range.first + Math.ceil((i * range.count) / length);
    await Promise.all(
      this.nodes.map((node, i) => {
        const share = { ...range, first: boundary(i), count: boundary(i + 1) - boundary(i) };
        return node.call("write", share, nodePace, startMs + (i + 1) * intervalMs);
      }),
    );
  }

  /** Writes `range`, waits until every node has it, and verifies the values. */
  async replicate(range: KeyRange, pace: Pace): Promise<Replication> {
    await this.callAll("watch", range);
    const usage = await this.measure(async () => {
      await this.write(range, pace);
      await this.callAll("arrival");
    });
    await this.verify(range);
    const times = await this.callAll("times");
    const lagsMs = times
      .flatMap(({ writtenMs }) => writtenMs)
      .map((atMs, i) => Math.max(...times.map(({ arrivedMs }) => arrivedMs[i]!)) - atMs);
    return { ...usage, lagsMs };
  }

  /** Checks that every node has `expected` keys of `range`, with the correct values. */
  async verify(range: KeyRange, expected = range.count): Promise<void> {
    const counts = await this.callAll("countCorrect", range);
    if (counts.every((count) => count === expected)) return;
    throw new Error(
      `${this.#contender} nodes have ${counts.join(", ")} keys, expected ${expected}`,
    );
  }

  async measure(action: () => Promise<unknown>): Promise<Usage> {
    const cpuBeforeMs = sum(await this.callAll("cpuMs"));
    const startMs = machineNowMs();
    const bytesBefore = this.network.sentBytes();
    await action();
    return {
      elapsedMs: machineNowMs() - startMs,
      sentBytes: this.network.sentBytes() - bytesBefore,
      cpuMs: sum(await this.callAll("cpuMs")) - cpuBeforeMs,
    };
  }

  /** Kills the oldest node after the seed, and waits until all others have declared it dead. */
  async crashOne(): Promise<void> {
    const victim = this.nodes.splice(1, 1)[0]!;
    await Promise.all([this.callAll("failure", victim.id), victim.kill()]);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map((node) => node.kill()));
    this.network.close();
  }
}
