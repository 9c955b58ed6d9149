/**
 * A token bucket, which limits the average rate of an action but allows short bursts.
 *
 * @module
 */

export class TokenBucket {
  readonly #capacity: number;
  readonly #nowMs: () => number;
  readonly #refillMs: () => number;
  #tokens: number;
  #updatedAtMs: number;

  /**
   * Creates a full bucket.
   *
   * @param refillMs Returns the time in which one token is added.
   */
  constructor(capacity: number, nowMs: () => number, refillMs: () => number) {
    this.#capacity = capacity;
    this.#nowMs = nowMs;
    this.#refillMs = refillMs;
    this.#tokens = capacity;
    this.#updatedAtMs = nowMs();
  }

  /** Takes `count` tokens if at least `reserve` would remain. Returns whether it did. */
  take(count = 1, reserve = 0): boolean {
    const nowMs = this.#nowMs();
    this.add((nowMs - this.#updatedAtMs) / this.#refillMs());
    this.#updatedAtMs = nowMs;
    if (this.#tokens < count + reserve) return false;
    this.#tokens -= count;
    return true;
  }

  add(count: number): void {
    this.#tokens = Math.min(this.#capacity, this.#tokens + count);
  }
}
