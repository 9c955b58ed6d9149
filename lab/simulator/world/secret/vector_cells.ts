/**
 * Stores which words each robot knows in the vectorized simulation. Each robot has two bitsets: its
 * current state and a snapshot from the start of the round. A robot's data is contiguous to
 * minimize cache misses.
 *
 * @module
 */
import type { TraceHash } from "../trace_hash.ts";

/**
 * Alignment of each robot's record (cell), in 32-bit integers. Keeps records from straddling cache
 * lines.
 */
const ALIGNMENT = 4;

/**
 * Returns the number of 32-bit integers needed per robot. `cell` is the size of the main record.
 * Extra fields leave no room for the current bitset in the record's cache line, so the bitset moves
 * to a separate array. `external` is its size there.
 */
function sizesOf(words: number, fields: number): { cell: number; external: number } {
  const width = widthOf(words);
  if (fields === 0) return { cell: 2 * width, external: 0 };
  return { cell: Math.ceil((width + fields) / ALIGNMENT) * ALIGNMENT, external: width };
}

/** Returns the number of bytes needed to store one robot's state. */
export function cellBytes(words: number, fields: number): number {
  const { cell, external } = sizesOf(words, fields);
  return (cell + external) * Int32Array.BYTES_PER_ELEMENT;
}

function widthOf(words: number): number {
  return Math.ceil(words / 32);
}

export class VectorCells {
  /**
   * One record (cell) per robot. Each holds the robot's bitset from the start of the round,
   * followed by any extra fields.
   */
  readonly data: Int32Array;
  readonly size: number;
  readonly fieldsAt: number;
  /**
   * The current bitsets of all robots. The bitset of robot `i` starts at index
   * `#nowAt + i * #nowSize`. This may be the same array as `data`.
   */
  readonly #now: Int32Array;
  readonly #nowSize: number;
  readonly #nowAt: number;
  readonly #width: number;
  /** Mask of the valid bits in a bitset's last integer. */
  readonly #lastMask: number;
  /** Stores the prefetch result so that the compiler cannot eliminate the loads. */
  prefetchSink = 0;

  constructor(robots: number, words: number, fields: number) {
    const { cell, external } = sizesOf(words, fields);
    const width = widthOf(words);
    this.#width = width;
    this.#lastMask = (-1 >>> (width * 32 - words)) | 0;
    this.size = cell;
    this.fieldsAt = width;
    this.data = new Int32Array(robots * cell);
    this.#now = external > 0 ? new Int32Array(robots * external) : this.data;
    this.#nowSize = external > 0 ? external : cell;
    this.#nowAt = external > 0 ? 0 : width;
  }

  add(robot: number, index: number): void {
    this.#now[this.#offsetOf(robot) + (index >>> 5)]! |= 1 << (index & 31);
  }

  /** Returns the indexes of the words that `robot` knows, in ascending order. */
  words(robot: number): number[] {
    const bits = this.#width * 32;
    const start = this.#offsetOf(robot);
    return Array.from({ length: bits }, (_, index) => index).filter(
      (index) => ((this.#now[start + (index >>> 5)]! >>> (index & 31)) & 1) === 1,
    );
  }

  snapshot(): void {
    const { data, size } = this;
    const now = this.#now;
    const width = this.#width;
    const nowSize = this.#nowSize;
    for (let from = this.#nowAt, to = 0; to < data.length; from += nowSize, to += size) {
      for (let w = 0; w < width; w++) data[to + w] = now[from + w]!;
    }
  }

  /**
   * Reads the given robots' records in a tight loop, so that the CPU handles the cache misses in
   * parallel.
   */
  prefetch(robots: Int32Array, count: number): void {
    const { data, size } = this;
    let sink = 0;
    for (let at = 0; at < count; at++) sink ^= data[robots[at]! * size]!;
    this.prefetchSink = sink;
  }

  /** Loads the current bitsets of the given robots into the CPU cache. */
  prefetchCurrent(robots: Int32Array, count: number): void {
    const now = this.#now;
    const nowSize = this.#nowSize;
    if (now === this.data) return;
    let sink = 0;
    for (let at = 0; at < count; at++) sink ^= now[robots[at]! * nowSize]!;
    this.prefetchSink = sink;
  }

  /** Returns whether `robot` started the round with any word that `other` lacked. */
  hadExtraWords(robot: number, other: number): boolean {
    const { data, size } = this;
    const width = this.#width;
    const robotOffset = robot * size;
    const otherOffset = other * size;
    for (let w = 0; w < width; w++) {
      if ((data[robotOffset + w]! & ~data[otherOffset + w]!) !== 0) return true;
    }
    return false;
  }

  /**
   * Copies the words that robot `from` knew at the start of the round to robot `to`. Returns the
   * number of new words.
   */
  learn(to: number, from: number, trace: TraceHash): number {
    const { data, size } = this;
    const now = this.#now;
    const width = this.#width;
    const target = this.#offsetOf(to);
    const source = from * size;
    let words = 0;
    for (let w = 0; w < width; w++) {
      const fresh = data[source + w]! & ~now[target + w]!;
      if (fresh === 0) continue;
      now[target + w]! |= fresh;
      trace.add(to, w, fresh);
      words += popcount(fresh);
    }
    return words;
  }

  knowsAll(robot: number): boolean {
    const now = this.#now;
    const start = this.#offsetOf(robot);
    const last = this.#width - 1;
    if (now[start + last] !== this.#lastMask) return false;
    for (let w = 0; w < last; w++) if (now[start + w] !== -1) return false;
    return true;
  }

  #offsetOf(robot: number): number {
    return robot * this.#nowSize + this.#nowAt;
  }
}

function popcount(bits: number): number {
  let v = bits - ((bits >>> 1) & 0x55555555);
  v = (v & 0x33333333) + ((v >>> 2) & 0x33333333);
  return Math.imul((v + (v >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
