/**
 * Extends the lifetime of map values without writing them again.
 *
 * A *renewal* is an ordinary entry of the dot store. Its key names the dot of a value, its *target*,
 * and its expiry is the target's new one. A replica gives a target the maximum of all deadlines and
 * retention times that it has seen for it. A renewal carries no value and removes only other
 * renewals, so it cannot undo a delete or an update. It is stored as long as its target is.
 *
 * A renewal whose target is gone is an *orphan*. Either the target was deleted concurrently, or this
 * replica evicted it before the renewal arrived. An eviction cannot be undone, so the replicas that
 * still have the target must drop it too. The orphan is therefore replaced by a *revocation*, which
 * tells them so. A revocation is evicted within seconds. A replica that misses it drops the target
 * once a sync has removed all of the target's renewals. If it has renewed the target in the
 * meantime, that renewal becomes an orphan on its peers, and they write a new revocation.
 *
 * @module
 */
import type { Entry, Expiry } from "../dots/delta.ts";
import type { DotStore } from "../dots/dot_store.ts";
import { KIND, SEPARATOR } from "../base/values.ts";

/** The key of a renewal is this prefix, followed by the target's sequence number and writer. */
const PREFIX = `r${SEPARATOR}`;

const RENEWAL = "";
const REVOCATION = "revoked";

/** Number of calls to {@linkcode Renewals.cleanUp} for which a revocation stays available to peers. */
const REVOCATION_ROUNDS = 3;

export interface RenewalEffects {
  /** Writes a durable entry that replaces the other entries of its key. */
  write(key: string, value: string, expiry?: Expiry): void;
  /** Gives a stored value a later expiry. */
  extend(target: Entry, expiry: Expiry): void;
}

/** Returns whether a stored key belongs to a renewal instead of a collection. */
export function isRenewalKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** Returns whether an entry is a value of a last-write-wins map and has a TTL. */
export function isRenewable({ key, expiry }: Entry): boolean {
  return expiry !== undefined && key.startsWith(KIND.last);
}

export class Renewals {
  readonly #store: DotStore;
  readonly #effects: RenewalEffects;
  /** Keys that have changed since the last call to {@linkcode apply}. */
  readonly #changed = new Set<string>();
  /** Keys of the targets that may have been revoked. */
  readonly #revoked = new Set<string>();
  /** The number of cleanup rounds that each key without a target has been through. */
  readonly #orphans = new Map<string, number>();
  #keyCount = 0;
  #entryCount = 0;

  constructor(store: DotStore, effects: RenewalEffects) {
    this.#store = store;
    this.#effects = effects;
  }

  /** Number of stored keys that belong to renewals. */
  get keyCount(): number {
    return this.#keyCount;
  }

  /** Number of stored renewals and revocations. */
  get entryCount(): number {
    return this.#entryCount;
  }

  /** Whether {@linkcode cleanUp} has work to do. */
  get hasOrphans(): boolean {
    return this.#orphans.size > 0;
  }

  /** Records a change to the siblings of a renewal's key. */
  onChange(key: string, before: readonly Entry[]): void {
    const { length } = this.#store.index.get(key);
    this.#entryCount += length - before.length;
    this.#keyCount += Math.sign(length) - Math.sign(before.length);
    this.#changed.add(key);
  }

  /** Renews a value until at least `expiry`. Returns false if it already lasts that long. */
  renew(target: Entry, expiry: Expiry): boolean {
    if (!isRenewable(target) || !this.#extend(target, expiry)) return false;
    this.#effects.write(keyOf(target), RENEWAL, new TargetExpiry(target));
    return true;
  }

  /** Returns the stored renewals of an entry. */
  of(target: Entry): readonly Entry[] {
    return this.#keyCount > 0 && isRenewable(target) ? this.#store.index.get(keyOf(target)) : [];
  }

  /**
   * Records that the siblings of a collection's key have changed. Call it before {@linkcode apply}.
   *
   * @param isLocal Whether this node has made the change. The renewals of the removed values are
   *   then deleted in the same commit.
   */
  onTargetsChange(before: readonly Entry[], after: readonly Entry[], isLocal: boolean): void {
    for (const entry of before) {
      const key = after.includes(entry) ? undefined : this.of(entry)[0]?.key;
      if (key === undefined) continue;
      if (isLocal) this.#store.delete(key);
      else this.#changed.add(key);
    }
    // In a large merge, a value can arrive in a later step than its renewal.
    if (this.hasOrphans)
      for (const entry of after) for (const { key } of this.of(entry)) this.#changed.add(key);
  }

  /** Extends the targets of the renewals that have arrived. It may be called during a merge. */
  apply(): void {
    if (this.#changed.size === 0) return;
    for (const key of this.#changed) {
      const entries = this.#store.index.get(key);
      const target = this.#targetOf(key);
      if (target === undefined && entries.length > 0) {
        this.#orphans.set(key, 0);
        continue;
      }
      this.#orphans.delete(key);
      if (target === undefined) continue;
      if (isRevoked(entries)) this.#revoked.add(key);
      for (const entry of entries) {
        if (entry.value === REVOCATION || entry.expiry instanceof TargetExpiry) continue;
        if (entry.expiry !== undefined) this.#extend(target, entry.expiry);
        entry.expiry = new TargetExpiry(target);
      }
    }
    this.#changed.clear();
  }

  /**
   * Returns the values that a peer has evicted, and that the caller must now evict too. No merge
   * may be in progress, because a delete removes a value and its renewals in any order.
   */
  takeRevoked(): Entry[] {
    if (this.#revoked.size === 0) return [];
    const keys = [...this.#revoked].filter((key) => isRevoked(this.#store.index.get(key)));
    this.#revoked.clear();
    return keys.flatMap((key) => this.#targetOf(key) ?? []);
  }

  /**
   * Replaces new orphans with revocations, and returns the entries that the caller must evict. No
   * merge may be in progress, because it could still bring the target.
   */
  cleanUp(): Entry[] {
    const evictable: Entry[] = [];
    for (const [key, rounds] of this.#orphans) {
      const entries = this.#store.index.get(key);
      const dot = dotOf(key);
      // Only a faulty peer writes a malformed key, or renews a dot that it has not seen.
      const isForged = dot === undefined || dot.seq > this.#store.context.get(dot.writer);
      if (isForged || rounds >= REVOCATION_ROUNDS) evictable.push(...entries);
      else if (!isRevoked(entries)) this.#effects.write(key, REVOCATION);
      this.#orphans.set(key, rounds + 1);
    }
    return evictable;
  }

  #extend(target: Entry, { deadlineMs, retentionMs }: Expiry): boolean {
    const { deadlineMs: oldDeadlineMs, retentionMs: oldRetentionMs } = target.expiry!;
    // Retention times count too, because a wrong clock may have set a deadline that is too late.
    // Deadlines are rounded to milliseconds, so a smaller difference is not worth a write.
    if (deadlineMs <= oldDeadlineMs && retentionMs < oldRetentionMs + 1) return false;
    this.#effects.extend(target, {
      deadlineMs: Math.max(deadlineMs, oldDeadlineMs),
      retentionMs: Math.max(retentionMs, oldRetentionMs),
    });
    return true;
  }

  #targetOf(key: string): Entry | undefined {
    const dot = dotOf(key);
    const entry = dot && this.#store.entryAt(dot.writer, dot.seq);
    return entry && isRenewable(entry) ? entry : undefined;
  }
}

/** The expiry of a stored renewal. It follows that of the target, so it needs no countdown. */
class TargetExpiry implements Expiry {
  readonly #target: Entry;

  constructor(target: Entry) {
    this.#target = target;
  }

  get deadlineMs(): number {
    return this.#target.expiry!.deadlineMs;
  }

  get retentionMs(): number {
    return this.#target.expiry!.retentionMs;
  }
}

/** Returns whether the entries of a key that has had a renewal show that its target was dropped. */
function isRevoked(entries: readonly Entry[]): boolean {
  return entries.length === 0 || entries.some(({ value }) => value === REVOCATION);
}

function keyOf({ writer, seq }: Pick<Entry, "writer" | "seq">): string {
  return `${PREFIX}${seq}${SEPARATOR}${writer}`;
}

function dotOf(key: string): Pick<Entry, "writer" | "seq"> | undefined {
  const end = key.indexOf(SEPARATOR, PREFIX.length);
  const dot = { seq: Number(key.slice(PREFIX.length, end)), writer: key.slice(end + 1) };
  return dot.seq >= 1 && keyOf(dot) === key ? dot : undefined;
}
