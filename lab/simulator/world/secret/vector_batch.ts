/**
 * A batch of gossip exchanges in the vectorized model. Processing many exchanges in a tight loop
 * lets the CPU fetch their data from memory in parallel.
 *
 * @module
 */

/** Exchanges per batch, chosen so that the working set fits in the L1 cache. */
export const BATCH = 256;

/** Flag: the exchange's initiator receives new words from its peer. */
export const GETS = 1;
/** Flag that is set if the initiator of an exchange sends new words to its peer. */
export const GIVES = 2;

/**
 * Up to {@linkcode BATCH} gossip exchanges, ordered by the index of the initiating robot (the
 * caller).
 */
export class VectorBatch {
  readonly callers = new Int32Array(BATCH);
  readonly callees = new Int32Array(BATCH);
  /**
   * For each exchange, the directions in which new words flow, as a bitmask of {@linkcode GETS} and
   * {@linkcode GIVES}.
   */
  readonly needs = new Uint8Array(BATCH);
  size = 0;

  /** Moves an exchange to another index during batch compaction. */
  move(from: number, to: number): void {
    this.callers[to] = this.callers[from]!;
    this.callees[to] = this.callees[from]!;
    this.needs[to] = this.needs[from]!;
  }
}
