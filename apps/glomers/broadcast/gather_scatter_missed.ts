/**
 * Schedules extra hub broadcasts (scatters) for batches that arrive just after a regular one, which
 * mostly happens during warm-up. Waiting for another long epoch would exceed the latency target.
 * Each extra broadcast costs one message per peer, so their number is limited.
 *
 * @module
 */
import { LONG_EPOCH_MS } from "./gather_scatter_deadline.ts";

/**
 * Maximum time by which a batch may miss the hub's broadcast and still trigger an extra one, as a
 * fraction of the epoch.
 */
const LATENESS_FRACTION_MAX = 0.05;
const SCATTERS_MAX = 2;

export class ExtraScatters {
  readonly #epochMs: number;
  #endMs = -Infinity;
  /** Number of extra broadcasts that the hub may still send. */
  #remaining = SCATTERS_MAX;

  constructor(epochMs: number) {
    this.#epochMs = epochMs;
  }

  /** Records the time of the hub's regular broadcast at the end of an epoch. */
  endEpoch(endMs: number): void {
    this.#endMs = endMs;
  }

  /**
   * Decides whether a batch that has just arrived warrants an extra broadcast. If so, returns the
   * delay before that broadcast and the end time of the epoch that the batch missed.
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
