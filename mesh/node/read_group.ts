/**
 * Lets a group of nodes read each other's completed writes, without letting a sick node delay the
 * others for long.
 *
 * The protocol has two halves. A writer waits for the other members of the group, but gives up after
 * a timeout. A member that has been paused for half that timeout assumes that writers have given up
 * on it, and *catches up* before it reads again. A new member does the same.
 *
 * A catch-up has two rounds, in each of which the node merges everything that its peers have. During
 * the first, which can take long, it withdraws from the group, so that no writer waits for it. Before
 * the second, it makes the writers wait for it again, so that it cannot miss a later write.
 *
 * Workers that share a directory often stop together, so they do not rely on each other's memory. A
 * write also waits for the writer's journal, and a catch-up ends by merging the journals of the others.
 *
 * @module
 */
import type { Cancel } from "../../lib/environment.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import { MeshClosedError } from "../base/errors.ts";
import type { Emitter } from "../base/listeners.ts";
import type { MeshMap } from "../collections/mesh_map.ts";
import type { ReplicatedResult } from "../replication/confirmations.ts";
import type { MeshCore } from "./mesh_core.ts";
import type { PendingOperations, WaitOptions } from "./pending_operations.ts";

/** Options for `Mesh.readGroup()`. */
export interface ReadGroupOptions {
  /**
   * Longest time for which a writer waits for another member, in milliseconds, from 10 to 3,600,000.
   * All members must use the same value. It should be several times the slowest round trip.
   *
   * @default 1000
   */
  readonly timeoutMs?: number | undefined;
}

/** Number of times that the timer fires per timeout. It measures both pauses and waits. */
const TICKS_PER_TIMEOUT = 10;

/**
 * Number of timeouts for which a catch-up waits for silent members if none has answered yet. After
 * that, this node takes itself for the only survivor, and serves the data that it has.
 */
const LONE_TIMEOUTS = 3;

/** Number of failed nodes that a catch-up tries to contact. Each attempt is a handshake. */
const RECONNECTS_MAX = 8;

/** A wait for several peers. */
interface Wait {
  /** The peers whose reply is outstanding, each with a function that ends the wait for it. */
  readonly pending: Map<string, Cancel>;
  readonly confirmed: string[];
}

interface Write extends Wait {
  /** The running time at which the writer gives up. */
  readonly deadlineMs: number;
}

/** One round of a catch-up. */
interface CatchUp extends Wait {
  /** The number of pauses that had been noticed when the round began. It covers only those. */
  readonly pauseCount: number;
  /** Whether this is the second round, in which the node is a member of the group. */
  readonly isMember: boolean;
  /** The running time until which the round waits for a failed node to return, if no member answers. */
  readonly reconnectUntilMs: number;
}

/**
 * The nodes that serve reads of the same data, such as the servers that share sessions. Create one
 * with `Mesh.readGroup()`.
 *
 * A read that follows {@linkcode caughtUp} sees every write whose {@linkcode replicated} had
 * resolved before, even if this node is new or was paused. The exception is a failure of the network
 * or of several nodes; docs/mesh/guarantees.md gives the exact conditions.
 */
export class ReadGroup {
  /** The `timeoutMs` option. */
  readonly timeoutMs: number;
  readonly #core: MeshCore;
  readonly #platform: Pick<Platform, "nowMs" | "wallMs">;
  readonly #operations: PendingOperations;
  /** Has an ephemeral key for the ID of each member. */
  readonly #members: MeshMap<true>;
  readonly #writes = new Set<Write>();
  /** The callers of `caughtUp()`, each with the number of pauses that had been noticed by then. */
  readonly #readers = new Map<() => void, number>();
  /**
   * For each peer that a write is waiting for: when it was last heard from, and for how long writes
   * have waited for it since then.
   */
  readonly #silences = new Map<string, { heardAtMs: number; silentMs: number }>();
  #catchUp: CatchUp | undefined;
  #isMergingJournals = false;
  #pauseCount = 0;
  /** The `pauseCount` of the latest catch-up that has ended, or -1 if none has. */
  #coveredCount = -1;
  /** The time for which this process has run. Its own pause must not use up a peer's timeout. */
  #runningMs = 0;
  /** The time that recent pauses have taken, less the time for which the process has run since. */
  #lostMs = 0;
  #measuredAt: { readonly nowMs: number; readonly wallMs: number };

  /** For internal use only. Applications call `Mesh.readGroup()`. */
  constructor(
    core: MeshCore,
    platform: Pick<Platform, "nowMs" | "wallMs">,
    operations: PendingOperations,
    joined: Emitter<[]>,
    members: MeshMap<true>,
    timeoutMs: number,
  ) {
    this.timeoutMs = timeoutMs;
    this.#core = core;
    this.#platform = platform;
    this.#operations = operations;
    this.#members = members;
    this.#measuredAt = { nowMs: platform.nowMs(), wallMs: platform.wallMs() };
    this.#tick();
    joined.add(() => this.#advanceCatchUp());
    this.#advanceCatchUp();
  }

  /**
   * Whether this node may read now. It is false until the node has the data, and from a pause of the event
   * loop of half of `timeoutMs` until the node has caught up. It is also false once the mesh has closed.
   *
   * Time complexity: O(1).
   */
  get isCaughtUp(): boolean {
    if (this.#core.isClosed) return false;
    return this.#coveredCount === this.#pauseCount && !this.#isPause(this.#elapsedMs);
  }

  /**
   * Resolves once this node has the writes that the group had completed at the time of the call. It
   * resolves at once if {@linkcode isCaughtUp} is true. Otherwise it waits for each member as long as
   * that member responds. It waits for a silent one for `timeoutMs`, or three times as long if all
   * are silent.
   *
   * Time complexity: O(1), plus the wait.
   *
   * @throws MeshClosedError if the mesh is closed first.
   */
  caughtUp(options: WaitOptions = {}): Promise<void> {
    return this.#operations.run("catch up", options, (resolve) => {
      if (this.isCaughtUp) return resolve();
      if (this.#core.isClosed) throw new MeshClosedError("catch up");
      // After a pause, the event loop may deliver a request before it runs the timer.
      if (this.#isPause(this.#elapsedMs)) this.#measure();
      this.#readers.set(resolve, this.#pauseCount);
      this.#advanceCatchUp();
      return () => void this.#readers.delete(resolve);
    });
  }

  /**
   * Like `Mesh.replicated()`, but waits only for the other members of the group, and for at most
   * `timeoutMs`. A member that has been silent for that long is listed as unconfirmed without another
   * wait, until it responds again. A member that leaves the mesh meanwhile is not listed.
   * A worker that shares `dir` also waits until the writes are on disk, without a timeout.
   *
   * Time complexity: O(mg) for m members and g generations that have written, plus the wait.
   *
   * @throws MeshClosedError if the mesh is closed first.
   * @throws Error with a system code such as `ENOSPC` if a worker cannot write its journal.
   */
  replicated(): Promise<ReplicatedResult> {
    const { membership, replicator, workerJournals } = this.#core;
    return this.#operations.run<ReplicatedResult>("wait for peers", {}, (resolve, reject) => {
      if (this.#core.isClosed) throw new MeshClosedError("wait for peers");
      const peers = Array.from(this.#members.entries(), ([id]) => id).filter(
        (id) => id !== membership.self.id,
      );
      const deadlineMs = this.#runningMs + this.#runningPartOf(this.#elapsedMs) + this.timeoutMs;
      const write: Write = { pending: new Map(), confirmed: [], deadlineMs };
      const endIfDone = (): void => {
        if (write.pending.size > 0) return;
        this.#writes.delete(write);
        const unconfirmed = peers.filter(
          (id) => !write.confirmed.includes(id) && membership.memberOf(id)?.status !== "left",
        );
        const result = { confirmed: write.confirmed.sort(), unconfirmed };
        if (flushed === undefined) resolve(result);
        else void flushed.then(() => resolve(result));
      };
      this.#writes.add(write);
      // Send the writes now, even if no member is awaited.
      replicator.commit();
      // A write such as a logout must not wait for the next batch, in case all members crash.
      replicator.startPersisting(peers);
      const flushed = workerJournals && replicator.journal?.flush().catch(reject);
      for (const id of peers)
        if (membership.isReachable(id) && this.#silentMsOf(id) < this.timeoutMs)
          awaitPeer(write, id, (onEnd) => replicator.whenApplied(onEnd, [id]), endIfDone);
      endIfDone();
    });
  }

  get #tickMs(): number {
    return this.timeoutMs / TICKS_PER_TIMEOUT;
  }

  /** The time since the last measurement. Only the wall clock advances while a machine sleeps. */
  get #elapsedMs(): number {
    const { nowMs, wallMs } = this.#measuredAt;
    return Math.max(this.#platform.nowMs() - nowMs, this.#platform.wallMs() - wallMs);
  }

  /** Short pauses add up, because a process that is starved of CPU time can also miss a timeout. */
  #isPause(elapsedMs: number): boolean {
    return this.#lostMs + elapsedMs >= this.timeoutMs / 2;
  }

  #runningPartOf(elapsedMs: number): number {
    return elapsedMs < this.timeoutMs / 2 ? elapsedMs : this.#tickMs;
  }

  #measure(): void {
    const elapsedMs = this.#elapsedMs;
    const isPause = this.#isPause(elapsedMs);
    this.#measuredAt = { nowMs: this.#platform.nowMs(), wallMs: this.#platform.wallMs() };
    this.#runningMs += this.#runningPartOf(elapsedMs);
    // Of the elapsed time, one tick was due anyway, and it pays off another tick of lost time.
    this.#lostMs = isPause ? 0 : Math.max(0, this.#lostMs + elapsedMs - 2 * this.#tickMs);
    if (isPause) this.#pauseCount += 1;
  }

  #tick(): void {
    this.#core.after(this.#tickMs, () => {
      this.#tick();
      const beforeMs = this.#runningMs;
      this.#measure();
      this.#countSilence(this.#runningMs - beforeMs);
      for (const { pending, deadlineMs } of this.#writes)
        for (const [id, end] of pending)
          if (this.#runningMs >= deadlineMs || this.#silentMsOf(id) >= this.timeoutMs) end();
      this.#advanceCatchUp();
    });
  }

  #countSilence(passedMs: number): void {
    const { membership, replicator } = this.#core;
    const waits = this.#catchUp ? [...this.#writes, this.#catchUp] : [...this.#writes];
    for (const id of new Set(waits.flatMap(({ pending }) => [...pending.keys()]))) {
      const heardAtMs = replicator.heardAtMs(id);
      const silence = this.#silences.get(id);
      if (silence?.heardAtMs !== heardAtMs) this.#silences.set(id, { heardAtMs, silentMs: 0 });
      else {
        silence.silentMs += passedMs;
        // A peer that is running answers this at once, even if it is still merging the writes.
        membership.reachability.check(id);
      }
    }
    for (const id of this.#silences.keys())
      if (!membership.isReachable(id)) this.#silences.delete(id);
  }

  #silentMsOf(id: string): number {
    const silence = this.#silences.get(id);
    return silence?.heardAtMs === this.#core.replicator.heardAtMs(id) ? silence.silentMs : 0;
  }

  /** Starts a catch-up if one is needed, asks the peers that it has not asked, or ends it. */
  #advanceCatchUp(): void {
    const { membership, replicator, isClosed } = this.#core;
    if (isClosed || !replicator.initialSync.isSynced || this.#coveredCount === this.#pauseCount)
      return;
    if (this.#isMergingJournals) return;
    const self = membership.self.id;
    const catchUp = this.#catchUp ?? this.#startRound(false);
    const { pending, confirmed } = catchUp;
    // Any node can reveal members that have started meanwhile, so ask all of them.
    for (const { id } of membership.members)
      if (id !== self && membership.isReachable(id) && !pending.has(id) && !confirmed.includes(id))
        awaitPeer(
          catchUp,
          id,
          (onEnd) => replicator.exchangeHeads(id, onEnd),
          // A wait also ends in the middle of a membership change, which must complete first.
          () => this.#core.after(0, () => this.#advanceCatchUp()),
        );
    const hasSource = confirmed.some((id) => this.#members.has(id));
    const isAwaited = (id: string): boolean =>
      this.#members.has(id)
        ? this.#silentMsOf(id) < (hasSource ? 1 : LONE_TIMEOUTS) * this.timeoutMs
        : !hasSource && this.#silentMsOf(id) < this.timeoutMs;
    if (!hasSource && this.#runningMs < catchUp.reconnectUntilMs) return;
    if (!pending.keys().some(isAwaited)) this.#endRound(catchUp);
  }

  #startRound(isMember: boolean): CatchUp {
    const { members, self } = this.#core.membership;
    // A node that had failed before the pause may have returned and completed writes during it.
    const isAfterPause = !isMember && this.#pauseCount > 0;
    const failed = isAfterPause ? members.filter(({ status }) => status === "dead") : [];
    for (const member of failed.slice(-RECONNECTS_MAX)) this.#core.reconnect(member);
    const catchUp: CatchUp = {
      pending: new Map(),
      confirmed: [],
      pauseCount: this.#pauseCount,
      isMember,
      reconnectUntilMs: failed.length > 0 ? this.#runningMs + this.timeoutMs : 0,
    };
    this.#catchUp = catchUp;
    if (isMember) this.#members.set(self.id, true, { ephemeral: true });
    else this.#members.delete(self.id);
    return catchUp;
  }

  #endRound({ pending, pauseCount, isMember }: CatchUp): void {
    this.#catchUp = undefined;
    for (const end of pending.values()) end();
    const { workerJournals } = this.#core;
    if (!isMember) {
      this.#startRound(true);
      this.#advanceCatchUp();
    } else if (workerJournals !== undefined) {
      this.#isMergingJournals = true;
      workerJournals.catchUp(() => this.#endCatchUp(pauseCount), this.timeoutMs);
    } else this.#endCatchUp(pauseCount);
  }

  #endCatchUp(pauseCount: number): void {
    this.#isMergingJournals = false;
    this.#coveredCount = pauseCount;
    for (const [resolve, count] of this.#readers) if (count <= pauseCount) resolve();
    this.#advanceCatchUp();
  }
}

/** Adds one peer to a wait. `request` returns a function that ends the request early. */
function awaitPeer(
  { pending, confirmed }: Wait,
  id: string,
  request: (onEnd: (result: ReplicatedResult) => void) => Cancel,
  onEnd: () => void,
): void {
  const end = request((result) => {
    pending.delete(id);
    confirmed.push(...result.confirmed);
    onEnd();
  });
  pending.set(id, end);
}
