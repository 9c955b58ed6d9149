/**
 * Maps an ID to its coded symbols: always index 0, and each index i > 0 independently with
 * probability about 1 / (1 + i / 2) (Yang, Gilad and Alizadeh 2024, "Practical Rateless Set
 * Reconciliation", section 4.2). The ID is the seed, so both sides compute the same indexes.
 *
 * The walk jumps directly between mapped indexes: from i, it skips all indexes up to j with
 * probability ((i + 1.5) / (j + 1.5))^2. About 2 ln(m) indexes are below m. Only correctly rounded
 * IEEE 754 operations are used, so the results are identical on every platform.
 *
 * ```text
 * walk = low; index = 0
 * repeat: walk += high | 1; index = symbolAfter(index, walk)
 * ```
 *
 * @module
 */
import { mix32 } from "../../lib/entry_id.ts";

/** Size of the checksum that identifies symbols containing a single ID. See riblt_decoder.ts. */
export const CHECKSUM_BYTES = 2;

/**
 * Returns the index of the next coded symbol after `index` that includes a given entry ID. The
 * result may far exceed 2^32.
 *
 * @param walk Current 32-bit state of the pseudorandom generator seeded by the ID. The caller
 *   advances it between calls.
 */
export function symbolAfter(index: number, walk: number): number {
  // The argument of the square root is in [1, 2^32], so the factor is at least 1. The factor does
  // not depend on `index`, which lets the CPU pipeline successive steps and doubles the speed.
  const factor = 0x1_0000 / Math.sqrt((mix32(walk) >>> 0) + 1);
  return Math.floor((index + 1.5) * factor - 0.5);
}

/** Returns whether the ID maps to the symbol at `index`. */
export function isMapped(high: number, low: number, index: number): boolean {
  let walk = low;
  let at = 0;
  while (at < index) {
    walk = (walk + (high | 1)) | 0;
    at = symbolAfter(at, walk);
  }
  return at === index;
}

/**
 * Returns a nonlinear checksum of an ID. It is nonzero for ID 0, so an empty symbol never looks
 * like an ID.
 */
export function checksum(high: number, low: number): number {
  return mix32(mix32(high ^ 0x5bd1e995) + low) >>> (32 - 8 * CHECKSUM_BYTES);
}
