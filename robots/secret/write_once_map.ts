/**
 * Grow-only map from indexes to immutable byte values. The join of two compatible maps is their
 * union, so merging is idempotent and commutative. Maps that disagree on a value have no join:
 * {@linkcode WriteOnceMap.put} returns `conflict` and changes nothing.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { Bitset } from "./bitset.ts";
import { equalBytes } from "../../lib/bytes.ts";

/** A value and its index. Do not modify it after passing it to a map. */
export interface IndexedValue {
  readonly index: number;
  readonly value: Uint8Array;
}

export type PutOutcome = "added" | "same" | "conflict";

/**
 * A fixed-size map in which each index can be written once.
 *
 * Maps that are likely to hold equal values can share a value pool, which reduces memory to about
 * one bit per entry without affecting behavior.
 */
export class WriteOnceMap {
  readonly #known: Bitset;
  /** Value pool shared between maps. Holds the first value stored at each index. */
  readonly #common: (IndexedValue | undefined)[];
  /** Values that differ from those in the shared pool, by index. They are private to this map. */
  #own: Map<number, IndexedValue> | undefined;

  /**
   * Creates an empty map.
   *
   * @param size Number of indexes.
   * @param common Value pool shared by maps of the same size, initially an empty array. Defaults to
   *   a private pool.
   */
  constructor(size: number, common: (IndexedValue | undefined)[] = []) {
    this.#known = new Bitset(size);
    this.#common = common;
    // Preallocate the array. Writing past its end would make it sparse and slow down reads.
    if (common.length < size) common.length = size;
  }

  /** The indexes that have a value. This is a live view; call `snapshot()` for a stable copy. */
  get known(): Bitset {
    return this.#known;
  }

  /** Returns the entry at `index`, or `undefined` if there is none. */
  get(index: number): IndexedValue | undefined {
    if (!this.#known.has(index)) return undefined;
    return this.#own?.get(index) ?? this.#common[index];
  }

  /** Returns whether `entry` can be stored without a conflict. */
  agrees(entry: IndexedValue): boolean {
    const present = this.get(entry.index);
    return present === undefined || present === entry || equalBytes(present.value, entry.value);
  }

  /**
   * Stores `entry` if its index is empty. The value is copied only if it is a view into a larger
   * buffer.
   *
   * @returns `added` if the index was empty, `same` if it holds an equal value, or `conflict` if it
   *   holds a different value.
   * @throws InvalidValueError if the index is out of range.
   */
  put(entry: IndexedValue): PutOutcome {
    if (!this.#known.add(entry.index)) return this.agrees(entry) ? "same" : "conflict";
    const common = this.#common[entry.index];
    if (common === undefined) this.#common[entry.index] = copyIfView(entry);
    else if (common !== entry && !equalBytes(common.value, entry.value)) {
      (this.#own ??= new Map()).set(entry.index, copyIfView(entry));
    }
    return "added";
  }

  /**
   * Writes a bitmap of the occupied indexes into the array `words`, starting at offset `at`. The
   * values themselves are not saved.
   *
   * @throws InvalidValueError if the map holds a value that is not in the shared entry pool,
   *   because that value could not be restored.
   */
  suspend(words: Int32Array, at: number): void {
    if (this.#own !== undefined)
      throw new InvalidValueError(
        "cannot save the map as a bitmap: values that are not in the shared entry pool would be lost",
      );
    this.#known.suspend(words, at);
  }

  /**
   * Restores state saved by {@linkcode suspend}. The saved map must share this map's value pool.
   * `at` is the offset into the `words` array.
   */
  resume(words: Int32Array, at: number): void {
    this.#own = undefined;
    this.#known.resume(words, at);
  }

  /** Yields the entries in index order. */
  *entries(): Generator<IndexedValue> {
    for (const index of this.#known.values()) yield this.get(index)!;
  }
}

/**
 * Copies the entry's value if it is a view into a larger buffer, so that it does not keep an entire
 * message in memory.
 */
function copyIfView(entry: IndexedValue): IndexedValue {
  const { index, value } = entry;
  if (value.length === value.buffer.byteLength) return entry;
  // Avoid `value.slice()`, which returns a view for a Buffer.
  return { index, value: new Uint8Array(value) };
}
