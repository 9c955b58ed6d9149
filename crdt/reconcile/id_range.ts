/**
 * Ranges of entry IDs. IDs are ordered as big-endian 64-bit integers, so IDs with a common prefix
 * are adjacent.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import type { EntryId } from "../../lib/entry_id.ts";

/** The half-open ID range [from, to). */
export interface IdRange {
  readonly from: EntryId;
  readonly to: EntryId;
}

export const ID_BYTES = 8;
const HALF_BYTES = 4;
const HALF = 2 ** 32;

/** The lowest ID. */
export const START: EntryId = { high: 0, low: 0 };

/** Exclusive upper bound of all IDs. Not itself a valid ID. */
export const END: EntryId = { high: HALF, low: 0 };

export const ALL: IdRange = { from: START, to: END };

export function compareIds(a: EntryId, b: EntryId): number {
  return a.high - b.high || a.low - b.low;
}

/** Returns the byte at `position` (0 to 7). */
export function byteOf({ high, low }: EntryId, position: number): number {
  const half = position < HALF_BYTES ? high : low;
  return (half >>> (24 - 8 * (position % HALF_BYTES))) & 0xff;
}

/**
 * Returns a copy of the ID with the byte at `position` set to `byte`. That byte must be zero in the
 * original ID.
 */
export function withByte({ high, low }: EntryId, position: number, byte: number): EntryId {
  if (position < HALF_BYTES) return { high: high + byte * 2 ** (24 - 8 * position), low };
  return { high, low: low + byte * 2 ** (56 - 8 * position) };
}

/** Returns the length of the common prefix of two IDs (0 to 8 bytes). */
export function sharedBytes(a: EntryId, b: EntryId): number {
  let shared = 0;
  while (shared < ID_BYTES && byteOf(a, shared) === byteOf(b, shared)) shared += 1;
  return shared;
}

/** Zeroes all but the first `bytes` bytes of an ID. */
export function truncateId({ high, low }: EntryId, bytes: number): EntryId {
  if (bytes > HALF_BYTES) return { high, low: low - (low % 256 ** (ID_BYTES - bytes)) };
  return { high: high - (high % 256 ** (HALF_BYTES - bytes)), low: 0 };
}

/**
 * Encodes sorted IDs, omitting the prefix shared by the whole range.
 *
 * ```text
 * ids   count, then the remaining bytes of each ID in little-endian order
 * ```
 */
export function writeIds(writer: ByteWriter, range: IdRange, ids: readonly EntryId[]): void {
  const bytes = ID_BYTES - commonBytes(range);
  writer.number(ids.length);
  for (const { high, low } of ids) {
    writer.fixed(low, Math.min(bytes, HALF_BYTES));
    if (bytes > HALF_BYTES) writer.fixed(high, bytes - HALF_BYTES);
  }
}

/**
 * Decodes the output of {@linkcode writeIds}. Calls `reader.fail()` if the IDs are unsorted or
 * outside `range`.
 */
export function readIds(reader: ByteReader, range: IdRange): EntryId[] {
  const common = commonBytes(range);
  const bytes = ID_BYTES - common;
  const base = truncateId(range.from, common);
  const ids: EntryId[] = [];
  let above = range.from;
  for (let count = reader.count(bytes); count > 0; count--) {
    const low = base.low + reader.fixed(Math.min(bytes, HALF_BYTES));
    const high = base.high + (bytes > HALF_BYTES ? reader.fixed(bytes - HALF_BYTES) : 0);
    const id = { high, low };
    if (compareIds(id, above) < 0 || compareIds(id, range.to) >= 0) reader.fail();
    ids.push(id);
    above = successor(id);
  }
  return ids;
}

/**
 * Returns the length in bytes of the prefix shared by all IDs in `range`. The result is at most 7,
 * so every encoded ID keeps at least one byte.
 */
function commonBytes({ from, to }: IdRange): number {
  const last =
    to.low > 0 ? { high: to.high, low: to.low - 1 } : { high: to.high - 1, low: HALF - 1 };
  return Math.min(sharedBytes(from, last), ID_BYTES - 1);
}

function successor({ high, low }: EntryId): EntryId {
  return low === HALF - 1 ? { high: high + 1, low: 0 } : { high, low: low + 1 };
}
