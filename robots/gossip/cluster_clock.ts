/**
 * A clock for timestamps that follows the fastest clock observed in the cluster.
 *
 * A node's local clock may count from its own start, so a node started an hour later would be an
 * hour behind. Its writes would then lose to older concurrent writes, or beat newer ones (see
 * hybrid_logical_clock.ts).
 *
 * @module
 */

/**
 * A clock that follows the latest time seen in the cluster. It is monotonic if the local clock is.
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
