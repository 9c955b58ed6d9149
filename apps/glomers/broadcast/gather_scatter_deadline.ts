/**
 * Computes when to send a batch so that it arrives just before the hub's next broadcast. The hub
 * broadcasts once per epoch and reports how long each batch waited. The sender shifts later batches
 * by that wait, so no clock synchronization is needed.
 *
 * @module
 */

/** Number of recent timing samples to keep. The slowest one determines the send deadline. */
const SAMPLES_MAX = 8;
/**
 * Number of timing samples to keep when hub broadcasts are infrequent. A small window quickly
 * evicts slow warm-up samples.
 */
const LONG_EPOCH_SAMPLES_MAX = 4;

/** Default safety margin before the deadline, equal to the timer resolution. */
export const SLACK_MS_DEFAULT = 1;

/** Maximum jitter margin. The cap limits the effect of a single stall. */
const JITTER_MS_MAX = 5;

/** Minimum number of samples needed to estimate jitter. */
const SAMPLES_MIN = 4;

/**
 * Jitter estimate to use until there are enough samples, as a fraction of the epoch (the hub's
 * broadcast interval). Applies only to long epochs, where a missed broadcast is costly.
 */
const INITIAL_JITTER_FRACTION = 0.01;
export const LONG_EPOCH_MS = 1000;

/**
 * Typical one-way latency. The first epoch is extended by this much so that the first batches can
 * arrive.
 */
export const HOP_MS_FIRST = 100;

/**
 * Safety margin used until the first timing sample arrives. It assumes that all nodes start at
 * about the same time.
 */
const INITIAL_SLACK_MS = 50;

export class GatherDeadline {
  readonly #epochMs: number;
  readonly #slackMs: number;
  /**
   * Ideal send times of recent batches, oldest first. A batch sent at its ideal time does not wait
   * at the hub.
   */
  #idealSendTimesMs: number[] = [];
  /**
   * Estimated send deadline for the hub's first broadcast. Assumes that this node and the hub
   * started at the same time.
   */
  #firstDeadlineMs = -Infinity;

  /**
   * @param slackMs Safety margin before the deadline. A larger value tolerates late timers but adds
   *   latency.
   */
  constructor(epochMs: number, slackMs: number = SLACK_MS_DEFAULT) {
    this.#epochMs = epochMs;
    this.#slackMs = slackMs;
  }

  /**
   * Records how long a batch waited at the hub.
   *
   * @param scheduledMs The scheduled rather than actual send time, so that the sample includes
   *   timer lag.
   */
  addSample(scheduledMs: number, waitedMs: number): void {
    this.#idealSendTimesMs.push(scheduledMs + waitedMs);
    const isLong = this.#epochMs >= LONG_EPOCH_MS;
    const windowSize = isLong ? LONG_EPOCH_SAMPLES_MAX : SAMPLES_MAX;
    if (this.#idealSendTimesMs.length > windowSize) this.#idealSendTimesMs.shift();
  }

  /** Marks the start of the first epoch, which is roughly simultaneous on all nodes. */
  begin(nowMs: number): void {
    this.#firstDeadlineMs = nowMs + this.#epochMs - INITIAL_SLACK_MS;
  }

  /** Discards all samples after a change of hub. */
  reset(): void {
    this.#idealSendTimesMs = [];
    this.#firstDeadlineMs = -Infinity;
  }

  get isKnown(): boolean {
    return this.#idealSendTimesMs.length > 0;
  }

  /** Returns the next send time at or after `nowMs`. Without any estimate it returns `nowMs`. */
  next(nowMs: number): number {
    const lastMs = this.#idealSendTimesMs.at(-1);
    if (this.#epochMs === 0) return nowMs;
    if (lastMs === undefined) return this.#estimateDeadline(nowMs);
    const offsets = this.#idealSendTimesMs.map((ms) => this.#phaseOffset(ms, lastMs));
    const earliest = Math.min(...offsets);
    const isGuess = offsets.length < SAMPLES_MIN && this.#epochMs >= LONG_EPOCH_MS;
    const minMs = isGuess ? INITIAL_JITTER_FRACTION * this.#epochMs : 0;
    const spreadMs = Math.max(minMs, Math.min(JITTER_MS_MAX, Math.max(...offsets) - earliest));
    const dueMs = lastMs + earliest - spreadMs - this.#slackMs;
    return dueMs + Math.max(0, Math.ceil((nowMs - dueMs) / this.#epochMs)) * this.#epochMs;
  }

  /**
   * Estimates the send deadline from this node's start time. If the deadline has only just passed,
   * the batch is sent immediately, since it may still arrive in time.
   */
  #estimateDeadline(nowMs: number): number {
    const lateMs = nowMs - this.#firstDeadlineMs;
    if (lateMs <= 0) return this.#firstDeadlineMs;
    if (lateMs === Infinity || lateMs % this.#epochMs <= INITIAL_SLACK_MS) return nowMs;
    return this.#firstDeadlineMs + Math.ceil(lateMs / this.#epochMs) * this.#epochMs;
  }

  /** Returns the signed phase difference `a - b`, wrapped to within half an epoch of zero. */
  #phaseOffset(a: number, b: number): number {
    const epochs = (a - b) / this.#epochMs;
    return (epochs - Math.round(epochs)) * this.#epochMs;
  }
}
