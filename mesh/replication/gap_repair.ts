/**
 * Pulls missing changes from a peer when a received message is blocked, which means that it depends
 * on changes that this node has not seen.
 *
 * The missing changes may only be late, and a pull would then fetch a second copy of them. The
 * repair therefore first waits for the messages that the likely senders have in flight (see
 * `Barrier`), and pulls only if the message is still blocked.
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

/**
 * Delay before a repair starts. Messages that were merely reordered normally arrive within this
 * time, so they cause no extra traffic.
 */
const REORDER_MS = 50;

/**
 * Number of barriers to wait for before pulling. The second one gives the transport another round
 * trip in which to retransmit a lost datagram.
 */
const BARRIER_ROUNDS = 2;

/**
 * Maximum number of peers that one barrier waits for. A single lost commit can block the later
 * commits of every writer, and each repair would then contact every member.
 */
const BARRIER_PEERS_MAX = 4;

/**
 * Time after which a message that a caller waits for is repaired without a barrier. A barrier takes
 * seconds if a writer has crashed after its last commit had reached only some of its peers.
 */
const URGENT_MS = 200;

/** Maximum number of writers for which the peer that last pushed their commits is remembered. */
const SOURCES_MAX = 2048;

export interface GapRepairOptions {
  readonly environment: Environment;
  readonly queue: CausalQueue;
  readonly barrier: Barrier;
  readonly scheduler: SyncScheduler;
  readonly replica: Pick<MeshReplica, "canMerge">;
  readonly channel: Pick<Channel, "partialSenders">;
  /** Returns whether a peer is live and answers this node. */
  readonly isReachable: (peer: string) => boolean;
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
      const blocked = tasks.filter((task) => this.#isRepairable(task));
      // Choose the sender to pull from at random. Always choosing the same one would stall all
      // repairs if that sender had crashed.
      const groups = [...Map.groupBy(blocked, ({ from }) => from).values()];
      if (groups.length === 0) return this.#restart();
      const [task] = groups[randomBelow(environment.random, groups.length)]!;
      this.#repair(task!, BARRIER_ROUNDS);
    });
  }

  /** Repairs a task early if it stays blocked, at the risk of fetching some changes twice. */
  expedite(task: Pick<Task, "from" | "dependencies">, excessDelayMs: number): void {
    if (!this.#isRepairable(task)) return;
    const { scheduler, channel } = this.#options;
    scheduler.schedule("urgent", {
      delayMs: URGENT_MS + excessDelayMs,
      choosePeer: () =>
        this.#isRepairable(task) && channel.partialSenders.length === 0 ? task.from : undefined,
    });
  }

  #repair(task: Task, roundsLeft: number): void {
    if (!this.#isRepairable(task)) return this.#restart();
    if (roundsLeft === 0) return this.#pull(task);
    this.#options.barrier.wait(this.#likelySenders(task), (silentPeers) => {
      for (const peer of silentPeers) this.forget(peer);
      this.#repair(task, silentPeers.length > 0 ? 0 : roundsLeft - 1);
    });
  }

  #pull(task: Task): void {
    this.#options.scheduler.schedule("gap", {
      delayMs: 0,
      choosePeer: () => (this.#isRepairable(task) ? task.from : undefined),
      onEnd: () => this.#restart(),
    });
  }

  /** Returns the peers that may be sending what `task` needs, directly or through other tasks. */
  #likelySenders(task: Task): string[] {
    const { queue, replica, channel, isReachable } = this.#options;
    const sources = [task, ...queue.tasks]
      .flatMap(({ dependencies }) => dependencies.filter((section) => !replica.canMerge([section])))
      .flatMap(({ writer }) => this.#sources.get(writer) ?? []);
    return [...new Set([task.from, ...channel.partialSenders, ...sources])]
      .filter(isReachable)
      .slice(0, BARRIER_PEERS_MAX);
  }

  /**
   * Returns whether a task is blocked, and its sender can supply what it needs. A repair for a sender
   * that is gone would delay all others, and anti-entropy finds those changes on the other members.
   */
  #isRepairable({ from, dependencies }: Pick<Task, "from" | "dependencies">): boolean {
    return this.#options.isReachable(from) && !this.#options.replica.canMerge(dependencies);
  }

  #restart(): void {
    this.#isRunning = false;
    this.start();
  }
}
