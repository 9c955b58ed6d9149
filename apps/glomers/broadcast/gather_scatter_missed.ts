/**
 * Schedules an extra hub broadcast (scatter) when a batch narrowly misses the regular broadcast.
 * This mostly happens during warm-up. Without the extra broadcast, the batch would wait a full
 * epoch and miss the latency target. Only a few are allowed, because each costs one message per
 * peer.
 *
 * @module
 */
import { LONG_EPOCH_MS } from "./gather_scatter_deadline.ts";

/**
 * Maximum lateness, as a fraction of the epoch, at which a batch still triggers an extra broadcast.
 */
const LATENESS_FRACTION_MAX = 0.05;
const SCATTERS_MAX = 2;

export class ExtraScatters {
  readonly #epochMs: number;
  #endMs = -Infinity;
  /** Number of extra broadcasts that the hub may still send for late batches. */
  #remaining = SCATTERS_MAX;

  constructor(epochMs: number) {
    this.#epochMs = epochMs;
  }

  /** Records the time of the hub's regular broadcast at the end of an epoch. */
  endEpoch(endMs: number): void {
    this.#endMs = endMs;
  }

  /**
   * Plans an extra broadcast for a late batch. Returns the delay until the broadcast and the end
   * time of the missed epoch, or `undefined` if no extra broadcast is allowed.
   */
  next(nowMs: number): { readonly waitMs: number; readonly endMs: number } | undefined {
    const endMs = this.#endMs;
    const waitMs = endMs + LATENESS_FRACTION_MAX * this.#epochMs - nowMs;
    if (this.#epochMs < LONG_EPOCH_MS || waitMs < 0 || this.#remaining === 0) return undefined;
    this.#remaining -= 1;
    // Schedule at most one extra broadcast per epoch. It also carries any other late batches.
    this.#endMs = -Infinity;
    return { waitMs, endMs };
  }
}
