/**
 * A hash table of items that have a string key. It is several times faster than a large `Map` for
 * keys that have just been built or decoded, because V8 first adds such a key to its own table of
 * strings, and reads other keys from memory both to search a bucket and to rehash.
 *
 * The items are in a dense array, so their order does not depend on the hash. A separate array of
 * slots finds them by linear probing (Knuth, "The Art of Computer Programming", section 6.4).
 *
 * @module
 */
import type { KeyHasher } from "./key_hasher.ts";

/** A slot is two integers: a key's hash, and its item's position plus one, or 0 if it is free. */
const SLOT_LENGTH = 2;

/** V8 allocates a typed array of this many slots on its heap, which is much faster. */
const SLOTS_MIN = 8;

/** Share of used slots above which the table doubles. Fuller tables need many more probes. */
const LOAD_MAX = 3 / 4;

/** Share of used slots below which the table halves. */
const LOAD_MIN = 1 / 4;

export class KeyTable<T extends { readonly key: string }> {
  readonly #hasher: KeyHasher;
  #items: T[] = [];
  #slots = new Int32Array(SLOTS_MIN * SLOT_LENGTH);

  constructor(hasher: KeyHasher) {
    this.#hasher = hasher;
  }

  /** The items in order of insertion, except that a delete moves the last item into the gap. */
  get items(): readonly T[] {
    return this.#items;
  }

  get(key: string): T | undefined {
    const position = this.#slots[this.#find(key, this.#hasher.hash(key)) + 1]!;
    return position === 0 ? undefined : this.#items[position - 1];
  }

  /** Adds an item, or replaces the item that has the same key. */
  set(item: T): void {
    const hash = this.#hasher.hash(item.key);
    const at = this.#find(item.key, hash);
    const slots = this.#slots;
    if (slots[at + 1] !== 0) this.#items[slots[at + 1]! - 1] = item;
    else {
      slots[at] = hash;
      slots[at + 1] = this.#items.push(item);
      if (this.#load > LOAD_MAX) this.#resize(slots.length * 2);
    }
  }

  delete(key: string): void {
    const at = this.#find(key, this.#hasher.hash(key));
    const position = this.#slots[at + 1]!;
    if (position === 0) return;
    const last = this.#items.at(-1)!;
    this.#slots[this.#find(last.key, this.#hasher.hash(last.key)) + 1] = position;
    this.#items[position - 1] = last;
    this.#items.pop();
    this.#free(at);
    if (!this.#isSparse) return;
    this.#resize(this.#slots.length / 2);
    // An array does not always release the memory of popped items.
    this.#items = this.#items.slice();
  }

  /** Removes all items and returns them. */
  takeAll(): readonly T[] {
    const items = this.#items;
    // Keep slots that were well used, because the next batch probably has a similar size.
    if (this.#isSparse) this.#slots = new Int32Array(SLOTS_MIN * SLOT_LENGTH);
    else this.#slots.fill(0);
    this.#items = [];
    return items;
  }

  get #load(): number {
    return (this.#items.length * SLOT_LENGTH) / this.#slots.length;
  }

  get #isSparse(): boolean {
    return this.#slots.length > SLOTS_MIN * SLOT_LENGTH && this.#load < LOAD_MIN;
  }

  /** Returns the offset of the slot of `key`, or of the free slot in which it belongs. */
  #find(key: string, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - SLOT_LENGTH;
    for (let at = hash & mask; ; at = (at + SLOT_LENGTH) & mask) {
      const position = slots[at + 1]!;
      if (position === 0 || (slots[at] === hash && this.#items[position - 1]!.key === key))
        return at;
    }
  }

  /** Frees a slot, and moves later slots back if a search would otherwise stop short of them. */
  #free(offset: number): void {
    const slots = this.#slots;
    const mask = slots.length - SLOT_LENGTH;
    let gap = offset;
    for (let at = (gap + SLOT_LENGTH) & mask; slots[at + 1] !== 0; at = (at + SLOT_LENGTH) & mask) {
      const home = slots[at]! & mask;
      if (((at - home) & mask) < ((at - gap) & mask)) continue;
      slots[gap] = slots[at]!;
      slots[gap + 1] = slots[at + 1]!;
      gap = at;
    }
    slots[gap + 1] = 0;
  }

  /** Rebuilds the slots. It reads no keys and accesses memory in order, so the pause is short. */
  #resize(length: number): void {
    const previous = this.#slots;
    const slots = (this.#slots = new Int32Array(length));
    const mask = length - SLOT_LENGTH;
    for (let from = 0; from < previous.length; from += SLOT_LENGTH) {
      if (previous[from + 1] === 0) continue;
      let at = previous[from]! & mask;
      while (slots[at + 1] !== 0) at = (at + SLOT_LENGTH) & mask;
      slots[at] = previous[from]!;
      slots[at + 1] = previous[from + 1]!;
    }
  }
}
