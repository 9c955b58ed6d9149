/**
 * The IDs of a log's entries, in the order in which they reached this node. Each arrival has a
 * position, which starts at 1 and does not change when other entries are removed. The IDs that
 * existed when the log was opened come first and are read on demand, so opening a log does not scan
 * it.
 *
 * @module
 */
import { binarySearch } from "../../lib/binary_search.ts";

export interface Arrival {
  readonly id: string;
  readonly position: number;
}

export class ArrivalOrder {
  /** The initial IDs that have not been moved to `#initial` yet. */
  readonly #unread: Iterator<string, void>;
  #initialCount: number;
  /** The initial IDs that have been read. The position of each is its index plus one. */
  #initial: string[] = [];
  #later: Arrival[] = [];
  /** IDs of removed entries that are still listed. They are dropped together, to save time. */
  readonly #removed = new Set<string>();
  #lastPosition: number;

  /** @param initial Yields the `initialCount` existing IDs, as of its first `next()` call. */
  constructor(initial: Iterator<string, void>, initialCount: number) {
    this.#unread = initial;
    this.#initialCount = this.#lastPosition = initialCount;
    // The iterator takes its snapshot on the first read. Read now, so that the snapshot does not
    // include entries that arrive later.
    if (initialCount > 0) this.#initialAt(0);
  }

  /** Position of the latest arrival, even if that entry has been removed. */
  get lastPosition(): number {
    return this.#lastPosition;
  }

  /** Returns the first arrival after `position` whose entry has not been removed. */
  after(position: number): Arrival | undefined {
    for (let index = position; index < this.#initialCount; index++) {
      const id = this.#initialAt(index);
      if (!this.#removed.has(id)) return { id, position: index + 1 };
    }
    let next = binarySearch(this.#later.length, (i) => this.#later[i]!.position > position);
    while (next < this.#later.length && this.#removed.has(this.#later[next]!.id)) next += 1;
    return this.#later[next];
  }

  /** Appends an ID and returns its position. */
  push(id: string): number {
    // An expired entry returns if the mesh time is set back. It must not be listed twice.
    if (this.#removed.has(id)) this.#compact();
    this.#later.push({ id, position: ++this.#lastPosition });
    return this.#lastPosition;
  }

  /** Removes an ID, which must be present. */
  remove(id: string): void {
    this.#removed.add(id);
    if (2 * this.#removed.size > this.#initialCount + this.#later.length) this.#compact();
  }

  #initialAt(index: number): string {
    while (this.#initial.length <= index) this.#initial.push(this.#unread.next().value!);
    return this.#initial[index]!;
  }

  #compact(): void {
    const initial = Array.from({ length: this.#initialCount }, (_, index) => ({
      id: this.#initialAt(index),
      position: index + 1,
    }));
    this.#later = [...initial, ...this.#later].filter(({ id }) => !this.#removed.has(id));
    this.#unread.return?.();
    this.#initial = [];
    this.#initialCount = 0;
    this.#removed.clear();
  }
}
