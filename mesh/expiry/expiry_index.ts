/**
 * Index of a replica's expiring entries. An entry expires in two independent steps:
 *
 * 1. It is *hidden* while mesh time is past its deadline. This affects only local reads and events,
 *    and is undone if the clock is set back.
 * 2. It is *evicted* when its retention time has run out on monotonic clocks. Peers take an evicted
 *    entry for a deleted one, so no wall clock may influence this step.
 *
 * @module
 */
import type { Entry } from "../dots/delta.ts";
import { Countdown, CountdownQueue } from "./countdown.ts";

/** Evictions happen at multiples of this interval, because each batch costs a disk write. */
const EVICTION_INTERVAL_MS = 100;

/** Returns whether an entry was written with a TTL. */
export function hasExpiry({ expiry }: Entry): boolean {
  return expiry !== undefined;
}

/**
 * Returns the siblings that are not hidden. A sibling is hidden if it was past its deadline when
 * {@linkcode ExpiryIndex.update} was last called for its key.
 */
export function withoutHidden(siblings: readonly Entry[]): readonly Entry[] {
  return siblings.filter((entry) => !countdownOf(entry)?.isHidden);
}

export class ExpiryIndex {
  readonly #meshMs: () => number;
  readonly #monotonicMs: () => number;
  readonly #visible = new CountdownQueue(deadlineOf);
  readonly #hidden = new CountdownQueue(deadlineOf);
  readonly #retained = new CountdownQueue(({ evictAtMs }) => evictAtMs);
  /**
   * For each collection prefix, a queue with one countdown per key that will expire. A key can have
   * several concurrent writes (siblings) and exists until all of them have expired, so the queue
   * holds the sibling with the latest deadline. Keys that have a sibling without a TTL are left
   * out. This lets {@linkcode countExpiredKeys} count without scanning the collection.
   */
  readonly #lastSiblings = new Map<string, CountdownQueue>();
  #addedCount = 0;

  constructor(meshMs: () => number, monotonicMs: () => number) {
    this.#meshMs = meshMs;
    this.#monotonicMs = monotonicMs;
  }

  /** Number of entries that have ever been indexed. */
  get addedCount(): number {
    return this.#addedCount;
  }

  /** Number of entries that have not been evicted yet. */
  get size(): number {
    return this.#retained.size;
  }

  /** Time until the next deadline or eviction, or infinity if the index is empty. */
  get nextDelayMs(): number {
    const intervals = Math.ceil(this.#retained.nextMs / EVICTION_INTERVAL_MS);
    const evictionDelayMs = intervals * EVICTION_INTERVAL_MS - this.#monotonicMs();
    return Math.min(this.#visible.nextMs - this.#meshMs(), evictionDelayMs);
  }

  /** Omits the siblings that are past their deadline now, whether or not they are hidden yet. */
  unexpired(siblings: readonly Entry[]): readonly Entry[] {
    if (this.#retained.size === 0 || !siblings.some(hasExpiry)) return siblings;
    const nowMs = this.#meshMs();
    return siblings.filter(({ expiry }) => expiry === undefined || expiry.deadlineMs > nowMs);
  }

  /** Returns the number of a collection's keys that have no {@linkcode unexpired} sibling. */
  countExpiredKeys(prefix: string): number {
    return this.#lastSiblings.get(prefix)?.countDue(this.#meshMs()) ?? 0;
  }

  /** Returns keys that need an update because mesh time has crossed a deadline in either direction. */
  outdatedKeys(limit: number): string[] {
    const nowMs = this.#meshMs();
    const entries = [...this.#visible.due(nowMs, limit), ...this.#hidden.notDue(nowMs, limit)];
    return entries.map(({ key }) => key);
  }

  /** Returns entries whose retention time has run out. */
  evictable(limit: number): Entry[] {
    const intervals = Math.floor(this.#monotonicMs() / EVICTION_INTERVAL_MS);
    return this.#retained.due(intervals * EVICTION_INTERVAL_MS, limit);
  }

  /** Records the stored siblings of one key, and hides exactly those that are past their deadline. */
  update(prefix: string, before: readonly Entry[], after: readonly Entry[]): void {
    const nowMs = this.#meshMs();
    for (const entry of before) {
      const countdown = countdownOf(entry);
      if (countdown === undefined) continue;
      if (after.includes(entry)) this.#setHidden(countdown, countdown.deadlineMs <= nowMs);
      else this.#remove(countdown);
    }
    for (const entry of after) if (!before.includes(entry)) this.#add(entry, nowMs);
    this.#replaceLastSibling(prefix, lastToExpire(before), lastToExpire(after));
  }

  #add(entry: Entry, nowMs: number): void {
    if (entry.expiry === undefined) return;
    const countdown = new Countdown(entry, entry.expiry, this.#addedCount++, this.#monotonicMs);
    countdown.isHidden = countdown.deadlineMs <= nowMs;
    entry.expiry = countdown;
    this.#queueOf(countdown).add(countdown);
    this.#retained.add(countdown);
  }

  #remove(countdown: Countdown): void {
    this.#queueOf(countdown).delete(countdown);
    this.#retained.delete(countdown);
  }

  #setHidden(countdown: Countdown, isHidden: boolean): void {
    if (countdown.isHidden === isHidden) return;
    this.#queueOf(countdown).delete(countdown);
    countdown.isHidden = isHidden;
    this.#queueOf(countdown).add(countdown);
  }

  #queueOf({ isHidden }: Countdown): CountdownQueue {
    return isHidden ? this.#hidden : this.#visible;
  }

  #replaceLastSibling(prefix: string, before?: Countdown, after?: Countdown): void {
    if (before === after) return;
    const queue = this.#lastSiblings.get(prefix) ?? new CountdownQueue(deadlineOf);
    if (before !== undefined) queue.delete(before);
    if (after !== undefined) queue.add(after);
    if (queue.size > 0) this.#lastSiblings.set(prefix, queue);
    else this.#lastSiblings.delete(prefix);
  }
}

function countdownOf({ expiry }: Entry): Countdown | undefined {
  return expiry instanceof Countdown ? expiry : undefined;
}

function deadlineOf({ deadlineMs }: Countdown): number {
  return deadlineMs;
}

/** Returns the countdown with the latest deadline, or `undefined` if a sibling never expires. */
function lastToExpire(siblings: readonly Entry[]): Countdown | undefined {
  let last: Countdown | undefined;
  for (const entry of siblings) {
    const countdown = countdownOf(entry);
    if (countdown === undefined) return undefined;
    if (last === undefined || countdown.deadlineMs > last.deadlineMs) last = countdown;
  }
  return last;
}
