/**
 * A time series in bounded memory. When full, it drops every other sample and halves the sampling
 * rate, so it always covers the whole run.
 *
 * @module
 */

/** Maximum number of samples to keep. Enough to fill the widest sparkline. */
const SAMPLES_MAX = 256;

export class Trail {
  #samples: number[] = [];
  #periodMs: number;
  #nextMs = -Infinity;

  /** @param periodMs Shortest time between two samples. */
  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** The evenly spaced samples, oldest first. */
  get samples(): readonly number[] {
    return this.#samples;
  }

  /** Records a sample if the sampling interval has elapsed. */
  add(value: number, nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#samples.push(value);
    if (this.#samples.length === SAMPLES_MAX) {
      this.#samples = this.#samples.filter((_, i) => i % 2 === 1);
      this.#periodMs *= 2;
    }
    this.#nextMs = nowMs + this.#periodMs;
  }
}
