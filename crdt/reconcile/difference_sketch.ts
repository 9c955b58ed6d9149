/**
 * Estimates the size of the difference between two states from a 64-byte sketch of each. Every ID
 * adds +1 or -1 to one counter. Subtracting two sketches cancels the shared IDs, and the expected
 * sum of squares is the number of differing IDs (Thorup and Zhang 2004, "Tabulation based
 * 4-universal hashing with applications to second moment estimation"). The relative standard error
 * is sqrt(2 / 64), or 18%.
 *
 * The one-byte counters may wrap, because only their differences matter. Above about 200,000
 * differing entries, the differences wrap too and the estimate is too low.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import type { EntryIndex, SlotWatcher } from "./entry_index.ts";

/**
 * Size of the sketch. Halving the estimation error would take four times as many bytes, which is
 * worthwhile only if the replicas differ by more than 300 entries.
 */
export const SKETCH_BYTES = 64;

/** The top six bits of an entry ID select the counter. This shift extracts them. */
const COUNTER_SHIFT = 32 - 6;
/** Mask for the entry ID bit that selects between incrementing and decrementing a counter. */
const SIGN_BIT = 1 << (COUNTER_SHIFT - 1);

export class DifferenceSketch implements SlotWatcher {
  readonly #index: EntryIndex;
  readonly #counters = new Int8Array(SKETCH_BYTES);

  /** Builds the sketch from `index` and subscribes to its changes. */
  constructor(index: EntryIndex) {
    this.#index = index;
    for (let slot = 0; slot < index.slotsEnd; slot++) {
      if (index.keyAt(slot) !== undefined) this.#add(slot, 1);
    }
    index.subscribe(this);
  }

  write(writer: ByteWriter): void {
    for (const counter of this.#counters) writer.fixed(counter, 1);
  }

  /** Uses a peer's sketch to estimate how many entries differ between the two replicas. */
  estimate(remote: Uint8Array): number {
    let squares = 0;
    for (let i = 0; i < SKETCH_BYTES; i++) {
      const difference = ((this.#counters[i]! - remote[i]!) << 24) >> 24;
      squares += difference * difference;
    }
    return squares;
  }

  filled(slot: number): void {
    this.#add(slot, 1);
  }

  emptied(slot: number): void {
    this.#add(slot, -1);
  }

  #add(slot: number, count: 1 | -1): void {
    const high = this.#index.high[slot]!;
    this.#counters[high >>> COUNTER_SHIFT]! += (high & SIGN_BIT) === 0 ? count : -count;
  }
}

export function readSketch(reader: ByteReader): Uint8Array {
  return reader.raw(SKETCH_BYTES);
}
