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
 * A late batch triggers an extra broadcast only if it is late by at most this fraction of the
 * epoch.
 */
const LATENESS_FRACTION_MAX = 0.05;
const SCATTERS_MAX = 2;

export class ExtraScatters {
  readonly #epochMs: number;
  #endMs = -Infinity;
  /** Remaining budget of unscheduled broadcasts, which the hub sends when a batch arrives late. */
  #remaining = SCATTERS_MAX;

  constructor(epochMs: number) {
    this.#epochMs = epochMs;
  }

  /** Records the time of the hub's regular broadcast at the end of an epoch. */
  endEpoch(endMs: number): void {
    this.#endMs = endMs;
  }

  /**
   * Decides whether a late batch should trigger an extra broadcast. If so, returns how long to wait
   * before broadcasting and when the missed epoch ended.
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
