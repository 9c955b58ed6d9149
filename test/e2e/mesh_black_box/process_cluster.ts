/**
 * Five mesh processes, each with a client that writes and flushes continuously.
 *
 * The two nodes without `dir` cannot reach each other directly. Every
 * `flush()` therefore promises a copy on a disk, and the oracle needs no exemption for outages.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { type Random, randomBelow } from "../../../lib/random.ts";
import { eventually } from "../../support/eventually.ts";
import { NodeProcess } from "./node_process.ts";
import { Oracle, type State } from "./oracle.ts";

export const PERSISTENT = ["a", "c", "e"];
export const IN_MEMORY = ["b", "d"];
export const NODE_IDS = [...PERSISTENT, ...IN_MEMORY];

/** Short timeouts, so that nodes are declared dead and reaped during the faults. */
const TIMEOUTS = {
  probeIntervalMs: 100,
  probeTimeoutMs: 50,
  peerTimeoutMs: 500,
  reapTimeoutMs: 1000,
};

const FLUSHES_PER_STEP = 10;
const CLIENT_PAUSE_MS_MAX = 40;
const DELETE_RATE = 0.4;

export class ProcessCluster implements AsyncDisposable {
  readonly oracle = new Oracle();
  readonly #addresses: readonly string[];
  readonly #random: Random;
  readonly #directory = mkdtempSync(join(tmpdir(), "hearsay-black-box-"));
  /** Keeps out the datagrams of other tests. */
  readonly #key = randomBytes(32).toString("hex");
  readonly #processes = new Map<string, NodeProcess>();
  readonly #clients: Promise<void>[] = [];
  readonly #flushCounts = new Map(NODE_IDS.map((id) => [id, 0]));
  #isolated: readonly string[] = [];
  #isWriting = true;

  constructor(ports: readonly number[], random: Random) {
    this.#addresses = ports.map((port) => `127.0.0.1:${port}`);
    this.#random = random;
  }

  start(ids: readonly string[]): void {
    for (const id of ids) {
      const node = new NodeProcess({
        id,
        bind: this.#addresses[NODE_IDS.indexOf(id)]!,
        peers: this.#addresses,
        keys: [this.#key],
        ...TIMEOUTS,
        ...(PERSISTENT.includes(id) && { dir: join(this.#directory, id) }),
      });
      this.#processes.set(id, node);
      this.#clients.push(this.#runClient(id, node));
    }
  }

  async kill(ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#processes.get(id)!.kill()));
    this.#throwIfCrashed();
  }

  signal(id: string, signal: "SIGSTOP" | "SIGCONT"): void {
    this.#processes.get(id)!.signal(signal);
  }

  /** Separates `ids` from the other nodes. An empty list heals the partition. */
  async partition(ids: readonly string[]): Promise<void> {
    this.#isolated = ids;
    for (const [id, node] of this.#processes) await node.request("partition", this.#blockedBy(id));
  }

  /** Waits until each of the given nodes has flushed several more operations. */
  async waitForFlushes(ids: readonly string[]): Promise<void> {
    const before = new Map(this.#flushCounts);
    await eventually(() => {
      this.#throwIfCrashed();
      return ids.every((id) => this.#flushCounts.get(id)! >= before.get(id)! + FLUSHES_PER_STEP);
    });
  }

  /** Stops the clients and returns the state on which all nodes converge. */
  async converge(): Promise<State> {
    this.#isWriting = false;
    await Promise.all(this.#clients);
    let states: (State | undefined)[] = [];
    await eventually(async () => {
      states = await Promise.all(this.#processes.values().map((node) => node.request("read")));
      this.#throwIfCrashed();
      return states.every((state) => isDeepStrictEqual(state, states[0]));
    });
    return states[0]!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.values().map((node) => node.kill()));
    rmSync(this.#directory, { recursive: true });
  }

  async #runClient(id: string, node: NodeProcess): Promise<void> {
    await node.request("partition", this.#blockedBy(id));
    while (this.#isWriting) {
      const { length } = this.oracle.operations;
      const deletes = length > 0 && this.#random() < DELETE_RATE;
      const operation = this.oracle.begin(deletes ? randomBelow(this.#random, length) : undefined);
      const wasDeleted = await node.request("apply", operation);
      if (wasDeleted === undefined) return;
      this.oracle.acknowledge(operation, wasDeleted);
      this.#flushCounts.set(id, this.#flushCounts.get(id)! + 1);
      await sleep(this.#random() * CLIENT_PAUSE_MS_MAX);
    }
  }

  #blockedBy(id: string): string[] {
    return NODE_IDS.filter(
      (peer) =>
        this.#isolated.includes(id) !== this.#isolated.includes(peer) ||
        (peer !== id && IN_MEMORY.includes(id) && IN_MEMORY.includes(peer)),
    );
  }

  #throwIfCrashed(): void {
    for (const [id, node] of this.#processes)
      if (node.hasCrashed) throw new Error(`node ${id} exited unexpectedly`);
  }
}
