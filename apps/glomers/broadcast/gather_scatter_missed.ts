/**
 * Schedules extra scatters for batches that just miss a regular one, which mostly happens during
 * warm-up. Waiting another long epoch would exceed the latency target. Each extra scatter costs n -
 * 1 messages, so their number is limited.
 *
 * @module
 */
import { LONG_EPOCH_MS } from "./gather_scatter_deadline.ts";

/** Window after a scatter in which a batch counts as a near miss, as a fraction of the epoch. */
const MISSED_MAX = 0.05;
const SCATTERS_MAX = 2;

export class ExtraScatters {
  readonly #epochMs: number;
  #endMs = -Infinity;
  /** Extra scatters left. */
  #left = SCATTERS_MAX;

  constructor(epochMs: number) {
    this.#epochMs = epochMs;
  }

  /** Records the time of a regular scatter. */
  endEpoch(endMs: number): void {
    this.#endMs = endMs;
  }

  /**
   * Handles a batch arrival. If it warrants an extra scatter, returns the delay and the end of the
   * missed epoch.
   */
  next(nowMs: number): { readonly waitMs: number; readonly endMs: number } | undefined {
    const endMs = this.#endMs;
    const waitMs = endMs + MISSED_MAX * this.#epochMs - nowMs;
    if (this.#epochMs < LONG_EPOCH_MS || waitMs < 0 || this.#left === 0) return undefined;
    this.#left -= 1;
    // The same extra scatter covers any other batches in this window.
    this.#endMs = -Infinity;
    return { waitMs, endMs };
  }
}
