/**
 * Hands over the data of a node without a directory when it closes, and decides whether any is lost.
 *
 * A node answers for its own writes, and for those that it has confirmed to a peer. They are safe if a
 * peer that is staying confirms them. If there is none because the last members leave on purpose, the mesh
 * ends with its data, and it is enough that one of them has said that it had this node's writes.
 *
 * The program may keep writing meanwhile, for example from a timer. Refusing such a write would throw
 * where nobody catches it, and end the process in the middle of the handoff.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { Seeds } from "../discovery/seeds.ts";
import { isLive, isStaying, type Member, type MemberEventKind } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { MeshTransport } from "../transport/mesh_transport.ts";
import type { DrainResult, Handoff } from "./handoff.ts";
import type { Replicator } from "./replicator.ts";

/** Time without progress after which a live peer is given up. Writers wait as long for one. */
const STALL_MS = 10_000;

/** Further time for each stored value, because a peer reports no progress while it merges them. */
const MERGE_MS_PER_ENTRY = 0.01;

/** The same limit once no peer is left. A transfer can outlast a false report of the peer's death. */
const ORPHANED_STALL_MS = 1000;

/** Acknowledged traffic that counts as progress. Repeated requests alone stay far below it. */
const PROGRESS_BYTES_MIN = 32 * 1024;

/** Interval between checks of the progress. Adding them up keeps a pause from counting as a stall. */
const CHECK_INTERVAL_MS = 250;

/** Limit on the wait for a moment at which a program that keeps writing has nothing unconfirmed. */
const KEEP_UP_MS_MAX = 1000;

/** The part of that wait in which the transport must be idle too, so that all peers know of the leaving. */
const BUSY_MS_MAX = 250;

/** Interval at which that wait polls the transport. */
const POLL_INTERVAL_MS = 2;

/**
 * `failed` means that the program's own writes depended on a peer that has crashed or stalled. With
 * `unclaimed`, the peers have left on purpose or never answered, or the data is only that of others.
 */
export type TransferOutcome = "taken" | "unclaimed" | "failed";

export interface FinalHandoffOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly replicator: Replicator;
  readonly seeds: Seeds;
  readonly handoff: Handoff;
  readonly transport: MeshTransport;
  /** Returns the sequence number of the program's latest durable write, or 0. */
  readonly writtenSeq: () => number;
  readonly entryCount: () => number;
}

export class FinalHandoff {
  readonly #options: FinalHandoffOptions;
  /** The latest write that a peer has confirmed to this leaving node, or that `drain()` has covered. */
  #settledSeq: number | undefined;
  #hasHadStayingPeer = false;
  /** Whether the latest member to go has failed, as opposed to having left. */
  #hasLastPeerFailed = false;
  #wake: () => void = () => {};

  constructor(options: FinalHandoffOptions) {
    this.#options = options;
  }

  /** Whether closing the node now would lose data that it answers for. */
  get isPending(): boolean {
    const { replicator, seeds, writtenSeq } = this.#options;
    if (replicator.journal !== undefined || !this.#isUnconfirmed) return false;
    const isAlone = seeds.isEmpty || replicator.initialSync.hasJoined;
    if (isAlone && !this.#hasHadStayingPeer) return false;
    return !(this.#isMeshEnding && replicator.seenByPeerSeq >= writtenSeq());
  }

  /** Call it whenever a member changes or says which writes it has. */
  update(kind?: MemberEventKind): void {
    if (kind === "failed" || kind === "left") this.#hasLastPeerFailed = kind === "failed";
    this.#hasHadStayingPeer ||= this.#livePeers.some(isStaying);
    this.#wake();
  }

  /** Like `Handoff.drain()`. Its caller learns the outcome and limits the wait, so closing repeats neither. */
  drain(resolve: (result: DrainResult) => void): Cancel {
    const seq = this.#options.writtenSeq();
    const cancel = this.#options.handoff.drain(resolve);
    return () => {
      cancel?.();
      this.#settle(seq);
    };
  }

  /** Waits for a peer to take the data, for as long as the transfer makes progress. */
  async transfer(): Promise<TransferOutcome> {
    const { handoff, replicator, transport, entryCount, writtenSeq } = this.#options;
    const seq = writtenSeq();
    const progress = { fetchCount: replicator.fetchCount, bytes: transport.deliveredBytes ?? 0 };
    let result: DrainResult | undefined;
    const start = (): Cancel | undefined =>
      handoff.drain((outcome) => {
        result = outcome;
        this.#wake();
      });
    let cancel = start();
    let stalledMs = 0;
    let hasProgressed = false;
    while (this.isPending && !result?.isHandedOff) {
      if (result !== undefined) {
        if (!hasProgressed || stalledMs >= ORPHANED_STALL_MS) break;
        cancel?.();
        result = undefined;
        cancel = start();
      }
      if (stalledMs >= STALL_MS + entryCount() * MERGE_MS_PER_ENTRY) break;
      if (await this.#sleep(CHECK_INTERVAL_MS)) stalledMs += CHECK_INTERVAL_MS;
      const { fetchCount } = replicator;
      const bytes = transport.deliveredBytes ?? 0;
      if (fetchCount === progress.fetchCount && bytes < progress.bytes + PROGRESS_BYTES_MIN)
        continue;
      Object.assign(progress, { fetchCount, bytes });
      stalledMs = 0;
      hasProgressed = true;
    }
    cancel?.();
    if (result?.isHandedOff) {
      this.#settle(seq);
      return "taken";
    }
    const hasOwnWrites = seq > (this.#settledSeq ?? 0);
    return hasOwnWrites && this.#hasHadStayingPeer && !this.#isMeshEnding ? "failed" : "unclaimed";
  }

  /**
   * Hands over the writes made since {@linkcode transfer} began. It tries to end in a turn in which all
   * are confirmed, so that the node can close before the next one is made.
   */
  async keepUp(): Promise<void> {
    const { environment, replicator, transport, writtenSeq } = this.#options;
    const startMs = environment.nowMs();
    const limitMs = (): number =>
      this.isPending ? KEEP_UP_MS_MAX : transport.isBusy ? BUSY_MS_MAX : 0;
    let requestedSeq = this.#settledSeq;
    while (environment.nowMs() - startMs < limitMs()) {
      const seq = writtenSeq();
      if (seq !== requestedSeq) replicator.confirm(() => this.#settle(seq));
      requestedSeq = seq;
      await this.#sleep(POLL_INTERVAL_MS);
    }
  }

  #settle(seq: number): void {
    this.#settledSeq = Math.max(seq, this.#settledSeq ?? 0);
    this.#wake();
  }

  get #isUnconfirmed(): boolean {
    const { replicator, writtenSeq } = this.#options;
    // A node that is leaving confirms nothing more, so one handoff covers the writes of others.
    if (this.#settledSeq === undefined && replicator.holdsOthersData) return true;
    return writtenSeq() > (this.#settledSeq ?? 0);
  }

  get #isMeshEnding(): boolean {
    const peers = this.#livePeers;
    return peers.length > 0 ? !peers.some(isStaying) : !this.#hasLastPeerFailed;
  }

  get #livePeers(): Member[] {
    const { members, self } = this.#options.membership;
    return members.filter((member) => member !== self && isLive(member));
  }

  /** Resolves to true after the delay, or to false if something has changed before then. */
  #sleep(delayMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const cancel = this.#options.environment.after(delayMs, () => resolve(true));
      this.#wake = () => {
        cancel();
        resolve(false);
      };
    });
  }
}
