/**
 * Pulls the dependencies of a blocked message, after barriers have shown that they are not in
 * flight. A pull would otherwise fetch a second copy of everything that is merely late.
 *
 * @module
 */
import type { Delta } from "../dots/delta.ts";
import type { Environment } from "../../lib/environment.ts";
import { randomBelow } from "../../lib/random.ts";
import type { Barrier } from "./barrier.ts";
import type { CausalQueue, Task } from "./causal_queue.ts";
import type { Channel } from "./channel.ts";
import type { MeshReplica } from "./mesh_replica.ts";
import type { SyncScheduler } from "./sync_scheduler.ts";

/** Time allowed for ordinary reordering before any message is sent. */
const REORDER_MS = 50;

/** The second barrier leaves the transport a round trip in which to retransmit. */
const BARRIER_ROUNDS = 2;

/** Limit on the peers in one barrier, because one loss can block the commits of every writer. */
const BARRIER_PEERS_MAX = 4;

/** Number of writers whose source is remembered. */
const SOURCES_MAX = 2048;

export interface GapRepairOptions {
  readonly environment: Environment;
  readonly queue: CausalQueue;
  readonly barrier: Barrier;
  readonly scheduler: SyncScheduler;
  readonly replica: Pick<MeshReplica, "canMerge">;
  readonly channel: Pick<Channel, "partialSenders">;
}

export class GapRepair {
  readonly #options: GapRepairOptions;
  /** The peer that last pushed a commit of each writer. */
  readonly #sources = new Map<string, string>();
  #isRunning = false;

  constructor(options: GapRepairOptions) {
    this.#options = options;
  }

  onPush(from: string, delta: Delta): void {
    if (this.#sources.size > SOURCES_MAX) this.#sources.clear();
    for (const { writer, seq } of delta) if (seq > 0) this.#sources.set(writer, from);
  }

  /** Stops expecting pushes from `peer` until it sends another one. */
  forget(peer: string): void {
    for (const [writer, source] of this.#sources) if (source === peer) this.#sources.delete(writer);
  }

  /** Starts a repair if any message is waiting. Call it after adding to the queue. */
  start(): void {
    if (this.#isRunning) return;
    const { environment, queue } = this.#options;
    const { tasks } = queue;
    if (tasks.length === 0) return;
    this.#isRunning = true;
    environment.after(REORDER_MS, () => {
      const blocked = tasks.filter((task) => this.#isBlocked(task));
      // Choose a random sender, so that one that has crashed cannot hold up the others.
      const groups = [...Map.groupBy(blocked, ({ from }) => from).values()];
      if (groups.length === 0) return this.#restart();
      const [task] = groups[randomBelow(environment.random, groups.length)]!;
      this.#repair(task!, BARRIER_ROUNDS);
    });
  }

  #repair(task: Task, roundsLeft: number): void {
    if (!this.#isBlocked(task)) return this.#restart();
    if (roundsLeft === 0) return this.#pull(task);
    this.#options.barrier.wait(this.#likelySenders(task), (silentPeers) => {
      for (const peer of silentPeers) this.forget(peer);
      this.#repair(task, silentPeers.length > 0 ? 0 : roundsLeft - 1);
    });
  }

  #pull(task: Task): void {
    this.#options.scheduler.schedule("gap", {
      delayMs: 0,
      choosePeer: () => (this.#isBlocked(task) ? task.from : undefined),
      onEnd: () => this.#restart(),
    });
  }

  /** Returns the peers that may be sending what `task` needs, directly or through other tasks. */
  #likelySenders(task: Task): string[] {
    const { queue, replica, channel } = this.#options;
    const sources = [task, ...queue.tasks]
      .flatMap(({ dependencies }) => dependencies.filter((section) => !replica.canMerge([section])))
      .flatMap(({ writer }) => this.#sources.get(writer) ?? []);
    return [...new Set([task.from, ...channel.partialSenders, ...sources])].slice(
      0,
      BARRIER_PEERS_MAX,
    );
  }

  #isBlocked({ dependencies }: Task): boolean {
    return !this.#options.replica.canMerge(dependencies);
  }

  #restart(): void {
    this.#isRunning = false;
    this.start();
  }
}
