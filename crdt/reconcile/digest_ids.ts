/**
 * Short IDs: the first 4 to 8 bytes of an entry ID, just long enough to make collisions rare.
 *
 * With n local and m remote entries, each of the n * m pairs collides on b bytes with probability
 * 2^(-8b). The length is the smallest b for which n * m / 2^(8b) is below 1/1000.
 *
 * ```text
 * page        from, to (4-byte ID prefixes; `to` is exclusive, and 0 means the end), short IDs
 * missing     short IDs
 * short IDs   length, then for each ID: delta-encoded first 4 bytes, remaining bytes
 * ```
 *
 * Deltas shrink as the set grows: an ID costs 4 bytes with 10,000 entries and 5 with a million.
 *
 * @module
 */
import { type ByteReader, ByteWriter, numberBytes } from "../../lib/bytes.ts";
import { type EntryId, equalIds } from "../../lib/entry_id.ts";
import { compareIds, END, ID_BYTES, type IdRange, truncateId } from "./id_range.ts";
import type { Reconcilable } from "./reconcilable.ts";

const HIGH_BYTES = 4;
const HIGH_END = END.high;

/** Upper limit on the expected number of collisions between truncated entry IDs. */
const EXPECTED_COLLISIONS_MAX = 1e-3;

/** Page header size: the ID range bounds plus the ID length. */
const PAGE_HEADER_BYTES = 2 * HIGH_BYTES + 1;

/** Limits on the size and number of pages in one response. */
export interface PageLimits {
  readonly bytesMax: number;
  readonly pagesMax: number;
}

/** Returns the ID length, in bytes, that makes collisions unlikely for the given entry counts. */
export function shortIdBytes(local: number, remote: number): number {
  let bytes = HIGH_BYTES;
  while (bytes < ID_BYTES && local * remote >= EXPECTED_COLLISIONS_MAX * 256 ** bytes) bytes += 1;
  return bytes;
}

/**
 * Encodes the truncated entry IDs of `state` as pages, starting from the 4-byte ID prefix `start`.
 *
 * @param remote The peer's entry count.
 * @param extraBytes Number of bytes by which to lengthen each truncated ID.
 * @returns The message bodies and the cursor of the next page, which is 0 after the last page.
 */
export function listShortIds(
  state: Reconcilable,
  start: number,
  remote: number,
  extraBytes: number,
  limits: PageLimits,
): { readonly pages: readonly Uint8Array[]; readonly next: number } {
  const local = state.index.count;
  const bytes = Math.min(ID_BYTES, shortIdBytes(local, remote) + extraBytes);
  // The peer's entries for a page must fit in one response, so size the ID ranges for the larger
  // replica.
  const idsMax = Math.floor((limits.bytesMax - PAGE_HEADER_BYTES) / (bytes + 1));
  const width = Math.max(1, Math.floor((HIGH_END * idsMax) / Math.max(1, local, remote)));
  const pages: Uint8Array[] = [];
  let from = start;
  while (from < HIGH_END && pages.length < limits.pagesMax) {
    const { page, to } = buildPage(state, from, Math.min(HIGH_END, from + width), bytes, limits);
    pages.push(page);
    from = to;
  }
  return { pages, next: from % HIGH_END };
}

/** Lists as many IDs in the range [from, to) as fit in one page. */
function buildPage(
  state: Reconcilable,
  from: number,
  to: number,
  bytes: number,
  limits: PageLimits,
) {
  const shortIds: EntryId[] = [];
  const budget = new ShortIdBudget(bytes, limits.bytesMax - PAGE_HEADER_BYTES);
  let end = to;
  for (const { id } of state.trie.within(rangeOf(from, to))) {
    const shortId = truncateId(id, bytes);
    // If several local entries have the same short ID, list that ID only once.
    if (shortIds.length > 0 && equalIds(shortIds.at(-1)!, shortId)) continue;
    if (!budget.take(shortId)) {
      end = shortId.high;
      break;
    }
    shortIds.push(shortId);
  }
  // Always advance by at least one 4-byte prefix. If the IDs with that prefix do not fit in one
  // page, the rest are omitted. This happens only with forged IDs, and at worst it causes redundant
  // transfers.
  end = Math.max(end, from + 1);
  const writer = new ByteWriter().fixed(from).fixed(end % HIGH_END);
  const covered = shortIds.filter(({ high }) => high < end);
  writeShortIds(writer, bytes, covered);
  return { page: writer.finish(), to: end };
}

/**
 * Reads a page of the peer's truncated entry IDs and compares it with `state`.
 *
 * @returns The slots of the entries to send, and encoded requests for the entries to fetch. Returns
 *   `undefined` if the page is malformed.
 */
export function comparePage(state: Reconcilable, page: ByteReader, limits: PageLimits) {
  const from = page.fixed();
  const to = page.fixed() || HIGH_END;
  const { bytes, shortIds } = readShortIds(page);
  if (!page.end || to <= from) return undefined;
  if (shortIds.some(({ high }) => high < from || high >= to)) return undefined;
  const toSend: number[] = [];
  const missingIds: EntryId[] = [];
  let at = 0;
  let matched = -1;
  for (const { id, slot } of state.trie.within(rangeOf(from, to))) {
    const shortId = truncateId(id, bytes);
    for (; at < shortIds.length && compareIds(shortIds[at]!, shortId) < 0; at++) {
      if (at !== matched) missingIds.push(shortIds[at]!);
    }
    if (at < shortIds.length && equalIds(shortIds[at]!, shortId)) matched = at;
    else toSend.push(slot);
  }
  for (; at < shortIds.length; at++) if (at !== matched) missingIds.push(shortIds[at]!);
  return { toSend, requests: encodeRequests(bytes, missingIds, limits) };
}

/**
 * Reads a request for entries and returns their slots in the index. Returns `undefined` if the
 * request is malformed.
 */
export function findRequested(state: Reconcilable, request: ByteReader): number[] | undefined {
  const { bytes, shortIds } = readShortIds(request);
  if (!request.end) return undefined;
  return shortIds.flatMap((from) =>
    Array.from(state.trie.within({ from, to: nextPrefix(from, bytes) }), ({ slot }) => slot),
  );
}

/** Tracks how many more short IDs fit in a message. */
class ShortIdBudget {
  readonly #bytes: number;
  #left: number;
  #last = 0;

  constructor(bytes: number, bytesMax: number) {
    this.#bytes = bytes;
    this.#left = bytesMax;
  }

  take({ high }: EntryId): boolean {
    this.#left -= numberBytes(high - this.#last) + this.#bytes - HIGH_BYTES;
    this.#last = high;
    return this.#left >= 0;
  }
}

function encodeRequests(
  bytes: number,
  shortIds: readonly EntryId[],
  limits: PageLimits,
): Uint8Array[] {
  const written: Uint8Array[] = [];
  for (let at = 0; at < shortIds.length && written.length < limits.pagesMax;) {
    const budget = new ShortIdBudget(bytes, limits.bytesMax - 1);
    const start = at;
    while (at < shortIds.length && budget.take(shortIds[at]!)) at += 1;
    const writer = new ByteWriter();
    writeShortIds(writer, bytes, shortIds.slice(start, at));
    written.push(writer.finish());
  }
  return written;
}

function writeShortIds(writer: ByteWriter, bytes: number, shortIds: readonly EntryId[]): void {
  writer.fixed(bytes, 1);
  let last = 0;
  for (const { high, low } of shortIds) {
    writer.number(high - last);
    if (bytes > HIGH_BYTES) writer.fixed(low >>> (8 * (ID_BYTES - bytes)), bytes - HIGH_BYTES);
    last = high;
  }
}

/**
 * Reads short IDs until the end of the input. Calls `reader.fail()` unless they are in strictly
 * ascending order.
 */
function readShortIds(reader: ByteReader): { bytes: number; shortIds: EntryId[] } {
  const bytes = reader.fixed(1);
  if (bytes < HIGH_BYTES || bytes > ID_BYTES) reader.fail();
  const shortIds: EntryId[] = [];
  let last: EntryId | undefined;
  while (reader.remaining > 0) {
    const high = (last?.high ?? 0) + reader.number();
    const rest = bytes > HIGH_BYTES ? reader.fixed(bytes - HIGH_BYTES) : 0;
    const shortId = { high, low: rest * 256 ** (ID_BYTES - bytes) };
    if (high >= HIGH_END || (last !== undefined && compareIds(last, shortId) >= 0)) reader.fail();
    shortIds.push(shortId);
    last = shortId;
  }
  return { bytes, shortIds };
}

/**
 * Returns the exclusive upper bound of the ID range that shares the given ID's prefix. `bytes` is
 * the prefix length.
 */
function nextPrefix({ high, low }: EntryId, bytes: number): EntryId {
  const above = low + 256 ** (ID_BYTES - bytes);
  return above < HIGH_END ? { high, low: above } : { high: high + 1, low: 0 };
}

function rangeOf(from: number, to: number): IdRange {
  return { from: { high: from, low: 0 }, to: { high: to, low: 0 } };
}
