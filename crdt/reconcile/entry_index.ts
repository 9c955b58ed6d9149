/**
 * Incrementally maintained index of entry IDs, which lets strategies compare states without reading
 * entries. A million IDs use about 40 MB.
 *
 * Each entry occupies a slot, a small integer that is stable until the entry changes or is removed.
 *
 * @module
 */
import { type EntryId, entryId } from "../../lib/entry_id.ts";
import type { Entries, EntryWatcher } from "../types/entries.ts";

/**
 * Observer that is notified when a slot of the index is filled or emptied. The slot's entry ID can
 * be read during both callbacks.
 */
export interface SlotWatcher {
  filled(slot: number): void;
  emptied(slot: number): void;
}

const FREE = -1;
const CAPACITY_MIN = 16;

export class EntryIndex implements EntryWatcher {
  /** The upper 32 bits of the entry ID in each slot. */
  #high = new Uint32Array(CAPACITY_MIN);
  /** The lower 32 bits of the entry ID in each slot. */
  #low = new Uint32Array(CAPACITY_MIN);
  /** Encoded size of the entry in each slot. */
  #bytes = new Uint32Array(CAPACITY_MIN);
  readonly #keys: (string | undefined)[] = [];
  readonly #free: number[] = [];
  /** Hash table from entry ID to slot, using linear probing. It is kept at most half full. */
  #table = new Int32Array(2 * CAPACITY_MIN).fill(FREE);
  #count = 0;
  #digestHigh = 0;
  #digestLow = 0;
  #bytesTotal = 0;
  readonly #watchers: SlotWatcher[] = [];

  /** Indexes the entries of `state` and subscribes to its changes. */
  constructor(state: Entries) {
    for (const key of state.keys()) this.changed(key, undefined, state.entry(key));
    state.watch(this);
  }

  get count(): number {
    return this.#count;
  }

  /** Exclusive upper bound of the slots ever used. Some of these slots may now be empty. */
  get slotsEnd(): number {
    return this.#keys.length;
  }

  /** XOR of all IDs. Equal states have equal digests. */
  get digest(): EntryId {
    return { high: this.#digestHigh >>> 0, low: this.#digestLow >>> 0 };
  }

  /** Total encoded size of all entries. */
  get bytesTotal(): number {
    return this.#bytesTotal;
  }

  /**
   * The upper 32 bits of the entry ID in each slot. The array is read-only and is valid until the
   * index changes. Values for empty slots are unspecified.
   */
  get high(): Uint32Array {
    return this.#high;
  }

  /**
   * The lower 32 bits of the entry ID in each slot. The array is read-only and is valid until the
   * index changes.
   */
  get low(): Uint32Array {
    return this.#low;
  }

  /** Returns the key of the entry in `slot`, or `undefined` if the slot is empty. */
  keyAt(slot: number): string | undefined {
    return this.#keys[slot];
  }

  /** Returns the keys of entries that exceed the given size in bytes. Runs in O(slots). */
  keysAbove(bytes: number): string[] {
    return this.#keys.filter(
      (key, slot) => key !== undefined && this.#bytes[slot]! > bytes,
    ) as string[];
  }

  /** Returns the slot of the entry with this ID, or -1 if there is none. */
  find(high: number, low: number): number {
    const mask = this.#table.length - 1;
    for (let at = low & mask; ; at = (at + 1) & mask) {
      const slot = this.#table[at]!;
      if (slot === FREE) return -1;
      if (this.#low[slot] === low && this.#high[slot] === high) return slot;
    }
  }

  /**
   * Finds entries by the low 32 bits of their ID and returns their slots. Multiple matches are
   * rare.
   */
  findByLow(low: number): number[] {
    const mask = this.#table.length - 1;
    const found: number[] = [];
    for (let at = low & mask; this.#table[at] !== FREE; at = (at + 1) & mask) {
      const slot = this.#table[at]!;
      if (this.#low[slot] === low) found.push(slot);
    }
    return found;
  }

  /** Subscribes `watcher` to future changes. The watcher is not notified of existing entries. */
  subscribe(watcher: SlotWatcher): void {
    this.#watchers.push(watcher);
  }

  changed(key: string, before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    // Hash the old and new entries before notifying watchers. `before` and `after` are views of a
    // shared buffer, which is overwritten if a watcher reads an entry.
    const oldId = before && entryId(before);
    const newId = after && entryId(after);
    if (oldId !== undefined) this.#remove(key, oldId);
    if (newId !== undefined) this.#insert(key, newId, after!.length);
  }

  #insert(key: string, { high, low }: EntryId, bytes: number): void {
    // On an ID collision, only the first entry is indexed.
    if (this.find(high, low) >= 0) return;
    if ((this.#count + 1) * 2 > this.#table.length) this.#grow();
    const slot = this.#free.pop() ?? this.#keys.length;
    this.#high[slot] = high;
    this.#low[slot] = low;
    this.#bytes[slot] = bytes;
    this.#keys[slot] = key;
    this.#addToTable(slot);
    this.#account(slot, 1);
    for (const watcher of this.#watchers) watcher.filled(slot);
  }

  #remove(key: string, { high, low }: EntryId): void {
    const slot = this.find(high, low);
    if (slot < 0 || this.#keys[slot] !== key) return;
    for (const watcher of this.#watchers) watcher.emptied(slot);
    this.#account(slot, -1);
    this.#removeFromTable(slot);
    this.#keys[slot] = undefined;
    this.#free.push(slot);
  }

  #account(slot: number, sign: 1 | -1): void {
    this.#count += sign;
    this.#bytesTotal += sign * this.#bytes[slot]!;
    this.#digestHigh ^= this.#high[slot]!;
    this.#digestLow ^= this.#low[slot]!;
  }

  #addToTable(slot: number): void {
    const mask = this.#table.length - 1;
    let at = this.#low[slot]! & mask;
    while (this.#table[at] !== FREE) at = (at + 1) & mask;
    this.#table[at] = slot;
  }

  /**
   * Removes `slot` from the hash table using backward-shift deletion (Knuth, section 6.4, Algorithm
   * R).
   */
  #removeFromTable(slot: number): void {
    const mask = this.#table.length - 1;
    let hole = this.#low[slot]! & mask;
    while (this.#table[hole] !== slot) hole = (hole + 1) & mask;
    for (let at = (hole + 1) & mask; this.#table[at] !== FREE; at = (at + 1) & mask) {
      const home = this.#low[this.#table[at]!]! & mask;
      if (((at - home) & mask) < ((at - hole) & mask)) continue;
      this.#table[hole] = this.#table[at]!;
      hole = at;
    }
    this.#table[hole] = FREE;
  }

  #grow(): void {
    const capacity = this.#table.length;
    this.#high = growArray(this.#high, capacity);
    this.#low = growArray(this.#low, capacity);
    this.#bytes = growArray(this.#bytes, capacity);
    this.#table = new Int32Array(2 * capacity).fill(FREE);
    for (let slot = 0; slot < this.#keys.length; slot++) {
      if (this.#keys[slot] !== undefined) this.#addToTable(slot);
    }
  }
}

function growArray(numbers: Uint32Array, capacity: number): Uint32Array<ArrayBuffer> {
  const grown = new Uint32Array(capacity);
  grown.set(numbers);
  return grown;
}
