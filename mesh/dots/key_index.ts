/**
 * Index of a dot store's entries by key.
 *
 * @module
 */
import { compareStamps } from "../../lib/hybrid_logical_clock.ts";
import { ChurnMap } from "./churn_map.ts";
import type { Entry } from "./delta.ts";

const NO_ENTRIES: readonly Entry[] = [];

/**
 * A `Map` rehashes all its keys at once when it grows or shrinks. Splitting the index into this many
 * maps keeps those pauses short.
 */
const SHARD_COUNT = 32;

/** Most keys have a single entry, which is stored without an array to save memory. */
type Shard = ChurnMap<string, Entry | Entry[]>;

/** Maps each key to its siblings: the concurrent writes that no later write has replaced. */
export class KeyIndex {
  /** Called with a key's previous siblings after they have changed. Must not modify the store. */
  onChange: (key: string, before: readonly Entry[]) => void = () => {};
  readonly #shards: (Shard | undefined)[] = [];

  /** Number of keys. */
  get size(): number {
    return this.#shards.reduce((sum, shard) => sum + (shard?.size ?? 0), 0);
  }

  /** Iterates over the keys in no particular order. */
  *keys(): Iterable<string> {
    for (const shard of this.#shards) for (const [key] of shard ?? []) yield key;
  }

  /** Iterates over the keys that have a sibling that satisfies `predicate`. */
  *keysWhere(predicate: (entry: Entry) => boolean): Iterable<string> {
    for (const shard of this.#shards)
      for (const [key, stored] of shard ?? []) if (toSiblings(stored).some(predicate)) yield key;
  }

  /** Returns the siblings of `key`, newest first. The order is the same on every replica. */
  get(key: string): readonly Entry[] {
    return toSiblings(this.#shards[shardOf(key)]?.get(key));
  }

  /** Calls `shouldRemove` once per sibling of `key`, removes those it selects, and adds `added`. */
  update(key: string, shouldRemove: (sibling: Entry) => boolean, added?: Entry): void {
    const shard: Shard = (this.#shards[shardOf(key)] ??= new ChurnMap());
    const before = toSiblings(shard.get(key));
    const after = added ? [added] : [];
    for (const sibling of before) if (!shouldRemove(sibling)) after.push(sibling);
    if (added === undefined && after.length === before.length) return;
    if (after.length === 0) shard.delete(key);
    else shard.set(key, after.length === 1 ? after[0]! : after.sort(newestFirst));
    this.onChange(key, before);
  }
}

function toSiblings(stored: Entry | Entry[] | undefined): readonly Entry[] {
  if (stored === undefined) return NO_ENTRIES;
  return Array.isArray(stored) ? stored : [stored];
}

function shardOf(key: string): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  // The square root gives the shards different sizes, so that they do not all rehash at the same
  // time.
  return Math.floor(Math.sqrt(hash & (SHARD_COUNT * SHARD_COUNT - 1)));
}

function newestFirst(a: Entry, b: Entry): number {
  // Two generations of a node can issue the same timestamp if its clock was set back.
  return compareStamps(b, a) || (a.writer < b.writer ? 1 : -1);
}
