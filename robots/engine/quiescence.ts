/**
 * Quiescence detection: a converged robot is done once it has received no new items for a quiet
 * period. This is a heuristic, because an asynchronous network can delay messages indefinitely.
 *
 * @module
 */

export class Quiescence {
  readonly #quietMs: number;
  // With a numeric initial value, V8 updates the field in place instead of allocating each time.
  #lastUpdateMs = 0;

  /** @param nowMs The start of the first quiet period. */
  constructor(quietMs: number, nowMs: number) {
    this.#quietMs = quietMs;
    this.#lastUpdateMs = nowMs;
  }

  get lastUpdateMs(): number {
    return this.#lastUpdateMs;
  }

  recordUpdate(nowMs: number): void {
    this.#lastUpdateMs = nowMs;
  }

  reached(nowMs: number): boolean {
    // If the clock moved backward, restart the quiet period instead of waiting for the clock to
    // catch up.
    if (nowMs < this.#lastUpdateMs) this.#lastUpdateMs = nowMs;
    return nowMs - this.#lastUpdateMs >= this.#quietMs;
  }
}
