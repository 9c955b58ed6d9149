/**
 * Index of one writer's entries by sequence number, and operations on ranges of sequence numbers.
 *
 * @module
 */
import { binarySearch } from "../../lib/binary_search.ts";
import type { Delta, Entry, SeqRange } from "./delta.ts";

/** Entries are stored in blocks, so that a removal moves at most this many others. */
const BLOCK_ENTRIES_MAX = 128;

interface Block {
  readonly entries: Entry[];
  /** The highest sequence number that the block has ever held. */
  lastSeq: number;
}

/** The entries of one writer that have not been overwritten or deleted. */
export class WriterEntries {
  /** Sorted by sequence number. No block is empty. */
  readonly #blocks: Block[] = [];

  get isEmpty(): boolean {
    return this.#blocks.length === 0;
  }

  /** Adds an entry, which must have a higher sequence number than all previous ones. */
  append(entry: Entry): void {
    const block = this.#blocks.at(-1);
    if (block === undefined || block.entries.length === BLOCK_ENTRIES_MAX) {
      this.#blocks.push({ entries: [entry], lastSeq: entry.seq });
    } else {
      block.entries.push(entry);
      block.lastSeq = entry.seq;
    }
  }

  /** Removes an entry. Returns false if it was already removed. */
  remove(entry: Entry): boolean {
    const at = this.#blockOf(entry.seq);
    const entries = this.#blocks[at]?.entries ?? [];
    const index = entries.indexOf(entry);
    if (index === -1) return false;
    entries.splice(index, 1);
    this.#compact(at);
    return true;
  }

  /** Returns the entries in a range, in ascending order. */
  within([first, last]: SeqRange): Entry[] {
    const found: Entry[] = [];
    for (let at = this.#blockOf(first); at < this.#blocks.length; at++) {
      const { entries, lastSeq } = this.#blocks[at]!;
      const start =
        found.length > 0 ? 0 : binarySearch(entries.length, (i) => entries[i]!.seq >= first);
      for (let i = start; i < entries.length; i++) {
        // Comparing `lastSeq` first avoids loading each entry of a long range from memory.
        if (lastSeq > last && entries[i]!.seq > last) break;
        found.push(entries[i]!);
      }
      if (lastSeq >= last) break;
    }
    return found;
  }

  #blockOf(seq: number): number {
    return binarySearch(this.#blocks.length, (i) => this.#blocks[i]!.lastSeq >= seq);
  }

  /** Drops a block if it is empty, or joins it to the previous one if both are sparse. */
  #compact(at: number): void {
    const { entries, lastSeq } = this.#blocks[at]!;
    const previous = at > 0 ? this.#blocks[at - 1]!.entries : undefined;
    if (entries.length === 0) this.#blocks.splice(at, 1);
    else if (previous && previous.length + entries.length <= BLOCK_ENTRIES_MAX / 2)
      this.#blocks.splice(at - 1, 2, { entries: previous.concat(entries), lastSeq });
  }
}

/**
 * Returns the parts of a range that have no entry. `entries` must be sorted and in the range. The
 * gaps are found during iteration, because there may be as many as there are entries.
 */
export function findGaps([first, last]: SeqRange, entries: readonly Entry[]): Iterable<SeqRange> {
  if (entries.length > last - first) return [];
  return {
    *[Symbol.iterator]() {
      let next = first;
      for (let i = 0; i < entries.length; i++) {
        const { seq } = entries[i]!;
        if (seq > next) yield [next, seq - 1];
        next = seq + 1;
      }
      if (next <= last) yield [next, last];
    },
  };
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

/** Returns a delta that lists `entries` as removed and has no dots of its own. */
export function removalOf(entries: readonly Entry[]): Delta {
  const byWriter = Map.groupBy(entries, ({ writer }) => writer);
  return Array.from(byWriter, ([writer, group]) => {
    const removed = mergeRanges(group.map(({ seq }) => [seq, seq]));
    return { writer, requires: 0, seq: 0, removed, entries: [] };
  });
}

/** Returns whether one of the sorted, disjoint `ranges` contains `seq`. */
export function rangesInclude(ranges: readonly SeqRange[], seq: number): boolean {
  const range = ranges[binarySearch(ranges.length, (i) => ranges[i]![1] >= seq)];
  return range !== undefined && range[0] <= seq;
}
