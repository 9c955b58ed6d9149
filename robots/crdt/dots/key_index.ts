/**
 * Index of a dot store's entries by key.
 *
 * @module
 */
import { compareStamps } from "../hybrid_logical_clock.ts";
import type { Entry } from "./delta.ts";

const NO_ENTRIES: readonly Entry[] = [];

/** Maps each key to its siblings: the concurrent writes that no later write has replaced. */
export class KeyIndex {
  /** Called before a key's siblings change. Must not modify the store. */
  beforeChange: (key: string, siblings: readonly Entry[]) => void = () => {};
  /** Most keys have a single entry, which is stored without an array to save memory. */
  readonly #siblings = new Map<string, Entry | Entry[]>();

  /** Number of keys. */
  get size(): number {
    return this.#siblings.size;
  }

  /** Iterates over the keys in no particular order. */
  keys(): Iterable<string> {
    return this.#siblings.keys();
  }

  /** Returns the siblings of `key`, newest first. The order is the same on every replica. */
  get(key: string): readonly Entry[] {
    const found = this.#siblings.get(key);
    if (found === undefined) return NO_ENTRIES;
    return Array.isArray(found) ? found : [found];
  }

  add(entry: Entry): void {
    const before = this.get(entry.key);
    this.beforeChange(entry.key, before);
    this.#siblings.set(
      entry.key,
      before.length === 0 ? entry : [entry, ...before].sort(newestFirst),
    );
  }

  remove(entry: Entry): void {
    const before = this.get(entry.key);
    this.beforeChange(entry.key, before);
    const rest = before.filter((sibling) => sibling !== entry);
    if (rest.length === 0) this.#siblings.delete(entry.key);
    else this.#siblings.set(entry.key, rest.length === 1 ? rest[0]! : rest);
  }
}

function newestFirst(a: Entry, b: Entry): number {
  // Two generations of a node can issue the same timestamp if its clock was set back.
  return compareStamps(b, a) || (a.writer < b.writer ? 1 : -1);
}
