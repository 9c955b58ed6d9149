/**
 * Range-based set reconciliation (Meyer 2023, "Range-Based Set Reconciliation", arXiv 2212.13567).
 * Both sides compare hashes of ID ranges. A differing range is recursively split into parts with
 * equal ID counts until it is small enough to list.
 *
 * ```text
 * ranges   strategy, 3, then for each range in ascending order: end, content
 * end      one byte: content type + 3 * (prefix length shared with the previous bound + 9 * length),
 *          then the unshared bytes without trailing zeros; length 0 means the end of the ID space
 * content  0 = none (equal or not compared), 1 = hash, 2 = IDs
 * ```
 *
 * For each differing hash, the receiver responds with the hashes of eight subranges or with its
 * IDs. The receiver of IDs sends and requests entries. An exchange ends after about log8(n)
 * messages even if the hashes are wrong, or twice as many if the two sides occupy disjoint ranges.
 * A range that is empty on one side is resolved immediately. Sessions are stateless.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { type EntryId, equalIds, readId, writeId } from "../../lib/entry_id.ts";
import { BaseSession } from "./base_session.ts";
import {
  ALL,
  byteOf,
  compareIds,
  END,
  ID_BYTES,
  type IdRange,
  readIds,
  sharedBytes,
  START,
  truncateId,
  withByte,
  writeIds,
} from "./id_range.ts";
import { EMPTY_HASH, hashOf, type IdSum } from "./id_trie.ts";
import { respondToListings, type Listing, listingOf, paginate } from "./listing.ts";
import { type ReceiveResult, type Strategy, STRATEGY_CODES } from "./strategy.ts";
import { message, FIRST_STRATEGY_KIND, refused } from "./entry_transfer.ts";

const CODE = STRATEGY_CODES.range_based;
const RANGES = FIRST_STRATEGY_KIND;

/**
 * Number of subranges into which a differing range is split. A higher value saves round trips but
 * costs more bytes.
 */
const BRANCHING_FACTOR = 8;

/** Listing up to this many IDs is cheaper than splitting the range again. */
const IDS_MAX = 16;

/** Tag for an ID range that needs no comparison and carries no data. */
const SKIP = 0;
/** Wire tag for a range summarized by a hash of its IDs. */
const HASH = 1;
/** Tag for a range sent as an explicit ID list. */
const IDS = 2;
const TAG_COUNT = 3;

type RangeSummary =
  | (IdRange & { readonly kind: typeof HASH; readonly hash: EntryId })
  | (Listing & { readonly kind: typeof IDS });

export const rangeBased: Strategy = {
  name: "range_based",
  createSession: (state, limits) => new RangeBasedSession(state, limits),
};

/** A range-based session. Subclasses may replace the fingerprint function. */
export class RangeBasedSession extends BaseSession {
  protected override readonly code: number = CODE;
  #rotation = 0;

  override begin(): readonly Uint8Array[] {
    const { count, digest } = this.state.index;
    return this.#write([{ ...ALL, kind: HASH, hash: this.fingerprint(ALL, { count, ...digest }) }]);
  }

  /** Hashes the local IDs in a range. Must return `EMPTY_HASH` if there are none. */
  protected fingerprint(_range: IdRange, sum: IdSum): EntryId {
    return hashOf(sum);
  }

  protected override handle(kind: number, reader: ByteReader): ReceiveResult {
    const summaries = kind === RANGES ? readSummaries(reader) : undefined;
    return summaries === undefined ? refused("malformed") : this.#respond(summaries);
  }

  #respond(summaries: readonly RangeSummary[]): ReceiveResult {
    const local: RangeSummary[] = [];
    const remote: Listing[] = [];
    for (const summary of summaries) {
      if (summary.kind === IDS) remote.push(summary);
      else this.#compare(summary, summary.hash, local, remote);
    }
    const queries = this.#write(local);
    return respondToListings(this.state, CODE, this.limits, this.#rotation++, queries, remote);
  }

  #compare({ from, to }: IdRange, hash: EntryId, local: RangeSummary[], remote: Listing[]): void {
    const sum = this.state.trie.sum({ from, to });
    if (equalIds(this.fingerprint({ from, to }, sum), hash)) return;
    if (equalIds(hash, EMPTY_HASH)) remote.push({ from, to, ids: [] });
    else if (sum.count > IDS_MAX) local.push(...this.#split({ from, to }, sum.count));
    else local.push({ ...listingOf(this.state, { from, to }), kind: IDS });
  }

  /**
   * Splits `range` into subranges with equal numbers of local IDs. `count` is the total number of
   * IDs in the range.
   */
  #split(range: IdRange, count: number): RangeSummary[] {
    const { trie } = this.state;
    const first = trie.rank(range.from);
    const parts: RangeSummary[] = [];
    let { from } = range;
    for (let part = 1; part <= BRANCHING_FACTOR; part++) {
      const to =
        part === BRANCHING_FACTOR
          ? range.to
          : this.#boundAt(first + Math.floor((count * part) / BRANCHING_FACTOR));
      const hash = this.fingerprint({ from, to }, trie.sum({ from, to }));
      parts.push({ from, to, kind: HASH, hash });
      from = to;
    }
    return parts;
  }

  /**
   * Returns the shortest ID prefix that splits the sorted IDs at index `rank`. Both sides must be
   * nonempty.
   */
  #boundAt(rank: number): EntryId {
    const before = this.state.trie.at(rank - 1);
    const after = this.state.trie.at(rank);
    return truncateId(after, sharedBytes(before, after) + 1);
  }

  #write(summaries: readonly RangeSummary[]): Uint8Array[] {
    return paginate(summaries, this.limits, () => message(CODE, RANGES), writeSummary);
  }
}

/**
 * Writes an ID range with its hash or ID list.
 *
 * @param previous The preceding range in the same message.
 */
function writeSummary(
  writer: ByteWriter,
  summary: RangeSummary,
  previous: RangeSummary | undefined,
): void {
  const reached = previous?.to ?? START;
  if (!equalIds(reached, summary.from)) writeBound(writer, SKIP, reached, summary.from);
  writeBound(writer, summary.kind, summary.from, summary.to);
  if (summary.kind === HASH) writeId(writer, summary.hash);
  else writeIds(writer, summary, summary.ids);
}

/** Decodes the ranges in a message. Returns `undefined` if the message is malformed. */
function readSummaries(reader: ByteReader): RangeSummary[] | undefined {
  const summaries: RangeSummary[] = [];
  let from = START;
  let skipped = false;
  while (reader.remaining > 0) {
    const { kind, to } = readBound(reader, from);
    if (from === END || compareIds(to, from) <= 0 || (skipped && kind === SKIP)) reader.fail();
    if (kind === HASH) summaries.push({ from, to, kind, hash: readId(reader) });
    if (kind === IDS) summaries.push({ from, to, kind, ids: readIds(reader, { from, to }) });
    from = to;
    skipped = kind === SKIP;
  }
  return reader.end && !skipped && summaries.length > 0 ? summaries : undefined;
}

function writeBound(writer: ByteWriter, kind: number, before: EntryId, bound: EntryId): void {
  const { shared, bytes } = lengthsOf(before, bound);
  writer.fixed(kind + TAG_COUNT * (shared + (ID_BYTES + 1) * bytes), 1);
  for (let position = shared; position < bytes; position++) {
    writer.fixed(byteOf(bound, position), 1);
  }
}

function readBound(reader: ByteReader, before: EntryId): { kind: number; to: EntryId } {
  const head = reader.fixed(1);
  const kind = head % TAG_COUNT;
  const lengths = Math.floor(head / TAG_COUNT);
  const shared = lengths % (ID_BYTES + 1);
  const bytes = Math.floor(lengths / (ID_BYTES + 1));
  if (lengths === 0) return { kind, to: END };
  let to = truncateId(before, shared);
  for (let position = shared; position < bytes; position++) {
    to = withByte(to, position, reader.fixed(1));
  }
  const canonical = lengthsOf(before, to);
  if (shared !== canonical.shared || bytes !== canonical.bytes) reader.fail();
  return { kind, to };
}

/** Returns the length of `bound` in bytes and the length of the prefix it shares with `before`. */
function lengthsOf(before: EntryId, bound: EntryId): { shared: number; bytes: number } {
  if (bound.high === END.high) return { shared: 0, bytes: 0 };
  let bytes = ID_BYTES;
  while (bytes > 0 && byteOf(bound, bytes - 1) === 0) bytes -= 1;
  return { shared: Math.min(sharedBytes(before, bound), bytes), bytes };
}
