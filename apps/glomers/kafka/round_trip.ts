/**
 * Estimates round-trip time and its variation (Jacobson 1988, "Congestion Avoidance and Control").
 * Samples come from echoed timestamps, which avoids retransmission ambiguity (Karn and Partridge
 * 1987).
 *
 * @module
 */

/**
 * Timeout used until the first round trip has been measured. It allows for 100 ms of latency each
 * way.
 */
const INITIAL_TIMEOUT_MS = 300;

/** Minimum timeout. Below this, timer and scheduler delays dominate. */
const TIMEOUT_MS_MIN = 10;

/** Smoothing factor for the mean round-trip time. */
const MEAN_GAIN = 1 / 8;
/** Smoothing factor for the deviation of the round-trip time. */
const DEVIATION_GAIN = 1 / 4;

/**
 * Multiplier in `timeout = mean + DEVIATIONS * deviation`. Nearly all responses arrive within the
 * resulting timeout.
 */
const DEVIATIONS = 4;

export class RoundTrip {
  #meanMs: number | undefined;
  #deviationMs = 0;

  addSample(ms: number): void {
    if (this.#meanMs === undefined) {
      this.#meanMs = ms;
      this.#deviationMs = ms / 2;
      return;
    }
    const error = ms - this.#meanMs;
    this.#meanMs += MEAN_GAIN * error;
    this.#deviationMs += DEVIATION_GAIN * (Math.abs(error) - this.#deviationMs);
  }

  /** Retransmission timeout. */
  get timeoutMs(): number {
    if (this.#meanMs === undefined) return INITIAL_TIMEOUT_MS;
    return Math.max(TIMEOUT_MS_MIN, this.#meanMs + DEVIATIONS * this.#deviationMs);
  }
}
