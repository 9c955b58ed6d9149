/**
 * A Raft log with consecutive indexes starting at 1. A prefix covered by a snapshot can be
 * compacted, keeping only the index and term of its last entry.
 *
 * @module
 */
import type { RaftEntry } from "./messages.ts";

/** Index and term of the last compacted entry. */
export interface LogBase {
  readonly index: number;
  readonly term: number;
}

const EMPTY_BASE: LogBase = { index: 0, term: 0 };

export class RaftLog {
  #base: LogBase;
  #entries: RaftEntry[];

  constructor(base: LogBase = EMPTY_BASE, entries: readonly RaftEntry[] = []) {
    this.#base = base;
    this.#entries = [...entries];
  }

  /**
   * Index and term of the last entry removed by compaction. The index is 0 if the log has never
   * been compacted.
   */
  get base(): LogBase {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#base.term;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Returns the entry's term, or `undefined` if it was compacted or does not exist yet. */
  termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.at(index)?.term;
  }

  at(index: number): RaftEntry | undefined {
    // Indexes at or before the base have been compacted.
    return index > this.#base.index ? this.#entries[index - this.#base.index - 1] : undefined;
  }

  from(index: number, max: number = Infinity): readonly RaftEntry[] {
    const start = index - this.#base.index - 1;
    if (start < 0) throw new RangeError(`cannot read entry ${index}: already compacted`);
    return this.#entries.slice(start, start + max);
  }

  /** Replaces all entries from `index` onward. */
  write(index: number, entries: readonly RaftEntry[]): void {
    const start = index - this.#base.index - 1;
    if (start < 0 || start > this.#entries.length)
      throw new RangeError(
        `cannot write at index ${index}: the log holds entries ${this.#base.index + 1} to ${this.lastIndex}`,
      );
    this.#entries.length = start;
    // Spreading into `push` could exceed the argument limit.
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Removes all entries up to `index`, which must exist. */
  compact(index: number): void {
    const term = this.termAt(index);
    if (term === undefined) throw new RangeError(`cannot compact to index ${index}: no such entry`);
    this.#entries = this.#entries.slice(index - this.#base.index);
    this.#base = { index, term };
  }

  /**
   * Returns whether a log with the given last index and term is at least as up to date as this one
   * (Raft paper, section 5.4.1).
   */
  isCoveredBy(lastIndex: number, lastTerm: number): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm;
    return lastIndex >= this.lastIndex;
  }
}
