/**
 * Decides when merging pauses, so that it does not block the event loop.
 *
 * @module
 */

/** Number of entries or ranges that are processed between pauses, which takes about 10 ms. */
export const ITEMS_PER_STEP = 2048;

/**
 * Counts merged items, and requests a pause during a large merge or after a series of small ones.
 * It never interrupts a small merge, so readers see all of its changes at once.
 */
export class Pacer {
  #itemsInMerge = 0;
  #itemsSincePause = 0;

  /** Counts processed items and returns whether to pause. */
  shouldPause(itemCount = 1): boolean {
    this.#itemsSincePause += itemCount;
    this.#itemsInMerge += itemCount;
    return this.#itemsInMerge >= ITEMS_PER_STEP && this.#endStepIfFull();
  }

  /** Marks the end of a merge and returns whether to pause before the next one. */
  endMerge(): boolean {
    this.#itemsInMerge = 0;
    return this.#endStepIfFull();
  }

  #endStepIfFull(): boolean {
    if (this.#itemsSincePause < ITEMS_PER_STEP) return false;
    this.#itemsSincePause = 0;
    return true;
  }
}
