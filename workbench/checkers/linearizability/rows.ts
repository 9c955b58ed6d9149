/**
 * Interns fixed-width integer rows in an open-addressing hash table backed by typed arrays, so that
 * millions of rows need only a few heap objects.
 *
 * @module
 */

const INITIAL_ROWS = 64;

/** Hash slots per row. A load factor of at most 0.5 keeps probe sequences short. */
const SLOTS_PER_ROW = 2;

/** A set of rows, where each row is a tuple of `width` 32-bit integers. */
export class Rows {
  readonly #width: number;
  #count = 0;
  #words: Int32Array;
  /** Each slot holds a row index plus 1, or 0 if empty. */
  #slots: Int32Array;

  constructor(width: number) {
    this.#width = width;
    this.#words = new Int32Array(INITIAL_ROWS * width);
    this.#slots = new Int32Array(INITIAL_ROWS * SLOTS_PER_ROW);
  }

  get count(): number {
    return this.#count;
  }

  at(row: number, column: number): number {
    return this.#words[row * this.#width + column]!;
  }

  /**
   * Returns a row's index, inserting the row if needed. Values beyond the row width are ignored.
   */
  indexOf(values: ArrayLike<number>): number {
    const words = this.#words;
    const width = this.#width;
    const mask = this.#slots.length - 1;
    let slot = this.#hash(values, 0) & mask;
    for (;;) {
      const row = this.#slots[slot]! - 1;
      if (row < 0) break;
      const from = row * width;
      let i = 0;
      while (i < width && words[from + i] === values[i]) i += 1;
      if (i === width) return row;
      slot = (slot + 1) & mask;
    }
    if ((this.#count + 1) * SLOTS_PER_ROW > mask) {
      this.#grow();
      return this.indexOf(values);
    }
    const from = this.#count * width;
    for (let i = 0; i < width; i++) words[from + i] = values[i]!;
    this.#slots[slot] = ++this.#count;
    return this.#count - 1;
  }

  #hash(words: ArrayLike<number>, from: number): number {
    let hash = 0;
    for (let i = 0; i < this.#width; i++) {
      hash = Math.imul(hash ^ words[from + i]!, 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    hash = Math.imul(hash, 0x85ebca6b);
    return hash ^ (hash >>> 13);
  }

  #grow(): void {
    const words = new Int32Array(this.#words.length * 2);
    words.set(this.#words);
    this.#words = words;
    const slots = new Int32Array(this.#slots.length * 2);
    const mask = slots.length - 1;
    for (let row = 0; row < this.#count; row++) {
      let slot = this.#hash(words, row * this.#width) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = row + 1;
    }
    this.#slots = slots;
  }
}
