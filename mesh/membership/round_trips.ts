/**
 * Measures the round-trip time of probes to detect an overloaded machine or network. Under overload,
 * failed probes cause suspicions and refutations, whose traffic would sustain the overload.
 *
 * @module
 */

/** Number of unanswered probes to remember, so that an ack is timed even after its probe failed. */
const UNANSWERED_MAX = 32;

/** Number of consecutive slow probes that indicate overload rather than one slow peer. */
const SAMPLE_COUNT = 3;

/** Limit on the slowdown, which also delays the detection of real failures. */
const SLOWDOWN_MAX = 16;

export class RoundTrips {
  readonly #normalMs: number;
  /** Send times by sequence number, oldest first. */
  readonly #sentAtMs = new Map<number, number>();
  #samplesMs: readonly number[] = [];

  /** @param normalMs The longest round trip that causes no slowdown. */
  constructor(normalMs: number) {
    this.#normalMs = normalMs;
  }

  /** Factor by which to stretch the intervals and timeouts of the membership protocol. */
  get slowdown(): number {
    if (this.#samplesMs.length === 0) return 1;
    return Math.min(SLOWDOWN_MAX, Math.max(1, Math.min(...this.#samplesMs) / this.#normalMs));
  }

  get excessMs(): number {
    return (this.slowdown - 1) * this.#normalMs;
  }

  /** Returns the time at which an unanswered probe was sent. */
  sentAtMs(seq: number): number | undefined {
    return this.#sentAtMs.get(seq);
  }

  onSent(seq: number, nowMs: number): void {
    this.#sentAtMs.set(seq, nowMs);
    const [oldest] = this.#sentAtMs.keys();
    if (this.#sentAtMs.size > UNANSWERED_MAX) this.#sentAtMs.delete(oldest!);
  }

  /** Returns the round trip, or 0 if the probe is unknown. */
  onAck(seq: number, nowMs: number): number {
    const sentAtMs = this.#sentAtMs.get(seq);
    if (sentAtMs === undefined) return 0;
    this.#sentAtMs.delete(seq);
    this.#samplesMs = [...this.#samplesMs, nowMs - sentAtMs].slice(-SAMPLE_COUNT);
    return nowMs - sentAtMs;
  }
}
