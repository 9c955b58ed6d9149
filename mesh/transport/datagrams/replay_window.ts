/**
 * A sliding window of received sequence numbers, used to reject duplicates and replays in bounded
 * memory.
 *
 * @module
 */

/**
 * Number of sequence numbers in the window. It limits how far a sender can get ahead of its oldest
 * unacknowledged segment. It also limits the size of the bitmap in an acknowledgment.
 */
export const REPLAY_WINDOW_SIZE = 384;

export class ReplayWindow {
  /** Ring buffer of flags marking received sequence numbers. */
  readonly #seen = new Uint8Array(REPLAY_WINDOW_SIZE);
  #floor = 0;
  #end = 0;

  /** First sequence number in the window. All lower numbers are treated as already received. */
  get floor(): number {
    return this.#floor;
  }

  /** The sequence number after the highest one received. */
  get end(): number {
    return this.#end;
  }

  /** Marks `seq` as seen. Returns false if it is a duplicate or outside the window. */
  add(seq: number): boolean {
    if (seq < this.#floor || seq >= this.#floor + REPLAY_WINDOW_SIZE) return false;
    const slot = seq % REPLAY_WINDOW_SIZE;
    if (this.#seen[slot] === 1) return false;
    this.#seen[slot] = 1;
    if (seq >= this.#end) this.#end = seq + 1;
    return true;
  }

  /** Moves the start of the window to `floor`, treating all lower sequence numbers as received. */
  advanceTo(floor: number): void {
    if (floor - this.#floor >= REPLAY_WINDOW_SIZE) this.#seen.fill(0);
    else for (let n = this.#floor; n < floor; n++) this.#seen[n % REPLAY_WINDOW_SIZE] = 0;
    if (floor > this.#floor) this.#floor = floor;
    if (floor > this.#end) this.#end = floor;
  }

  /** Advances the window to the first sequence number that has not been received. */
  advanceToGap(): void {
    let floor = this.#floor;
    while (floor < this.#end && this.#seen[floor % REPLAY_WINDOW_SIZE] === 1) floor += 1;
    this.advanceTo(floor);
  }

  /**
   * Returns a bitmap of the received sequence numbers. The least significant bit corresponds to the
   * start of the window.
   */
  bits(): Uint8Array {
    const bits = new Uint8Array(Math.ceil((this.#end - this.#floor) / 8));
    for (let i = 0; i < this.#end - this.#floor; i++) {
      if (this.#seen[(this.#floor + i) % REPLAY_WINDOW_SIZE] === 1) bits[i >>> 3]! |= 1 << (i & 7);
    }
    return bits;
  }
}
