/**
 * Cluster for the mesh benchmark, with one process per node.
 *
 * @module
 */
import type { MeshContenderName } from "./mesh_contender.ts";
import type { MeshReply, MeshRequest, Writes } from "./mesh_peer.ts";
import { Peer } from "./peer.ts";

/** Request timeout, long enough for full-state transfers of several megabytes. */
const TIMEOUT_MS = 120_000;

export interface ClusterOptions {
  readonly name: MeshContenderName;
  readonly size: number;
  /** Fraction of datagrams to drop. */
  readonly loss?: number;
}

export class MeshCluster {
  readonly #options: ClusterOptions;
  readonly #ids: readonly string[];
  /** One process per node, including nodes that have not joined yet. */
  readonly #processes: readonly Peer[];
  /** Addresses of the nodes that have joined. */
  readonly #addresses: string[] = [];

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.#ids = Array.from({ length: options.size }, (_, i) => `n${i}`);
    this.#processes = this.#ids.map(() => new Peer("mesh_peer.ts", {}));
  }

  get pids(): readonly number[] {
    return this.#processes.map(({ pid }) => pid);
  }

  /**
   * Grows the cluster to `size`, using the first node as the seed, and waits for membership to
   * converge.
   */
  async grow(size = this.#options.size): Promise<void> {
    const { name, loss = 0 } = this.#options;
    while (this.#addresses.length < size) {
      const id = this.#ids[this.#addresses.length]!;
      const settings = { name, id, ids: this.#ids, addresses: this.#addresses };
      const process = this.#processes[this.#addresses.length]!;
      const { address } = await sendRequest(process, { do: "open", loss, ...settings });
      this.#addresses.push(address!);
    }
    await this.until(0);
  }

  /** Writes `count` keys, split evenly across the nodes. Returns the time of each write. */
  async write({ first, count, ...rest }: Writes): Promise<readonly number[]> {
    const each = count / this.#addresses.length;
    const replies = await this.#broadcast((_, node) => {
      return { do: "write", first: first + node * each, count: each, ...rest };
    });
    return replies.flatMap(({ timesMs }) => timesMs!);
  }

  /**
   * Runs `action`, then waits until every node has the given number of keys.
   *
   * @returns The convergence times for membership and data.
   */
  async until(
    keys: number,
    action: () => Promise<unknown> = () => Promise.resolve(),
  ): Promise<{ nodesAtMs: number; keysAtMs: number }> {
    const nodes = this.#addresses.length;
    await this.#broadcast(() => ({ do: "expect", nodes, keys }));
    await action();
    const replies = await this.#broadcast(() => ({ do: "wait" }));
    return {
      nodesAtMs: Math.max(...replies.map(({ nodesAtMs }) => nodesAtMs!)),
      keysAtMs: Math.max(...replies.map(({ keysAtMs }) => keysAtMs!)),
    };
  }

  /** Starts recording the arrival times of the first `count` keys. */
  async watch(count: number): Promise<void> {
    await this.#broadcast(() => ({ do: "watch", count }));
  }

  /** Returns the time at which each tracked key reached the last node. */
  async arrivals(): Promise<readonly number[]> {
    const nodes = (await this.#broadcast(() => ({ do: "meter" }))).map(({ timesMs }) => timesMs!);
    return nodes[0]!.map((_, key) => Math.max(...nodes.map((times) => times[key]!)));
  }

  /** Disconnects the first `groupSize` nodes from the rest. Pass 0 to reconnect them. */
  async partition(groupSize: number): Promise<void> {
    await this.#broadcast((_, node) => {
      const isOtherSide = (__: string, i: number): boolean => node < groupSize !== i < groupSize;
      return {
        do: "partition",
        from: [...this.#ids.filter(isOtherSide), ...this.#addresses.filter(isOtherSide)],
      };
    });
  }

  /** Returns the total bytes sent, including packet headers. */
  async sentBytes(): Promise<number> {
    const replies = await this.#broadcast(() => ({ do: "meter" }));
    return replies.reduce((sum, { sentBytes }) => sum + sentBytes!, 0);
  }

  async end(): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.end()));
  }

  #broadcast(request: (address: string, node: number) => MeshRequest): Promise<MeshReply[]> {
    return Promise.all(
      this.#addresses.map((address, i) => sendRequest(this.#processes[i]!, request(address, i))),
    );
  }
}

function sendRequest(process: Peer, request: MeshRequest): Promise<MeshReply> {
  return process.request<MeshReply>(request, TIMEOUT_MS);
}
