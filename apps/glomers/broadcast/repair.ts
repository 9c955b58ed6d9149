/**
 * Anti-entropy between two broadcast nodes, using crdt/reconcile sync sessions encoded as base64
 * in JSON. Every message carries the sender's digest, so both sides detect convergence. The
 * initiator retries with backoff until then.
 *
 * @module
 */
import { SyncSessions } from "../../../crdt/reconcile/sync_sessions.ts";
import { STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { entryMessages } from "../../../crdt/reconcile/entry_transfer.ts";
import type { Elements } from "./elements.ts";

/**
 * Retry delay used until a round trip has been measured. It exceeds the round-trip time in most
 * tests.
 */
const INITIAL_RETRY_MS = 500;

/** Lower bound on the retry delay, which applies when network latency is very low. */
const RETRY_MS_MIN = 100;

/** Factor by which the retry delay grows while a peer is unresponsive. */
const BACKOFF_FACTOR = 1.5;
/** Upper bound on the retry delay, so that a peer catches up soon after a partition heals. */
const RETRY_MS_MAX = 2000;

/** Number of round-trip time samples to keep. The largest sample determines the retry delay. */
const ROUND_TRIPS_MAX = 8;

/**
 * Limits the response to a full-state request to one message, which holds thousands of small
 * elements. Later sync sessions transfer the rest.
 */
const FULL_TRANSFER_LIMITS = { messageBytesMax: 64 * 1024, burstMessagesMax: 1 };

export interface RepairMessage {
  /** The digest of the sender's elements. */
  readonly state: string;
  /** Messages of the sync session. */
  readonly bytes: readonly string[];
  /** Set by the initiator to request a response even if the digests match. */
  readonly ask?: true;
  /** Asks the receiver to send as many of its elements as fit in one message. */
  readonly all?: true;
}

interface ActiveRepair {
  readonly triesMax: number;
  isAnswered: boolean;
  tries: number;
  /** Number of sync attempts since the peer last responded. */
  unanswered: number;
  startedMs: number;
  dueMs: number;
}

export class Repairs {
  readonly #elements: Elements;
  readonly #sessions: SyncSessions;
  readonly #send: (to: string, message: RepairMessage) => void;
  readonly #active = new Map<string, ActiveRepair>();
  /** The digest at which each peer was last known to be in sync. */
  readonly #syncedDigests = new Map<string, string>();
  /**
   * Recent round-trip times, measured from the start of a sync session to its first response. The
   * samples are pooled across peers because most peers have none of their own.
   */
  readonly #roundTripsMs: number[] = [];

  constructor(elements: Elements, send: (to: string, message: RepairMessage) => void) {
    this.#elements = elements;
    this.#sessions = new SyncSessions(elements.reconcilable);
    this.#send = send;
  }

  /** Returns whether `peer` is known to have the current local state. */
  isInSync(peer: string): boolean {
    return this.#syncedDigests.get(peer) === this.#elements.digest;
  }

  /**
   * Marks `peer` as in sync. Use this when the peer is known to have all elements or will request
   * the missing ones itself.
   */
  markInSync(peer: string): void {
    this.#syncedDigests.set(peer, this.#elements.digest);
  }

  /** Sends the local digest to `peer`. The peer responds only if the digests differ. */
  sendDigest(peer: string, nowMs: number): void {
    this.#transfer(peer, this.#sessions.begin(peer, nowMs));
  }

  /**
   * Syncs with `peer` repeatedly until its elements match this node's. The first attempt starts at
   * the next call to `sweep`.
   *
   * @param triesMax Maximum number of attempts. If it is finite, syncing also stops as soon as a
   *   new element arrives.
   */
  begin(peer: string, nowMs: number, triesMax: number): void {
    if (!this.#active.has(peer))
      this.#active.set(peer, {
        triesMax,
        isAnswered: false,
        tries: 0,
        unanswered: 0,
        startedMs: nowMs,
        dueMs: nowMs,
      });
  }

  /** Cancels the repairs that have no attempt limit. */
  cancelUnbounded(): void {
    for (const [peer, { triesMax }] of this.#active)
      if (triesMax === Infinity) this.#active.delete(peer);
  }

  /**
   * Starts the repair attempts that are due. Returns the peers that never responded and will no
   * longer be retried.
   */
  sweep(nowMs: number): string[] {
    const givenUp: string[] = [];
    for (const [peer, repair] of this.#active) {
      if (repair.dueMs > nowMs) continue;
      if (repair.tries >= repair.triesMax) {
        this.#active.delete(peer);
        if (!repair.isAnswered) givenUp.push(peer);
        continue;
      }
      repair.dueMs = nowMs + this.#retryMs(repair.unanswered);
      repair.startedMs = nowMs;
      repair.tries += 1;
      repair.unanswered += 1;
      // If the peer has responded before, the link is probably dropping messages. In that case,
      // exchange the elements directly on every other attempt. That takes only two messages, so it
      // is more likely to succeed than a sync session.
      if (repair.isAnswered && repair.tries % 2 === 0)
        this.#transfer(peer, this.#fullTransfer(), ASK_ALL);
      else this.#transfer(peer, this.#sessions.begin(peer, nowMs), ASK);
    }
    return givenUp;
  }

  /** Handles and responds to a message from `peer`. Returns the newly received elements. */
  receive(
    peer: string,
    { state, bytes, ask, all }: RepairMessage,
    nowMs: number,
  ): readonly unknown[] {
    const countBefore = this.#elements.list.length;
    const replies = bytes.flatMap((each) => {
      const result = this.#sessions.receive(peer, Buffer.from(each, "base64"), nowMs);
      return result.kind === "accepted" ? result.replies : [];
    });
    const learned = this.#elements.list.slice(countBefore);
    const isEqual = state === this.#elements.digest;
    const repair = this.#active.get(peer);
    if (repair !== undefined) this.#onResponse(repair, nowMs);
    if (isEqual) {
      this.#syncedDigests.set(peer, state);
      this.#active.delete(peer);
    } else if (learned.length > 0 && repair?.triesMax !== Infinity) {
      // Under continuous writes the digests never match, so stop once the missing elements have
      // arrived.
      this.#active.delete(peer);
    }
    if (all === true && !isEqual) replies.push(...this.#fullTransfer());
    // If this message brought the nodes into sync, reply with the local digest so that the peer
    // knows it can stop.
    if (replies.length > 0 || ask === true || (isEqual && learned.length > 0))
      this.#transfer(peer, replies);
    return learned;
  }

  /** Resets the backoff: the peer is reachable, so further losses are likely transient. */
  #onResponse(repair: ActiveRepair, nowMs: number): void {
    repair.isAnswered = true;
    // Measure the round trip only on the first attempt. After a retry, it is unclear which attempt
    // a response belongs to.
    if (repair.unanswered === 1) {
      this.#roundTripsMs.push(nowMs - repair.startedMs);
      if (this.#roundTripsMs.length > ROUND_TRIPS_MAX) this.#roundTripsMs.shift();
    }
    repair.unanswered = 0;
    repair.dueMs = nowMs + this.#retryMs(0);
  }

  #retryMs(unanswered: number): number {
    const known = this.#roundTripsMs.length > 0;
    const baseMs = known ? RETRY_MS_MIN + 1.5 * Math.max(...this.#roundTripsMs) : INITIAL_RETRY_MS;
    return Math.min(RETRY_MS_MAX, baseMs * BACKOFF_FACTOR ** unanswered);
  }

  /**
   * Encodes as many elements as fit in one message. The newest come first because the peer is most
   * likely to be missing them.
   */
  #fullTransfer(): Uint8Array[] {
    const { reconcilable } = this.#elements;
    const end = reconcilable.index.slotsEnd;
    const latest = Array.from({ length: end }, (_, n) => end - 1 - n);
    return entryMessages(reconcilable, STRATEGY_CODES.auto, latest, FULL_TRANSFER_LIMITS);
  }

  #transfer(
    peer: string,
    messages: readonly Uint8Array[],
    flags: Pick<RepairMessage, "ask" | "all"> = {},
  ): void {
    const bytes = messages.map((each) => Buffer.from(each).toString("base64"));
    this.#send(peer, { state: this.#elements.digest, bytes, ...flags });
  }
}

const ASK = { ask: true } as const;
const ASK_ALL = { ask: true, all: true } as const;
