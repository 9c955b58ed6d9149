/**
 * Scatters between epochs. Nodes send their news just in time, so some may reach the hub shortly
 * after a scatter, mostly while machines warm up. In the next scatter of a long epoch they would be
 * too old, so the hub sends them at once. This costs n - 1 messages, so the number of extra
 * scatters is limited.
 *
 * @module
 */
import { LONG_EPOCH_MS } from "./gather_scatter_deadline.ts";

/** News that arrive this long after a scatter have missed it, in epochs. */
const MISSED_MAX = 0.05;
const SCATTERS_MAX = 2;

export class MissedNews {
  readonly #epochMs: number;
  #endMs = -Infinity;
  /** Extra scatters left. */
  #left = SCATTERS_MAX;

  constructor(epochMs: number) {
    this.#epochMs = epochMs;
  }

  /** An epoch ended with its regular scatter. */
  ended(endMs: number): void {
    this.#endMs = endMs;
  }

  /**
   * News have arrived: after how many ms they must be sent, and the end of the epoch that they have
   * missed.
   */
  next(nowMs: number): { readonly waitMs: number; readonly endMs: number } | undefined {
    const endMs = this.#endMs;
    const waitMs = endMs + MISSED_MAX * this.#epochMs - nowMs;
    if (this.#epochMs < LONG_EPOCH_MS || waitMs < 0 || this.#left === 0) return undefined;
    this.#left -= 1;
    // News that arrive until then are included.
    this.#endMs = -Infinity;
    return { waitMs, endMs };
  }
}
