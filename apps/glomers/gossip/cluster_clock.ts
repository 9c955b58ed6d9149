/**
 * A clock for timestamps that follows the fastest clock observed in the cluster.
 *
 * Local clocks may count from process start, so a node that starts an hour after its peers would be
 * an hour behind. Concurrent writes would then be resolved in the wrong order (see
 * hybrid_logical_clock.ts).
 *
 * @module
 */

/**
 * A clock that jumps forward whenever a peer reports a later time. It is monotonic as long as the
 * local clock is monotonic.
 */
export class ClusterClock {
  readonly #localMs: () => number;
  #offsetMs = 0;

  /** @param localMs The local clock, in milliseconds. */
  constructor(localMs: () => number) {
    this.#localMs = localMs;
  }

  now(): number {
    return this.#localMs() + this.#offsetMs;
  }

  /**
   * Advances the clock to a timestamp received from a peer. Values that are not finite numbers are
   * ignored.
   */
  observe(remoteMs: unknown): void {
    if (typeof remoteMs !== "number" || !Number.isFinite(remoteMs)) return;
    this.#offsetMs = Math.max(this.#offsetMs, remoteMs - this.#localMs());
  }
}
