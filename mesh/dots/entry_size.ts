/**
 * An estimate of the memory that a node needs for a stored entry.
 *
 * @module
 */
import type { Entry, EntryValue } from "./delta.ts";

/** Memory of an entry and its indexes. It is about 250 bytes in a map, and more in a `sum` map. */
const OVERHEAD_BYTES = 512;

/** The same for an entry with a TTL. It is about 800 bytes with one renewal, or in a `sum` map. */
const EXPIRING_OVERHEAD_BYTES = 1024;

/** A `Ranking` buffers hundreds of removals, which is cheap only for entries up to this length. */
const SMALL_LENGTH_MAX = 2048;

/** V8 stores a string with two bytes per character if any of them is outside Latin-1. */
const TWO_BYTE_CHARACTER = /[\u0100-\uffff]/;

/** Returns the estimated memory use of an entry. It is the same on every node. */
export function entrySizeBytes({ key, value, expiry }: Entry): number {
  const overheadBytes = expiry === undefined ? OVERHEAD_BYTES : EXPIRING_OVERHEAD_BYTES;
  return overheadBytes + contentBytes(key) + contentBytes(value);
}

/** Returns whether an index must release an entry as soon as the entry is removed. */
export function isLarge({ key, value }: Entry): boolean {
  return key.length + value.length > SMALL_LENGTH_MAX;
}

function contentBytes(content: EntryValue): number {
  const isTwoByte = typeof content === "string" && TWO_BYTE_CHARACTER.test(content);
  return isTwoByte ? 2 * content.length : content.length;
}
