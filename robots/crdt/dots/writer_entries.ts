/**
 * Index of one writer's entries by sequence number, and operations on ranges of sequence numbers.
 *
 * @module
 */
import type { Entry, SeqRange } from "./delta.ts";

/** The entries of one writer that have not been overwritten or deleted. */
export class WriterEntries {
  /** Sorted by sequence number. A removed entry leaves its number behind until compaction. */
  #slots: (Entry | number)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds an entry, which must have a higher sequence number than all previous ones. */
  append(entry: Entry): void {
    this.#slots.push(entry);
    this.#size += 1;
  }

  /** Removes an entry. Returns false if it was already removed. */
  remove(entry: Entry): boolean {
    const index = this.#indexOf(entry.seq);
    if (this.#slots[index] !== entry) return false;
    this.#slots[index] = entry.seq;
    this.#size -= 1;
    if (2 * this.#size < this.#slots.length)
      this.#slots = this.#slots.filter((slot) => typeof slot !== "number");
    return true;
  }

  /** Returns the entries in a range, in ascending order. */
  within([first, last]: SeqRange): Entry[] {
    return this.#slots
      .slice(this.#indexOf(first), this.#indexOf(last + 1))
      .filter((slot) => typeof slot !== "number");
  }

  #indexOf(seq: number): number {
    return lowerBound(this.#slots, seq, (slot) => (typeof slot === "number" ? slot : slot.seq));
  }
}

/** Returns the parts of a range that have no entry. `entries` must be sorted and in the range. */
export function findGaps([first, last]: SeqRange, entries: readonly Entry[]): SeqRange[] {
  const gaps: SeqRange[] = [];
  let next = first;
  for (const { seq } of entries) {
    if (seq > next) gaps.push([next, seq - 1]);
    next = seq + 1;
  }
  if (next <= last) gaps.push([next, last]);
  return gaps;
}

/** Sorts ranges and combines those that overlap or are adjacent. */
export function mergeRanges(ranges: readonly SeqRange[]): SeqRange[] {
  const merged: [number, number][] = [];
  for (const [first, last] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const previous = merged.at(-1);
    if (previous === undefined || first > previous[1] + 1) merged.push([first, last]);
    else previous[1] = Math.max(previous[1], last);
  }
  return merged;
}

/** Returns whether one of the sorted, disjoint `ranges` contains `seq`. */
export function rangesInclude(ranges: readonly SeqRange[], seq: number): boolean {
  const range = ranges[lowerBound(ranges, seq, ([, last]) => last)];
  return range !== undefined && range[0] <= seq;
}

/** Returns the index of the first item whose sequence number is at least `seq`. */
function lowerBound<T>(items: readonly T[], seq: number, seqOf: (item: T) => number): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (seqOf(items[middle]!) < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}
