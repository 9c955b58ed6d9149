/**
 * Indexes stored updates by origin and version, and tracks the contiguous prefix seen from each
 * origin. The index finds the updates that a peer lacks without a full scan. Memory use is
 * proportional to the state.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { VersionRun, Versioned, Versions } from "./entries.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

interface OriginIndex {
  readonly keys: Map<number, string>;
  last: number;
}

/** Version index for data types in which an update is never overwritten by a later one. */
export class VersionIndex implements Versions {
  readonly #stored = new Map<string, OriginIndex>();
  readonly #seen = new Map<string, number>();

  /** Records that the entry at `key` holds write number `version` from the node `origin`. */
  add(origin: string, version: number, key: string): void {
    let stored = this.#stored.get(origin);
    if (stored === undefined) this.#stored.set(origin, (stored = { keys: new Map(), last: 0 }));
    stored.keys.set(version, key);
    stored.last = Math.max(stored.last, version);
    this.markSeen(origin, version);
  }

  /** Removes an update from the index once it is no longer stored at `key`. */
  remove(origin: string, version: number, key: string): void {
    const keys = this.#stored.get(origin)?.keys;
    if (keys?.get(version) === key) keys.delete(version);
  }

  /**
   * Marks `version` of `origin` as seen if all earlier versions have been seen. The update itself
   * does not have to be stored.
   */
  markSeen(origin: string, version: number): void {
    if (version === versionOf(this.#seen, origin) + 1) this.markSeenUpTo(origin, version);
  }

  /** Marks all versions of `origin` up to `version` as seen. */
  markSeenUpTo(origin: string, version: number): void {
    if (version <= versionOf(this.#seen, origin)) return;
    const { keys, last = 0 } = this.#stored.get(origin) ?? {};
    let to = version;
    while (to < last && keys!.has(to + 1)) to += 1;
    this.#seen.set(origin, to);
  }

  /** Returns the highest contiguous version seen from `origin`. */
  seenOf(origin: string): number {
    return versionOf(this.#seen, origin);
  }

  /** Returns the highest version of `origin` ever stored. */
  lastOf(origin: string): number {
    return this.#stored.get(origin)?.last ?? 0;
  }

  /** Returns the entry key for the given origin and version. */
  keyOf(origin: string, version: number): string | undefined {
    return this.#stored.get(origin)?.keys.get(version);
  }

  /** Yields the stored updates of `origin` newer than `version`, in ascending order. */
  *above(origin: string, version: number): Generator<[version: number, key: string]> {
    const stored = this.#stored.get(origin);
    if (stored === undefined) return;
    const { keys, last } = stored;
    let missing = 0;
    for (let next = version + 1; next <= last; next++) {
      const key = keys.get(next);
      if (key !== undefined) yield [next, key];
      else if (++missing > keys.size) {
        // Sort the remaining stored versions instead of iterating over every version number,
        // because a very large forged version would stall the loop.
        const far = [...keys].filter(([other]) => other > next);
        yield* far.sort(([x], [y]) => x - y);
        return;
      }
    }
  }

  seen(): VersionVector {
    return new Map(this.#seen);
  }

  beyond(): VersionRun[] {
    const runs: { origin: string; from: number; to: number }[] = [];
    for (const origin of this.#origins()) {
      let run: { origin: string; from: number; to: number } | undefined;
      for (const [version] of this.above(origin, this.seenOf(origin))) {
        if (run?.to === version - 1) run.to = version;
        else runs.push((run = { origin, from: version, to: version }));
      }
    }
    return runs;
  }

  *newer(remote: VersionVector): Generator<Versioned> {
    for (const origin of this.#origins()) {
      for (const [version, key] of this.above(origin, versionOf(remote, origin))) {
        yield { origin, version, key };
      }
    }
  }

  highestReferenced(origin: string): number {
    return this.lastOf(origin);
  }

  /**
   * No-op. This index never discards updates, so a version counts as seen only if it is stored
   * locally.
   */
  adopt(_remote: VersionVector): void {}

  #origins(): string[] {
    return [...this.#stored.keys()].sort();
  }
}

/**
 * Version index for CRDTs that discard overwritten updates, so that some versions may no longer
 * exist on any replica.
 */
export class SupersedingVersionIndex extends VersionIndex {
  readonly #localNode: string;
  /**
   * The highest version known to exist for each writer, even if that update was never stored
   * locally.
   */
  readonly #referenced = new Map<string, number>();

  /**
   * @param own The node name under which local writes are made.
   * @throws InvalidValueError if `own` is empty.
   */
  constructor(own: string) {
    super();
    if (own === "") throw new InvalidValueError("node name must not be empty");
    this.#localNode = own;
  }

  /**
   * Returns the version for the next local write.
   *
   * @throws InvalidValueError if it would exceed 2^53 - 1.
   */
  nextOwn(): number {
    const last = this.lastOf(this.#localNode);
    if (last < Number.MAX_SAFE_INTEGER) return last + 1;
    throw new InvalidValueError(
      `cannot write: node "${this.#localNode}" has reached the maximum version ${last}`,
    );
  }

  /**
   * Records that `version` is known to exist, because a merged entry refers to it.
   */
  markReferenced(origin: string, version: number): void {
    if (version > versionOf(this.#referenced, origin)) this.#referenced.set(origin, version);
  }

  override highestReferenced(origin: string): number {
    return Math.max(this.lastOf(origin), this.#referenced.get(origin) ?? 0);
  }

  /**
   * Marks the versions in a peer's version vector as seen, but only those that this replica knows
   * to exist. Otherwise, a forged vector could stop it from requesting future updates. Skipping the
   * rest is safe, since a correct peer keeps resending its vector.
   */
  override adopt(remote: VersionVector): void {
    for (const [origin, version] of remote) {
      // A peer cannot have seen writes that this node has not made yet.
      const limit =
        origin === this.#localNode ? this.lastOf(origin) : this.highestReferenced(origin);
      this.markSeenUpTo(origin, Math.min(version, limit));
    }
  }
}
