/**
 * Limits the time for which a slow disk can block the event loop. A write that only has to reach the
 * page cache takes microseconds, but the kernel makes it wait if the disk is far behind. No call can
 * tell that beforehand, so the budget times each write, and rules out further ones after slow ones.
 *
 * @module
 */

/** A write may take this long without counting as slow. A busy scheduler alone causes such delays. */
const FAST_MS_MAX = 20;

/** The rate at which a healthy page cache is assumed to take large writes, 100 MB/s. */
const BYTES_PER_MS = 100_000;

/** The time that slow writes may take in a row. */
const BURST_MS = 250;

/** The share of all time that slow writes may take in the long run. */
const SHARE = 0.1;

/** Limit on the wait for the next attempt. A process that was stopped in a write is not to blame. */
const WAIT_MS_MAX = 60_000;

export class BlockingBudget {
  readonly #nowMs: () => number;
  #availableAtMs = -Infinity;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get isExhausted(): boolean {
    return this.#nowMs() < this.#availableAtMs;
  }

  /** Returns the result of a blocking write, or `undefined` without calling it if the budget is used up. */
  tryRun<T>(sizeBytes: number, write: () => T): T | undefined {
    const startMs = this.#nowMs();
    if (startMs < this.#availableAtMs) return undefined;
    const result = write();
    const blockedMs = this.#nowMs() - startMs;
    if (blockedMs > FAST_MS_MAX + sizeBytes / BYTES_PER_MS) {
      const fromMs = Math.max(this.#availableAtMs, startMs - BURST_MS / SHARE);
      this.#availableAtMs = Math.min(fromMs + blockedMs / SHARE, startMs + blockedMs + WAIT_MS_MAX);
    }
    return result;
  }
}
