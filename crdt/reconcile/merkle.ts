/**
 * Reconciliation by comparing hash trees from the root down (Merkle 1987, "A Digital Signature
 * Based on a Conventional Encryption Function"; for anti-entropy: DeCandia et al. 2007, "Dynamo:
 * Amazon's Highly Available Key-value Store").
 *
 * ```text
 * root     strategy, 3, the hash of all ids
 * hashes   strategy, 4, level, for each node: its prefix, the hashes of its 16 children
 * ids      strategy, 5, level, for each node: its prefix, the ids below it
 * ```
 *
 * For each node whose hash differs, the receiver responds with the child hashes, or with its IDs at
 * a leaf. The receiver of IDs sends and requests entries. Each response descends one level, so the
 * tree depth bounds the length of an exchange even if the hashes are wrong. A node that is empty on
 * one side is resolved immediately: its entries are sent, or requested with an empty list.
 *
 * A node is an ID range, and its hash ({@linkcode hashOf}) is independent of the subtree's shape.
 * The two trees may therefore differ in depth, and sessions are stateless.
 *
 * A node is identified by the common prefix of its IDs: one hex digit per level, packed two per
 * byte.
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
  START,
  withByte,
  writeIds,
} from "./id_range.ts";
import { EMPTY_HASH, hashOf, hashOfAll } from "./id_trie.ts";
import { respondToListings, type Listing, listingOf, paginate } from "./listing.ts";
import {
  type ReceiveResult,
  MESSAGE_BYTES_MIN,
  type Strategy,
  STRATEGY_CODES,
} from "./strategy.ts";
import { HEADER_BYTES, message, FIRST_STRATEGY_KIND, refused } from "./entry_transfer.ts";

const CODE = STRATEGY_CODES.merkle;
const ROOT = FIRST_STRATEGY_KIND;
const HASHES = FIRST_STRATEGY_KIND + 1;
const IDS = FIRST_STRATEGY_KIND + 2;

const LEVEL_MAX = 16;
const CHILDREN = 16;

/** Size of the fields that precede a list of IDs: tree level, node prefix and ID count. */
const LISTING_HEADER_BYTES = 1 + ID_BYTES + 1;

/**
 * Maximum number of IDs to list per tree node. The list must fit within the smallest message size
 * limit. Larger buckets are split further, which is rare because this is twice the mean bucket
 * size.
 */
const IDS_MAX = Math.floor((MESSAGE_BYTES_MIN - HEADER_BYTES - LISTING_HEADER_BYTES) / ID_BYTES);

/** A tree node, identified by its level and the lowest ID in its range. */
interface Prefix {
  readonly level: number;
  readonly from: EntryId;
}

interface Mismatches {
  /** Merkle tree nodes whose children still have to be compared. */
  readonly prefixes: Prefix[];
  /**
   * Lists of local entry IDs, one for each tree node that is empty or small enough to list in full.
   */
  readonly local: Listing[];
  /** The peer's entry IDs, where known, grouped by tree node. */
  readonly remote: Listing[];
}

export const merkle: Strategy = {
  name: "merkle",
  createSession: (state, limits) => new MerkleSession(state, limits),
};

class MerkleSession extends BaseSession {
  protected override readonly code = CODE;
  #rotation = 0;

  override begin(): readonly Uint8Array[] {
    const writer = message(CODE, ROOT);
    writeId(writer, hashOfAll(this.state.index));
    return [writer.finish()];
  }

  protected override handle(kind: number, reader: ByteReader): ReceiveResult {
    if (kind === ROOT) return this.#receiveRoot(reader);
    if (kind === HASHES) return this.#receiveHashes(reader);
    return kind === IDS ? this.#receiveIds(reader) : refused("malformed");
  }

  #receiveRoot(reader: ByteReader): ReceiveResult {
    const hash = readId(reader);
    if (!reader.end) return refused("malformed");
    const found: Mismatches = { prefixes: [], local: [], remote: [] };
    this.#compare({ level: 0, from: START }, END, hash, found);
    return this.#respond(0, found);
  }

  #receiveHashes(reader: ByteReader): ReceiveResult {
    const received: { prefix: Prefix; hash: EntryId; to: EntryId }[] = [];
    const level = readPrefixes(reader, LEVEL_MAX - 1, (parent) => {
      for (let digit = 0; digit < CHILDREN; digit++) {
        const prefix = { level: parent.level + 1, from: childStartOf(parent, digit) };
        received.push({ prefix, to: childStartOf(parent, digit + 1), hash: readId(reader) });
      }
    });
    if (level === undefined) return refused("malformed");
    const found: Mismatches = { prefixes: [], local: [], remote: [] };
    for (const { prefix, to, hash } of received) this.#compare(prefix, to, hash, found);
    return this.#respond(level + 1, found);
  }

  #receiveIds(reader: ByteReader): ReceiveResult {
    const remote: Listing[] = [];
    const level = readPrefixes(reader, LEVEL_MAX, (prefix) => {
      const range = rangeOf(prefix);
      remote.push({ ...range, ids: readIds(reader, range) });
    });
    if (level === undefined) return refused("malformed");
    return this.#respond(level, { prefixes: [], local: [], remote });
  }

  #compare(prefix: Prefix, to: EntryId, remote: EntryId, found: Mismatches): void {
    const { trie } = this.state;
    const range = { from: prefix.from, to };
    const sum = trie.sum(range);
    if (equalIds(hashOf(sum), remote)) return;
    if (equalIds(remote, EMPTY_HASH)) {
      found.remote.push({ ...range, ids: [] });
    } else if (sum.count === 0 || (prefix.level >= trie.depth && sum.count <= IDS_MAX)) {
      found.local.push(listingOf(this.state, range));
    } else found.prefixes.push(prefix);
  }

  /**
   * Builds the replies for tree nodes whose hashes differ.
   *
   * @param level Tree level of the nodes in `found`.
   */
  #respond(level: number, found: Mismatches): ReceiveResult {
    const begin = (kind: number) => () => message(CODE, kind).fixed(level, 1);
    const queries = [
      ...paginate(found.prefixes, this.limits, begin(HASHES), (writer, prefix) => {
        writePrefix(writer, prefix);
        for (let digit = 0; digit < CHILDREN; digit++) {
          const range = { from: childStartOf(prefix, digit), to: childStartOf(prefix, digit + 1) };
          writeId(writer, hashOf(this.state.trie.sum(range)));
        }
      }),
      ...paginate(found.local, this.limits, begin(IDS), (writer, listing) => {
        writePrefix(writer, { level, from: listing.from });
        writeIds(writer, listing, listing.ids);
      }),
    ];
    return respondToListings(
      this.state,
      CODE,
      this.limits,
      this.#rotation++,
      queries,
      found.remote,
    );
  }
}

/**
 * Returns the lowest ID in the child node selected by the hex digit `digit`. Passing 16 returns the
 * end of the parent's range.
 */
function childStartOf({ level, from }: Prefix, digit: number): EntryId {
  if (level < 8) return { high: from.high + digit * 2 ** (28 - 4 * level), low: 0 };
  const low = from.low + digit * 2 ** (60 - 4 * level);
  return low < END.high ? { high: from.high, low } : { high: from.high + 1, low: 0 };
}

function rangeOf(prefix: Prefix): IdRange {
  if (prefix.level === 0) return ALL;
  const { level, from } = prefix;
  return { from, to: childStartOf({ level: level - 1, from }, 1) };
}

function writePrefix(writer: ByteWriter, { level, from }: Prefix): void {
  for (let position = 0; position < level / 2; position++) writer.fixed(byteOf(from, position), 1);
}

function readPrefix(reader: ByteReader, level: number): Prefix {
  let from = START;
  for (let position = 0; position < level / 2; position++) {
    const byte = reader.fixed(1);
    // Each tree level adds four bits to the prefix. At an odd level, the low four bits of the last
    // byte are padding and must be zero.
    if (position + 1 > level / 2 && byte % CHILDREN > 0) reader.fail();
    from = withByte(from, position, byte);
  }
  return { level, from };
}

/**
 * Reads the tree level and the node prefixes from a message. Calls `read` to read the payload that
 * follows each prefix.
 *
 * @returns The tree level, or `undefined` if the message is malformed.
 */
function readPrefixes(
  reader: ByteReader,
  levelMax: number,
  read: (prefix: Prefix) => void,
): number | undefined {
  const level = reader.fixed(1);
  if (level > levelMax || reader.remaining === 0) return undefined;
  let before: Prefix | undefined;
  while (reader.remaining > 0) {
    const prefix = readPrefix(reader, level);
    if (before !== undefined && compareIds(prefix.from, before.from) <= 0) reader.fail();
    read(prefix);
    before = prefix;
  }
  return reader.end ? level : undefined;
}
