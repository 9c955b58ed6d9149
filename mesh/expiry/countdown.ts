/**
 * The countdown to the eviction of an entry with a TTL, and a queue that orders countdowns by time.
 *
 * @module
 */
import type { Entry, Expiry } from "../dots/delta.ts";
import { isLarge } from "../dots/entry_size.ts";
import { Ranking } from "../../lib/ranking.ts";

/**
 * Why an entry is still stored:
 *
 * - `retained`: its retention time has not run out.
 * - `pending`: it has run out, and the entry waits for a roll call.
 * - `held`, `heldRenewed`: a node that was absent from the roll call may have renewed the entry.
 *   The second stage is for entries that have been renewed before, and so probably will be again.
 */
export type Stage = "retained" | "pending" | "held" | "heldRenewed";

/**
 * An expiry whose retention time decreases with the monotonic clock. Peers and snapshots receive
 * only the time that is left, as with the TTL of a cached DNS record.
 *
 * Queues are sorted by its times, so a new deadline or stage needs a new countdown.
 */
export class Countdown implements Expiry {
  readonly entry: Entry;
  /** A unique number that orders countdowns with equal times. */
  readonly id: number;
  readonly deadlineMs: number;
  /**
   * Monotonic time at which the retention ends, or at which the entry arrived if that is later. A
   * roll call that began before the arrival says nothing about the entry.
   */
  readonly evictAtMs: number;
  /** Time for which other processes had already held the entry when it arrived. */
  readonly overdueMs: number;
  readonly stage: Stage;
  /** Whether the store's watchers have been told that the entry has expired. */
  isHidden = false;
  readonly #monotonicMs: () => number;

  constructor(
    fields: Pick<Countdown, "entry" | "id" | "deadlineMs" | "evictAtMs" | "overdueMs">,
    stage: Stage,
    monotonicMs: () => number,
  ) {
    this.entry = fields.entry;
    this.id = fields.id;
    this.deadlineMs = fields.deadlineMs;
    this.evictAtMs = fields.evictAtMs;
    this.overdueMs = fields.overdueMs;
    this.stage = stage;
    this.#monotonicMs = monotonicMs;
  }

  /** Mesh time from which reads omit the entry. After its retention, it has expired on any clock. */
  get hideAtMs(): number {
    return this.stage === "retained" ? this.deadlineMs : Number.MIN_SAFE_INTEGER;
  }

  get retentionMs(): number {
    return this.evictAtMs - this.overdueMs - this.#monotonicMs();
  }
}

/** A priority queue that, unlike a heap, can remove any item and count the items that are due. */
export class CountdownQueue {
  readonly #timeOf: (countdown: Countdown) => number;
  readonly #ranking: Ranking<Countdown>;

  constructor(timeOf: (countdown: Countdown) => number) {
    this.#timeOf = timeOf;
    this.#ranking = new Ranking((a, b) => a.id - b.id, timeOf);
  }

  get size(): number {
    return this.#ranking.size;
  }

  /** The earliest time in the queue, or infinity if it is empty. */
  get nextMs(): number {
    const [first] = this.#ranking.from(0);
    return first === undefined ? Infinity : this.#timeOf(first);
  }

  add(countdown: Countdown): void {
    this.#ranking.add(countdown);
  }

  /** Removes a countdown, which must be present. */
  delete(countdown: Countdown): void {
    this.#ranking.delete(countdown);
    if (isLarge(countdown.entry)) this.#ranking.flush();
  }

  /** Returns the number of entries whose time is at most `nowMs`. */
  countDue(nowMs: number): number {
    return this.#ranking.countUpTo(nowMs);
  }

  /** Returns the first entries whose time is at most `nowMs`. */
  due(nowMs: number, limit: number): Entry[] {
    return this.#slice(0, Math.min(limit, this.countDue(nowMs)));
  }

  /** Returns the first entries whose time is after `nowMs`. */
  notDue(nowMs: number, limit: number): Entry[] {
    return this.#slice(this.countDue(nowMs), limit);
  }

  /** Yields the entries, starting with the earliest or the latest. */
  *entries(order: "earliest" | "latest"): Generator<Entry, void> {
    for (let index = 0; index < this.size; index++)
      yield* this.#slice(order === "earliest" ? index : this.size - 1 - index, 1);
  }

  #slice(rank: number, count: number): Entry[] {
    if (rank === this.size) return [];
    return Array.from(this.#ranking.from(rank).take(count), ({ entry }) => entry);
  }
}
