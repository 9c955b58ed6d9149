/**
 * Protocol that replicates per-node logs (lanes) between a node and one peer. Batches,
 * acknowledgments, watermarks and sync requests share one message, which is sent at most once per
 * period and only when something has changed. Unanswered messages are retransmitted with backoff.
 *
 * @module
 */
import type { LaneBatch, LaneLog } from "./lane_log.ts";
import { RoundTrip } from "./round_trip.ts";

/**
 * Maximum number of entries per message. At 100 bytes per entry, a full message is about 100 kB.
 */
export const BATCH_ENTRIES_MAX = 1000;

/**
 * How long to wait for a response before treating a peer as unresponsive. Long enough for a round
 * trip with 100 ms of one-way latency.
 */
export const SILENCE_MS = 300;

/**
 * Maximum retransmission timeout, which limits how long it takes to notice that a peer has
 * recovered.
 */
export const RETRY_MS_MAX = 1000;

export interface LaneMessage {
  /** Entries from the sender's own log. */
  readonly batch: LaneBatch;
  /** Number of the receiver's log entries that the sender already has. */
  readonly held: number;
  /** Whether the receiver should retransmit its entries, starting at index `held`. */
  readonly again: boolean;
  /** Whether the sender expects a response. */
  readonly wants: boolean;
  /**
   * Sequence number of the sender's latest sync request, which asks for all of the receiver's
   * current entries.
   */
  readonly asked: number;
  /**
   * Sequence number of the latest sync request that the sender has fully answered. Acts as a
   * cumulative acknowledgment.
   */
  readonly answers: number;
  /** Time at which the message was sent, on the sender's clock. */
  readonly atMs: number;
  /**
   * Timestamp echo for measuring round-trip time: the last `atMs` received, plus the time since it
   * arrived.
   */
  readonly echoMs: number | null;
}

export interface LaneLinkOptions {
  readonly lanes: LaneLog;
  readonly local: number;
  readonly remote: number;
  readonly periodMs: number;
}

export class LaneLink {
  readonly #lanes: LaneLog;
  readonly #local: number;
  readonly #remote: number;
  readonly #periodMs: number;
  /** Number of local entries sent to the peer. */
  #sentCount = 0;
  #ackedCount = 0;
  #sentWatermark = 0;
  /** Whether the peer is waiting for a response. */
  #mustRespond = false;
  #isUrgent = false;
  /** Whether the peer must resend its last batch because earlier entries were missing. */
  #needsResend = false;
  #syncRequested = 0;
  #syncCompleted = 0;
  #peerSyncRequested = 0;
  #sentMs = -Infinity;
  #dirtySinceMs: number | undefined;
  /** Time at which this node started waiting for a response from the peer. */
  #waitingSinceMs: number | undefined;
  /** Number of retransmissions since the last message from the peer. */
  #attempts = 0;
  readonly #roundTrip = new RoundTrip();
  #lastReceived: { readonly remoteMs: number; readonly atMs: number } | undefined;

  constructor({ lanes, local, remote, periodMs }: LaneLinkOptions) {
    this.#lanes = lanes;
    this.#local = local;
    this.#remote = remote;
    this.#periodMs = periodMs;
  }

  /** Number of local entries that the peer has acknowledged. */
  get held(): number {
    return this.#ackedCount;
  }

  /** Sequence number of the latest completed sync request. */
  get syncCompleted(): number {
    return this.#syncCompleted;
  }

  /** Requests all of the peer's current entries and returns the request number. */
  requestSync(): number {
    this.#isUrgent = true;
    return ++this.#syncRequested;
  }

  /** Returns whether the peer's response is long overdue. */
  isUnresponsive(nowMs: number): boolean {
    return (
      this.#waitingSinceMs !== undefined &&
      nowMs - this.#waitingSinceMs >= SILENCE_MS + 2 * this.#periodMs
    );
  }

  /** Returns when the next message is due, or Infinity if the link is idle. */
  dueMs(nowMs: number): number {
    const retryMs = this.#isAwaitingPeer() ? this.#sentMs + this.#timeoutMs() : Infinity;
    if (this.isUnresponsive(nowMs)) return retryMs;
    if (this.#isUrgent) return nowMs;
    if (!this.#hasUpdates()) return retryMs;
    this.#dirtySinceMs ??= nowMs;
    // Delay updates by half a period, so that two busy nodes alternate and each message
    // acknowledges the previous one.
    return Math.max(this.#dirtySinceMs + this.#periodMs / 2, this.#sentMs + this.#periodMs);
  }

  compose(nowMs: number): LaneMessage {
    const isRetry = this.#waitingSinceMs !== undefined && nowMs >= this.#sentMs + this.#timeoutMs();
    if (isRetry) {
      this.#sentCount = this.#ackedCount;
      this.#attempts += 1;
    }
    const batch = this.#lanes.batch(this.#local, this.#sentCount, BATCH_ENTRIES_MAX);
    const message: LaneMessage = {
      batch,
      held: this.#lanes.lengthOf(this.#remote),
      again: this.#needsResend,
      wants: isRetry,
      asked: this.#syncRequested,
      answers: batch.isWhole ? this.#peerSyncRequested : 0,
      atMs: nowMs,
      echoMs:
        this.#lastReceived === undefined
          ? null
          : this.#lastReceived.remoteMs + nowMs - this.#lastReceived.atMs,
    };
    this.#sentCount += batch.entries.length;
    this.#sentWatermark = Math.max(this.#sentWatermark, batch.promise);
    this.#mustRespond = false;
    this.#needsResend = false;
    this.#isUrgent &&= !batch.isWhole;
    this.#dirtySinceMs = undefined;
    this.#sentMs = nowMs;
    if (this.#isAwaitingPeer()) this.#waitingSinceMs ??= nowMs;
    return message;
  }

  receive(message: LaneMessage, nowMs: number): void {
    const { batch, held, again, wants, asked, answers, atMs, echoMs } = message;
    if (echoMs !== null) this.#roundTrip.addSample(nowMs - echoMs);
    this.#lastReceived = { remoteMs: atMs, atMs: nowMs };
    this.#ackedCount = Math.min(Math.max(this.#ackedCount, held), this.#lanes.length);
    this.#sentCount = again ? this.#ackedCount : Math.max(this.#sentCount, this.#ackedCount);
    if (asked > this.#peerSyncRequested) {
      this.#peerSyncRequested = asked;
      this.#isUrgent = true;
    }
    const isMerged = this.#lanes.merge(this.#remote, batch);
    if (isMerged) this.#syncCompleted = Math.max(this.#syncCompleted, answers);
    else this.#needsResend = true;
    this.#mustRespond ||= !isMerged || wants || batch.entries.length > 0;
    this.#waitingSinceMs = this.#isAwaitingPeer() ? nowMs : undefined;
    this.#attempts = 0;
  }

  /**
   * Resets the link after either side has restarted.
   *
   * @param held Number of entries from this node's log that the peer already has.
   */
  restart(held: number): void {
    this.#ackedCount = held;
    this.#sentCount = held;
    this.#sentWatermark = 0;
    this.#peerSyncRequested = 0;
    this.#waitingSinceMs = undefined;
    this.#attempts = 0;
    this.#lastReceived = undefined;
  }

  /** Returns the retransmission timeout, allowing for the peer's batching delay. */
  #timeoutMs(): number {
    const ms = 2 * this.#periodMs + this.#roundTrip.timeoutMs * 2 ** this.#attempts;
    return Math.min(ms, 2 * this.#periodMs + RETRY_MS_MAX);
  }

  #hasUpdates(): boolean {
    const { length, top } = this.#lanes;
    // Send the watermark only if it has advanced. It never advances while this node is recovering.
    const promise = Math.min(top, this.#lanes.promiseOf(this.#local));
    return this.#mustRespond || this.#sentCount < length || this.#sentWatermark < promise;
  }

  /**
   * Returns whether this node is waiting for an acknowledgment, a watermark update or a sync
   * response from the peer.
   */
  #isAwaitingPeer(): boolean {
    const { length, top } = this.#lanes;
    return (
      this.#ackedCount < length ||
      this.#lanes.promiseOf(this.#remote) < top ||
      this.#syncCompleted < this.#syncRequested
    );
  }
}
