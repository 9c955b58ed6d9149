/**
 * Index of a dot store's entries by key.
 *
 * @module
 */
import { compareStamps } from "../../lib/hybrid_logical_clock.ts";
import type { Entry } from "./delta.ts";
import { KeyHasher } from "./key_hasher.ts";
import { KeyTable } from "./key_table.ts";

const NO_ENTRIES: readonly Entry[] = [];

/** Most keys have a single entry, which is stored without an array to save memory. */
type Stored = Entry | { readonly key: string; readonly siblings: readonly Entry[] };

/** Maps each key to its siblings: the concurrent writes that no later write has replaced. */
export class KeyIndex {
  /** Called after a key's siblings have changed. Must not modify the store. */
  onChange: (key: string, before: readonly Entry[], after: readonly Entry[]) => void = () => {};
  /** Other tables of the same keys share this hasher, so that a write hashes its key only once. */
  readonly hasher: KeyHasher;
  readonly #table: KeyTable<Stored>;

  /** @param hashSecret See {@linkcode KeyHasher}. It affects no result and no order. */
  constructor(hashSecret?: Uint8Array) {
    this.hasher = new KeyHasher(hashSecret);
    this.#table = new KeyTable(this.hasher);
  }

  /** Number of keys. */
  get size(): number {
    return this.#table.items.length;
  }

  /** Returns the keys in no particular order. */
  keys(): string[] {
    return this.#table.items.map(({ key }) => key);
  }

  /** Iterates over the keys that have a sibling that satisfies `predicate`. */
  *keysWhere(predicate: (entry: Entry) => boolean): Iterable<string> {
    for (const stored of this.#table.items)
      if (toSiblings(stored).some(predicate)) yield stored.key;
  }

  /** Returns the siblings of `key`, newest first. The order is the same on every replica. */
  get(key: string): readonly Entry[] {
    return toSiblings(this.#table.get(key));
  }

  /** Calls `shouldRemove` once per sibling of `key`, removes those it selects, and adds `added`. */
  update(key: string, shouldRemove: (sibling: Entry) => boolean, added?: Entry): void {
    const stored = this.#table.get(key);
    // The first copy of the key stays in the sorted keys, so do not keep a second one in memory.
    if (stored !== undefined && added !== undefined) added.key = stored.key;
    const before = toSiblings(stored);
    const after = added ? [added] : [];
    for (const sibling of before) if (!shouldRemove(sibling)) after.push(sibling);
    if (added === undefined && after.length === before.length) return;
    if (after.length === 0) this.#table.delete(key);
    else if (after.length === 1) this.#table.set(after[0]!);
    else this.#table.set({ key: after[0]!.key, siblings: after.sort(newestFirst) });
    this.onChange(stored?.key ?? key, before, after);
  }
}

function toSiblings(stored: Stored | undefined): readonly Entry[] {
  if (stored === undefined) return NO_ENTRIES;
  return "siblings" in stored ? stored.siblings : [stored];
}

function newestFirst(a: Entry, b: Entry): number {
  // Two generations of a node can issue the same timestamp if its clock was set back.
  return compareStamps(b, a) || (a.writer < b.writer ? 1 : -1);
}
