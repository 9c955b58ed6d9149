/**
 * The IDs of a log's entries, in the order in which they reached this node. The IDs that existed
 * when the log was opened come first and are read on demand, so opening a log does not scan it.
 *
 * @module
 */

export class ArrivalOrder {
  readonly #unread: Iterator<string, void>;
  readonly #initialCount: number;
  readonly #initial: string[] = [];
  readonly #later: string[] = [];

  /** @param initial Yields the `initialCount` existing IDs, as of its first `next()` call. */
  constructor(initial: Iterator<string, void>, initialCount: number) {
    this.#unread = initial;
    this.#initialCount = initialCount;
    // The iterator takes its snapshot on the first read. Read now, so that the snapshot does not
    // include entries that arrive later.
    if (initialCount > 0) this.at(0);
  }

  get length(): number {
    return this.#initialCount + this.#later.length;
  }

  /** Returns the ID at `index`, which must be less than `length`. */
  at(index: number): string {
    if (index >= this.#initialCount) return this.#later[index - this.#initialCount]!;
    while (this.#initial.length <= index) this.#initial.push(this.#unread.next().value!);
    return this.#initial[index]!;
  }

  /** Appends an ID and returns the new length. */
  push(id: string): number {
    return this.#initialCount + this.#later.push(id);
  }
}
