/**
 * Index of a replica's expiring entries. An entry expires in two independent steps:
 *
 * 1. It is *hidden* while mesh time is past its deadline. This affects only local reads and events,
 *    and is undone if the clock is set back.
 * 2. It is *evicted* when its retention time has run out on monotonic clocks. Peers take an evicted
 *    entry for a deleted one, so no wall clock may bring this step forward.
 *
 * Between the two steps, a node that may be missing renewals *holds* the entry: it stays hidden and
 * stored until the node has caught up.
 *
 * @module
 */
import type { Entry, Expiry } from "../dots/delta.ts";
import { Countdown, CountdownQueue } from "./countdown.ts";
import { GRACE_MS } from "./ttl.ts";

/** Evictions happen at multiples of this interval, because each batch costs a disk write. */
const EVICTION_INTERVAL_MS = 100;

/** Longest time for which an expired value is kept for a renewal that may still arrive. */
export const HOLD_MS_MAX = 86_400_000;

/** Interval at which the sweeper finds out whether held entries can be evicted. */
const HOLD_POLL_MS = 1000;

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
  readonly #visible = new CountdownQueue(hideTimeOf);
  readonly #hidden = new CountdownQueue(hideTimeOf);
  readonly #retained = new CountdownQueue(({ evictAtMs }) => evictAtMs);
  readonly #held = new CountdownQueue(({ heldSinceMs }) => heldSinceMs!);
  /**
   * For each collection prefix, a queue with one countdown per key that will expire. A key can have
   * several concurrent writes (siblings) and exists until all of them have expired, so the queue
   * holds the sibling with the latest deadline. Keys that have a sibling without a TTL are left
   * out. This lets {@linkcode countExpiredKeys} count without scanning the collection.
   */
  readonly #lastSiblings = new Map<string, CountdownQueue>();
  #addedCount = 0;
  /**
   * Only entries that were indexed before the first held one can be held too. A node that stays cut
   * off therefore holds no more than it stored at that time.
   */
  #holdableCount = 0;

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
    return this.#retained.size + this.#held.size;
  }

  /** Time until the next deadline or eviction, or infinity if the index is empty. */
  get nextDelayMs(): number {
    const intervals = Math.ceil(this.#retained.nextMs / EVICTION_INTERVAL_MS);
    const evictionDelayMs = intervals * EVICTION_INTERVAL_MS - this.#monotonicMs();
    const holdDelayMs = this.#held.size > 0 ? HOLD_POLL_MS : Infinity;
    return Math.min(this.#visible.nextMs - this.#meshMs(), evictionDelayMs, holdDelayMs);
  }

  /** Omits the siblings that are past their deadline now, whether or not they are hidden yet. */
  unexpired(siblings: readonly Entry[]): readonly Entry[] {
    if (this.size === 0 || !siblings.some(hasExpiry)) return siblings;
    const nowMs = this.#meshMs();
    return siblings.filter((entry) => hideTimeOfEntry(entry) > nowMs);
  }

  /** Returns the time until an entry expires. It is not positive if the entry has expired. */
  remainingMs(entry: Entry): number {
    // If a wrong clock has set the deadline, the retention time ends first.
    const retentionMs = Math.max(1, Math.ceil(entry.expiry?.retentionMs ?? Infinity));
    return Math.min(hideTimeOfEntry(entry) - this.#meshMs(), retentionMs);
  }

  /** Returns whether an entry has expired here, or has outlived its TTL so that a peer may evict it. */
  isOverdue(entry: Entry): boolean {
    return this.remainingMs(entry) <= 0 || (entry.expiry?.retentionMs ?? Infinity) <= GRACE_MS;
  }

  /** Returns the number of a collection's keys that have no {@linkcode unexpired} sibling. */
  countExpiredKeys(prefix: string): number {
    return this.#lastSiblings.get(prefix)?.countDue(this.#meshMs()) ?? 0;
  }

  /** Returns whether a collection has a stored key that will expire or has expired. */
  hasExpiringKeys(prefix: string): boolean {
    return this.#lastSiblings.has(prefix);
  }

  /** Returns keys that need an update because mesh time has crossed a deadline in either direction. */
  outdatedKeys(limit: number): string[] {
    const nowMs = this.#meshMs();
    const entries = [...this.#visible.due(nowMs, limit), ...this.#hidden.notDue(nowMs, limit)];
    return entries.map(({ key }) => key);
  }

  /** Returns entries whose retention time has run out, except those that are still to be held. */
  evictable(limit: number, isHolding: boolean): Entry[] {
    if (this.#held.size === 0) this.#holdableCount = this.#addedCount;
    const released = this.#held.due(isHolding ? this.#meshMs() - HOLD_MS_MAX : Infinity, limit);
    const intervals = Math.floor(this.#monotonicMs() / EVICTION_INTERVAL_MS);
    return released.concat(this.#retained.due(intervals * EVICTION_INTERVAL_MS, limit));
  }

  /**
   * Holds an {@linkcode evictable} entry if possible, and returns whether it did.
   *
   * @param siblings The siblings of the entry's key in the last call to {@linkcode update}.
   */
  hold(prefix: string, siblings: readonly Entry[], entry: Entry): boolean {
    const countdown = countdownOf(entry)!;
    if (countdown.heldSinceMs !== undefined || countdown.id >= this.#holdableCount) return false;
    const heldSinceMs = Math.min(countdown.deadlineMs, this.#meshMs());
    this.#replace(prefix, siblings, countdown, countdown, heldSinceMs);
    return true;
  }

  /**
   * Gives an entry a later expiry, and returns whether it is hidden and so needs an update.
   *
   * @param siblings The siblings of the entry's key in the last call to {@linkcode update}.
   */
  extend(prefix: string, siblings: readonly Entry[], entry: Entry, expiry: Expiry): boolean {
    const countdown = siblings.includes(entry) ? countdownOf(entry) : undefined;
    if (countdown === undefined) entry.expiry = expiry;
    else this.#replace(prefix, siblings, countdown, expiry);
    return countdown?.isHidden ?? false;
  }

  /** Records the stored siblings of one key, and hides exactly those that are past their deadline. */
  update(prefix: string, before: readonly Entry[], after: readonly Entry[]): void {
    const nowMs = this.#meshMs();
    for (const entry of before) {
      const countdown = countdownOf(entry);
      if (countdown === undefined) continue;
      if (after.includes(entry)) this.#setHidden(countdown, countdown.hideAtMs <= nowMs);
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
    this.#insert(countdown);
  }

  /** Replaces a countdown, because the times by which the queues are ordered must not change. */
  #replace(
    prefix: string,
    siblings: readonly Entry[],
    old: Countdown,
    expiry: Expiry,
    heldSinceMs?: number,
  ): void {
    const last = lastToExpire(siblings);
    const countdown = new Countdown(old.entry, expiry, old.id, this.#monotonicMs, heldSinceMs);
    countdown.isHidden = old.isHidden;
    old.entry.expiry = countdown;
    this.#remove(old);
    this.#insert(countdown);
    this.#replaceLastSibling(prefix, last, lastToExpire(siblings));
  }

  #insert(countdown: Countdown): void {
    this.#queueOf(countdown).add(countdown);
    this.#evictionQueueOf(countdown).add(countdown);
  }

  #remove(countdown: Countdown): void {
    this.#queueOf(countdown).delete(countdown);
    this.#evictionQueueOf(countdown).delete(countdown);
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

  #evictionQueueOf({ heldSinceMs }: Countdown): CountdownQueue {
    return heldSinceMs === undefined ? this.#retained : this.#held;
  }

  #replaceLastSibling(prefix: string, before?: Countdown, after?: Countdown): void {
    if (before === after) return;
    const queue = this.#lastSiblings.get(prefix) ?? new CountdownQueue(hideTimeOf);
    if (before !== undefined) queue.delete(before);
    if (after !== undefined) queue.add(after);
    if (queue.size > 0) this.#lastSiblings.set(prefix, queue);
    else this.#lastSiblings.delete(prefix);
  }
}

function countdownOf({ expiry }: Entry): Countdown | undefined {
  return expiry instanceof Countdown ? expiry : undefined;
}

function hideTimeOf({ hideAtMs }: Countdown): number {
  return hideAtMs;
}

function hideTimeOfEntry(entry: Entry): number {
  return countdownOf(entry)?.hideAtMs ?? entry.expiry?.deadlineMs ?? Infinity;
}

/** Returns the countdown with the latest deadline, or `undefined` if a sibling never expires. */
function lastToExpire(siblings: readonly Entry[]): Countdown | undefined {
  let last: Countdown | undefined;
  for (const entry of siblings) {
    const countdown = countdownOf(entry);
    if (countdown === undefined) return undefined;
    if (last === undefined || countdown.hideAtMs > last.hideAtMs) last = countdown;
  }
  return last;
}
