/**
 * Limits that the searches share. A timeout replaces their step limits, so steps do not bound their
 * memory.
 *
 * @module
 */

/** The end of the explanation of a search that reached its step limit. */
export const STEP_LIMIT_ADVICE =
  "To replace that limit with a time limit, use `hearsay check --timeout 10m` or the option timeoutMs.";

/** Maximum total size of the states, in characters. It amounts to a few hundred megabytes. */
const SIZE_MAX = 2 ** 28;

/** Size of an entry, not counting its key. */
const ENTRY_SIZE = 96;

/**
 * Remembers the states that a search has visited, and forgets all of them when it is full. A search
 * that cannot return to a state on its current path then repeats work, but stays correct.
 */
export class VisitedStates {
  readonly #keys = new Set<string>();
  #size = 0;

  /** Adds a state, and returns whether it is new. */
  add(key: string): boolean {
    if (this.#keys.has(key)) return false;
    if (this.#size > SIZE_MAX) {
      this.#keys.clear();
      this.#size = 0;
    }
    this.#size += ENTRY_SIZE + key.length;
    this.#keys.add(key);
    return true;
  }
}
