/**
 * Tombstone garbage collection for KvMap. See ALGORITHM.md for the method and its safety argument.
 *
 * The collector stores only version vectors and a few counters. The tombstones stay in the map.
 *
 * @module
 */
import { type SeenBy, StableCuts } from "./stable_cut.ts";
import type { VectorClock } from "./vector_clock.ts";
import { exceedsVersions, mergeVersions, type VersionVector, versionOf } from "./version_vector.ts";

/** Garbage collection metadata for a deleted key. */
export interface Tombstone {
  readonly key: string;
  /** Vector clock of the deletion. */
  readonly clock: VectorClock;
  /** Merged clock of all locally known writes to the key, including concurrent writes. */
  readonly known: VectorClock;
}

/** A replica's garbage collection progress. */
export interface CollectionProgress {
  /**
   * Causally stable versions. A tombstone can be removed once this vector covers its vector clock.
   */
  readonly cut: VersionVector;
  /**
   * Versions that all live replicas have seen. This vector is always greater than or equal to
   * {@linkcode cut}.
   */
  readonly collected: VersionVector;
}

/**
 * Number of garbage collection passes to keep a tombstone after a peer resends the deleted
 * value. This gives the peer time to learn of the deletion. If the peer resends the value after
 * this period, the value is deleted again.
 */
export const GRACE_PERIOD_PASSES = 8;

/**
 * Decides when tombstones can be removed, and detects deleted values that arrive afterward.
 *
 * @example
 * ```ts
 * import { TombstoneCollector } from "./tombstone_collector.ts";
 * const collector = new TombstoneCollector();
 * // a has written x (1) and deleted it (2); b has seen only the first write.
 * const x = { key: "x", clock: new Map([["a", 2]]), known: new Map([["a", 2]]) };
 * const seen = (version: number) => new Map([["a", version]]);
 * console.log(collector.collect([x], new Map([["a", seen(2)], ["b", seen(1)]]))); // []
 * console.log(collector.collect([x], new Map([["a", seen(2)], ["b", seen(2)]]))); // [ 'x' ]
 * console.log(collector.isDeleted("a", 1), collector.isDeleted("a", 3)); // true false
 * ```
 */
export class TombstoneCollector implements CollectionProgress {
  readonly #cuts = new StableCuts();
  #cut: VersionVector = new Map();
  #collected: VersionVector = new Map();
  /**
   * Remaining grace period of each tombstone, counted in garbage collection passes. A grace period
   * starts when a deleted value reappears.
   */
  readonly #gracePeriods = new Map<string, number>();

  get cut(): VersionVector {
    return this.#cut;
  }

  get collected(): VersionVector {
    return this.#collected;
  }

  /**
   * Runs one garbage collection pass, after checking whether more versions have become causally
   * stable.
   *
   * @param seenBy Version vector of each live replica, including this one.
   * @returns The keys of the tombstones to remove.
   */
  collect(tombstones: readonly Tombstone[], seenBy: SeenBy): string[] {
    const stable = this.#cuts.next(seenBy);
    if (stable !== undefined) this.#advance(stable.cut, stable.covered);
    return tombstones
      .filter(({ key, known }) => isWithin(known, this.#cut) && !this.#consumeGracePeriod(key))
      .map(({ key }) => key);
  }

  /**
   * Adopts a peer's collection progress. This replica must have seen all writes in
   * `remote.collected`.
   *
   * @param missing Local tombstones that the peer may have removed.
   * @returns The keys of the tombstones to remove.
   */
  merge(remote: CollectionProgress, missing: readonly Tombstone[]): string[] {
    const before = this.#cut;
    this.#advance(remote.cut, remote.collected);
    // Skip tombstones that were already causally stable here, because `collect` removes them after
    // their grace period. The exception is a key with a concurrent write that is not stable.
    // `collect` would keep that key's tombstone forever, so remove it now.
    return missing
      .filter(({ clock }) => isWithin(clock, remote.cut))
      .filter(({ clock, known }) => !isWithin(clock, before) || !isWithin(known, this.#cut))
      .map(({ key }) => key);
  }

  /**
   * Returns whether an incoming write is known to have been deleted, even though its tombstone has
   * been garbage-collected. Call this only for a write that would otherwise be applied.
   *
   * @param version The write's sequence number on `node`.
   */
  isDeleted(node: string, version: number): boolean {
    return version <= versionOf(this.#collected, node);
  }

  /** Returns whether a tombstone with this clock is already collectible and need not be stored. */
  isObsolete(clock: VectorClock): boolean {
    return isWithin(clock, this.#cut);
  }

  /** Starts a grace period for a key's tombstone. Call this when the deleted value reappears. */
  retain(key: string): void {
    this.#gracePeriods.set(key, GRACE_PERIOD_PASSES);
  }

  /** Cancels the grace period for `key`. Call this when the key no longer has a tombstone. */
  release(key: string): void {
    this.#gracePeriods.delete(key);
  }

  #advance(cut: VersionVector, collected: VersionVector): void {
    this.#cut = mergeVersions(this.#cut, cut);
    this.#collected = mergeVersions(this.#collected, collected);
  }

  /**
   * Counts down the grace period of the tombstone at `key` and returns whether the tombstone must
   * still be kept.
   */
  #consumeGracePeriod(key: string): boolean {
    const left = this.#gracePeriods.get(key) ?? 0;
    if (left > 1) this.#gracePeriods.set(key, left - 1);
    else this.#gracePeriods.delete(key);
    return left > 0;
  }
}

/** Returns the keys of the tombstones whose vector clock is covered by the version vector `cut`. */
export function keysWithin(tombstones: readonly Tombstone[], cut: VersionVector): string[] {
  return tombstones.filter(({ clock }) => isWithin(clock, cut)).map(({ key }) => key);
}

function isWithin(clock: VectorClock, cut: VersionVector): boolean {
  return !exceedsVersions(clock, cut);
}
