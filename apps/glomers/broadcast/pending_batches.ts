/**
 * Queues elements for the hub and tracks sent batches until they are acknowledged. Overdue batches
 * are retransmitted with backoff, and repeated timeouts trigger a hub failover.
 *
 * @module
 */

/**
 * Maximum number of elements per message. It keeps messages well below the protocol's line length
 * limit.
 */
export const BATCH_ELEMENTS_MAX = 5000;

/**
 * Number of send attempts before failing over to another hub. Four attempts detect a dead hub
 * quickly and rarely cause a needless failover, even at 33% message loss.
 */
const TRIES_MAX = 4;

/** Margin added to every timeout to allow for processing time. */
const TIMEOUT_MS_MIN = 100;

/**
 * Retransmission timeout used until the first round trip has been measured. It is about twice the
 * round-trip time in most tests.
 */
const INITIAL_TIMEOUT_MS = 500;

/** Factor by which the timeout grows with each retransmission. */
const BACKOFF_FACTOR = 1.5;
/** Upper bound on the timeout, so that a hub that has recovered is noticed quickly. */
const TIMEOUT_MS_MAX = 2000;

/** Number of RTT samples to keep. The timeout is based on the largest sample. */
const ROUND_TRIPS_MAX = 8;

/** Elements sent to the hub together. */
export interface Batch {
  readonly id: number;
  readonly news: readonly unknown[];
}

interface Sent extends Batch {
  readonly scheduledMs: number;
  readonly firstMs: number;
  tries: number;
  dueMs: number;
}

/** Action to take for unacknowledged batches. */
export type Overdue =
  | { readonly kind: "nothing" }
  /** Resend these batches in one message that requests an immediate acknowledgment. */
  | { readonly kind: "retransmit"; readonly batches: readonly Batch[] }
  /** Stop retrying, because the hub has not acknowledged a batch after `TRIES_MAX` attempts. */
  | { readonly kind: "given-up" };

/** A batch that the hub has received. */
export interface Acknowledged {
  /** Time at which the batch was scheduled to be sent. */
  readonly scheduledMs: number;
  /** Time at which the batch was first sent. */
  readonly sentMs: number;
  /** Whether the batch was retransmitted, which makes its round-trip time ambiguous. */
  readonly wasRetransmitted: boolean;
}

export class PendingBatches {
  #pending: unknown[] = [];
  readonly #sent = new Map<number, Sent>();
  #nextId: number;
  #roundTripsMs: number[] = [];

  /**
   * @param firstId ID of the first batch. It must change on every restart so that stale
   *   acknowledgments are ignored.
   */
  constructor(firstId: number) {
    this.#nextId = firstId;
  }

  get isWaiting(): boolean {
    return this.#pending.length > 0;
  }

  get isSettled(): boolean {
    return this.#pending.length === 0 && this.#sent.size === 0;
  }

  /** Whether a retransmitted batch is still unacknowledged. */
  get isHubSuspect(): boolean {
    return [...this.#sent.values()].some(({ tries }) => tries > 1);
  }

  add(news: readonly unknown[]): void {
    this.#pending.push(...news);
  }

  /**
   * Creates the next batch, which the caller must send immediately.
   *
   * @param scatterMs How long the hub may hold the batch before acknowledging it.
   * @param scheduledMs Scheduled send time.
   */
  take(nowMs: number, scatterMs: number, scheduledMs = nowMs): Batch {
    const elements = this.#pending.splice(0, BATCH_ELEMENTS_MAX);
    const batch = { id: this.#nextId++, news: elements, scheduledMs, firstMs: nowMs, tries: 1 };
    this.#sent.set(batch.id, { ...batch, dueMs: nowMs + scatterMs + this.#timeoutMs(1) });
    return batch;
  }

  acknowledge(id: number): Acknowledged | undefined {
    const batch = this.#sent.get(id);
    if (batch === undefined) return undefined;
    this.#sent.delete(id);
    return {
      scheduledMs: batch.scheduledMs,
      sentMs: batch.firstMs,
      wasRetransmitted: batch.tries > 1,
    };
  }

  /**
   * Records a round-trip time. It must not include the time that the batch spent waiting at the
   * hub.
   */
  addRoundTrip(roundTripMs: number): void {
    this.#roundTripsMs.push(roundTripMs);
    if (this.#roundTripsMs.length > ROUND_TRIPS_MAX) this.#roundTripsMs.shift();
  }

  /** Returns the action to take for batches whose acknowledgment is overdue. */
  overdue(nowMs: number): Overdue {
    const late = [...this.#sent.values()].filter(({ dueMs }) => dueMs <= nowMs);
    if (late.length === 0) return { kind: "nothing" };
    if (late.some(({ tries }) => tries >= TRIES_MAX)) return { kind: "given-up" };
    const batches: Batch[] = [];
    let count = 0;
    for (const batch of late) {
      count += batch.news.length;
      if (batches.length > 0 && count > BATCH_ELEMENTS_MAX) break;
      batch.tries += 1;
      batch.dueMs = nowMs + this.#timeoutMs(batch.tries);
      batches.push(batch);
    }
    return { kind: "retransmit", batches };
  }

  /** Removes and returns all unsent and unacknowledged elements. */
  takeAll(): unknown[] {
    const all = [...[...this.#sent.values()].flatMap(({ news }) => news), ...this.#pending];
    this.#sent.clear();
    this.#pending = [];
    return all;
  }

  #timeoutMs(tries: number): number {
    const known = this.#roundTripsMs.length > 0;
    const baseMs = known ? 1.5 * Math.max(...this.#roundTripsMs) : INITIAL_TIMEOUT_MS;
    return Math.min(TIMEOUT_MS_MAX, (TIMEOUT_MS_MIN + baseMs) * BACKOFF_FACTOR ** (tries - 1));
  }
}
