/**
 * Index of a replica's expiring entries. An entry expires in two independent steps:
 *
 * 1. It is *hidden* while mesh time is past its deadline. This affects only local reads and events,
 *    and is undone if the clock is set back.
 * 2. It is *evicted* when its retention time has run out on monotonic clocks. Peers take an evicted
 *    entry for a deleted one, so no wall clock may bring this step forward.
 *
 * A value that can be renewed is evicted only after a roll call; see roll_call.ts. Until then it is
 * *held*: hidden, but still stored.
 *
 * @module
 */
import type { Entry, Expiry } from "../dots/delta.ts";
import { entrySizeBytes } from "../dots/entry_size.ts";
import { Countdown, CountdownQueue, type Stage } from "./countdown.ts";
import { isRenewable } from "./renewals.ts";
import { HOLD_MS_MAX, type RollCallResult } from "./roll_call.ts";
import { GRACE_MS } from "./ttl.ts";

/** Evictions happen at multiples of this interval, because each batch costs a disk write. */
const EVICTION_INTERVAL_MS = 100;

/** Interval at which the sweeper checks whether a roll call could release held entries. */
const HOLD_POLL_MS = 1000;

/**
 * The limit on the size of held values is this much, or twice the largest size that the node's
 * retained values have had. That leaves room for all of its values, and for those of an earlier fault.
 */
const HELD_BYTES_MAX_FLOOR = 64 * 1024 * 1024;

/** The entries that a sweep has to evict or to move to a later stage. */
export interface DueEntries {
  readonly evictable: Entry[];
  readonly pending: Entry[];
  readonly held: Entry[];
}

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
  readonly #stages: Readonly<Record<Stage, CountdownQueue>> = {
    retained: new CountdownQueue(evictionTimeOf),
    pending: new CountdownQueue(evictionTimeOf),
    held: new CountdownQueue(retentionEndOf),
    heldRenewed: new CountdownQueue(retentionEndOf),
  };
  /** The countdowns of both held stages, in the order in which they are compared with a horizon. */
  readonly #heldByTimestamp = new CountdownQueue(({ entry }) => entry.wallMs);
  /**
   * For each collection prefix, a queue with one countdown per key that will expire. A key can have
   * several concurrent writes (siblings) and exists until all of them have expired, so the queue
   * holds the sibling with the latest deadline. Keys that have a sibling without a TTL are left
   * out. This lets {@linkcode countExpiredKeys} count without scanning the collection.
   */
  readonly #lastSiblings = new Map<string, CountdownQueue>();
  #addedCount = 0;
  #newestTimestampMs = 0;
  /**
   * The number of entries that had been indexed when the view of the roll calls last changed. Only
   * those are held for an absent node, so a node that stays cut off holds no more than it had then.
   */
  #holdable = { view: 0, count: 0 };
  /** Size of the renewable values that are retained, its peak, and the size of those that are held. */
  #retainedBytes = 0;
  #retainedBytesPeak = 0;
  #heldBytes = 0;

  constructor(meshMs: () => number, monotonicMs: () => number) {
    this.#meshMs = meshMs;
    this.#monotonicMs = monotonicMs;
  }

  /** Number of entries that have ever been indexed. */
  get addedCount(): number {
    return this.#addedCount;
  }

  /** The latest timestamp of any renewable value that has ever been indexed. */
  get newestTimestampMs(): number {
    return this.#newestTimestampMs;
  }

  /** Number of entries that have not been evicted yet. */
  get size(): number {
    return this.#visible.size + this.#hidden.size;
  }

  /** Number of values that are stored beyond their retention time. */
  get heldCount(): number {
    return this.size - this.#stages.retained.size;
  }

  /** Estimated memory use of those values. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get heldBytesMax(): number {
    return Math.max(HELD_BYTES_MAX_FLOOR, 2 * this.#retainedBytesPeak);
  }

  get hasRenewableValues(): boolean {
    return this.#retainedBytes + this.#heldBytes > 0;
  }

  /** Time until the next deadline or eviction, or infinity if the index is empty. */
  get nextDelayMs(): number {
    const intervals = Math.ceil(this.#stages.retained.nextMs / EVICTION_INTERVAL_MS);
    const evictionDelayMs = intervals * EVICTION_INTERVAL_MS - this.#monotonicMs();
    const holdDelayMs = this.heldCount > 0 ? HOLD_POLL_MS : Infinity;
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

  /** Returns the key that expired first of those that {@linkcode countExpiredKeys} counts. */
  firstExpiredKey(prefix: string): string | undefined {
    return this.#lastSiblings.get(prefix)?.due(this.#meshMs(), 1)[0]?.key;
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

  /**
   * Returns whether another roll call could release any value.
   *
   * @param expectedHorizonMs Returns the latest horizon of the nodes that are absent now.
   */
  needsRollCall({ startedAtMs }: RollCallResult, expectedHorizonMs: () => number): boolean {
    const { pending, held, heldRenewed } = this.#stages;
    if (pending.countDue(startedAtMs) < pending.size) return true;
    const heldSinceMs = Math.min(held.nextMs, heldRenewed.nextMs);
    if (heldSinceMs === Infinity) return false;
    if (heldSinceMs + HOLD_MS_MAX <= this.#monotonicMs()) return true;
    return this.#heldByTimestamp.countDue(expectedHorizonMs()) < this.#heldByTimestamp.size;
  }

  /** Decides about up to `limit` entries of each stage whose retention time has run out. */
  due(limit: number, { startedAtMs, horizonMs, view }: RollCallResult): DueEntries {
    if (view !== this.#holdable.view) this.#holdable = { view, count: this.#addedCount };
    const { retained, pending, held, heldRenewed } = this.#stages;
    const released = [held, heldRenewed].flatMap((queue) =>
      queue.due(startedAtMs - HOLD_MS_MAX, limit),
    );
    const evictable = [
      ...new Set([...released, ...this.#heldByTimestamp.notDue(horizonMs, limit)]),
    ];
    const due: DueEntries = { evictable, pending: [], held: [] };
    const intervals = Math.floor(this.#monotonicMs() / EVICTION_INTERVAL_MS);
    for (const entry of retained.due(intervals * EVICTION_INTERVAL_MS, limit))
      (isRenewable(entry) ? due.pending : evictable).push(entry);
    for (const entry of pending.due(startedAtMs, limit)) {
      const isHeld = entry.wallMs <= horizonMs && countdownOf(entry)!.id < this.#holdable.count;
      (isHeld ? due.held : evictable).push(entry);
    }
    return due;
  }

  /**
   * Returns up to `limit` held values that must be evicted to meet {@linkcode heldBytesMax}, starting
   * with those that are least likely to have been renewed.
   */
  excess(limit: number): Entry[] {
    const { pending, held, heldRenewed } = this.#stages;
    const excess: Entry[] = [];
    let excessBytes = this.#heldBytes - this.heldBytesMax;
    // Earlier values were held for nodes that are probably gone for good. Pending values pile up
    // while this node cannot merge, and the later ones were then written here in the meantime.
    const queues = [
      held.entries("earliest"),
      heldRenewed.entries("earliest"),
      pending.entries("latest"),
    ];
    for (const entry of queues.values().flatMap((entries) => entries)) {
      if (excessBytes <= 0 || excess.length >= limit) break;
      excess.push(entry);
      excessBytes -= renewableBytesOf(entry);
    }
    return excess;
  }

  /**
   * Moves an entry that is {@linkcode due} to a later stage.
   *
   * @param siblings The siblings of the entry's key in the last call to {@linkcode update}.
   */
  hold(prefix: string, siblings: readonly Entry[], entry: Entry, stage: Stage): void {
    const countdown = countdownOf(entry)!;
    this.#replace(prefix, siblings, countdown, new Countdown(countdown, stage, this.#monotonicMs));
  }

  /**
   * Gives an entry a later expiry, and returns whether it is hidden and so needs an update.
   *
   * @param siblings The siblings of the entry's key in the last call to {@linkcode update}.
   */
  extend(prefix: string, siblings: readonly Entry[], entry: Entry, expiry: Expiry): boolean {
    const countdown = siblings.includes(entry) ? countdownOf(entry) : undefined;
    if (countdown === undefined) entry.expiry = expiry;
    else
      this.#replace(
        prefix,
        siblings,
        countdown,
        this.#createCountdown(entry, expiry, countdown.id),
      );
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
    const countdown = this.#createCountdown(entry, entry.expiry, this.#addedCount++);
    countdown.isHidden = countdown.hideAtMs <= nowMs;
    entry.expiry = countdown;
    this.#insert(countdown);
    if (entry.wallMs > this.#newestTimestampMs && isRenewable(entry))
      this.#newestTimestampMs = entry.wallMs;
  }

  #createCountdown(entry: Entry, { deadlineMs, retentionMs }: Expiry, id: number): Countdown {
    const evictAtMs = this.#monotonicMs() + Math.max(0, retentionMs);
    const overdueMs = retentionMs < 0 ? Math.floor(-retentionMs) : 0;
    // A value that a peer or an earlier process was already holding must not raise the peak.
    // Otherwise each restart would raise the limit on held values.
    const stage = retentionMs <= 0 && isRenewable(entry) ? "pending" : "retained";
    return new Countdown({ entry, id, deadlineMs, evictAtMs, overdueMs }, stage, this.#monotonicMs);
  }

  /** Replaces a countdown, because the times by which the queues are ordered must not change. */
  #replace(prefix: string, siblings: readonly Entry[], old: Countdown, countdown: Countdown): void {
    const last = lastToExpire(siblings);
    countdown.isHidden = old.isHidden;
    old.entry.expiry = countdown;
    this.#remove(old);
    this.#insert(countdown);
    this.#replaceLastSibling(prefix, last, lastToExpire(siblings));
  }

  #insert(countdown: Countdown): void {
    this.#queueOf(countdown).add(countdown);
    this.#stages[countdown.stage].add(countdown);
    if (isInHeldStage(countdown)) this.#heldByTimestamp.add(countdown);
    this.#addBytes(countdown, renewableBytesOf(countdown.entry));
  }

  #remove(countdown: Countdown): void {
    this.#queueOf(countdown).delete(countdown);
    this.#stages[countdown.stage].delete(countdown);
    if (isInHeldStage(countdown)) this.#heldByTimestamp.delete(countdown);
    this.#addBytes(countdown, -renewableBytesOf(countdown.entry));
  }

  #addBytes({ stage }: Countdown, sizeBytes: number): void {
    if (stage === "retained") this.#retainedBytes += sizeBytes;
    else this.#heldBytes += sizeBytes;
    this.#retainedBytesPeak = Math.max(this.#retainedBytesPeak, this.#retainedBytes);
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

function evictionTimeOf({ evictAtMs }: Countdown): number {
  return evictAtMs;
}

function retentionEndOf({ evictAtMs, overdueMs }: Countdown): number {
  return evictAtMs - overdueMs;
}

function isInHeldStage({ stage }: Countdown): boolean {
  return stage === "held" || stage === "heldRenewed";
}

/** Returns the estimated memory use of a renewable value, or 0 for any other entry. */
function renewableBytesOf(entry: Entry): number {
  return isRenewable(entry) ? entrySizeBytes(entry) : 0;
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
