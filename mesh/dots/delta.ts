/**
 * The unit of replication and persistence of a dot store, and its binary encoding.
 *
 * A delta is encoded as one or more pages. A section that does not fit in a page continues in the
 * next one, with the same header.
 *
 * ```text
 * page      section*
 * section   writer, requires, seq, item*, 0
 * item      1, first removed sequence number, number of further removed ones
 *           2, ID of the node that wrote the following entries
 *           3 (text value) or 4 (binary value), sequence number, time, key, value
 *           5, deadline and retention time of the next entry
 *           6, deadline of the next entry, time since its retention ended
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { type HlcTimestamp, readTime, writeTime } from "../../lib/hybrid_logical_clock.ts";
import type { VersionVector } from "../../lib/version_vector.ts";

/** A stored value. Strings stay unencoded because they use less memory than byte arrays. */
export type EntryValue = string | Uint8Array;

/** The end of an entry's lifetime. */
export interface Expiry {
  /** Time from which reads omit the entry, as an integer. Only a renewal can move it. */
  readonly deadlineMs: number;
  /**
   * Remaining time for which a replica must store the entry, whatever its wall clock shows. It is
   * negative if the entry has been stored for longer than that.
   */
  readonly retentionMs: number;
}

/** An immutable write. The pair `(writer, seq)` is its dot, which identifies it globally. */
export interface Entry extends HlcTimestamp {
  readonly writer: string;
  readonly seq: number;
  /** The key index may replace this string with an equal one. */
  key: string;
  readonly value: EntryValue;
  /**
   * The entry's expiry, which is absent if the entry is permanent. The node that stores the entry
   * replaces this field with a `Countdown`, whose `retentionMs` decreases over time.
   */
  expiry?: Expiry;
}

/** An inclusive range of sequence numbers. */
export type SeqRange = readonly [first: number, last: number];

/** The part of a delta that concerns one writer's dots. */
export interface DeltaSection {
  readonly writer: string;
  /** The receiver must have seen this sequence number before it merges the delta. */
  readonly requires: number;
  /** Merging advances the receiver's context to this sequence number. 0 leaves it unchanged. */
  readonly seq: number;
  /** Dots that were overwritten or deleted, in ascending order. May be iterated repeatedly. */
  readonly removed: Iterable<SeqRange>;
  /** New entries, in ascending order of sequence number. */
  readonly entries: readonly Entry[];
}

/** A set of changes that must be merged as a whole. It has at most one section per writer. */
export type Delta = readonly DeltaSection[];

/** Target size of a page. A larger entry gets a page of its own. */
const PAGE_BYTES = 32 * 1024;

/** Sizes the initial buffer of a page, so that it seldom has to grow more than twice. */
const ENTRY_BYTES_TYPICAL = 64;

/** Limit on the names of writers and nodes, which are repeated on every page. */
const NAME_LENGTH_MAX = 256;

/**
 * Maximum size of an encoded key and value. This node could receive a larger entry, but could not
 * fit it in a message to another peer.
 */
const ENTRY_BYTES_MAX = 125 * 1024;

/** Limit on a received retention time, so that arithmetic on it stays within safe integers. */
const RETENTION_MS_MAX = 2 ** 48;

const END = 0;
const REMOVED = 1;
const NODE = 2;
const TEXT_ENTRY = 3;
const BYTES_ENTRY = 4;
const EXPIRY = 5;
const OVERDUE_EXPIRY = 6;

/**
 * Returns a delta that has no changes and depends on every dot in `context`. Requests such as
 * `pull` use it to send a context to a peer.
 */
export function requirement(context: VersionVector): Delta {
  return Array.from(context, ([writer, requires]) => ({
    writer,
    requires,
    seq: 0,
    removed: [],
    entries: [],
  }));
}

/** Returns the context that a replica needs in order to merge `delta`. */
export function requiredContext(delta: Delta): VersionVector {
  return new Map(delta.map(({ writer, requires }) => [writer, requires]));
}

/** One page of an encoded delta. */
export interface Page {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Returns the number of entries of all writers in a delta. */
export function countEntries(delta: Delta): number {
  return delta.reduce((sum, { entries }) => sum + entries.length, 0);
}

/**
 * Copies a delta for another replica in the same process. Replicas must not share an entry, because
 * each stores its own countdown in the entry and sorts by it.
 */
export function copyDelta(delta: Delta): Delta {
  return delta.map((section) => ({ ...section, entries: section.entries.map(copyEntry) }));
}

/**
 * Encodes a delta lazily. Always yields at least one page.
 *
 * @param scratch A buffer to encode into, which saves allocations. Each page is then a view of it,
 *   which is valid only until the next one is requested.
 */
export function* encodeDelta(delta: Delta, scratch?: ByteWriter): Generator<Page, void> {
  const page =
    scratch?.clear() ??
    new ByteWriter(Math.min((1 + countEntries(delta)) * ENTRY_BYTES_TYPICAL, PAGE_BYTES));
  const finishPage = (isLast = false): Page => ({
    bytes: scratch === undefined ? page.finish() : page.view(0),
    isLast,
  });
  for (const section of delta) {
    if (page.length >= PAGE_BYTES) {
      yield finishPage();
      page.clear();
    }
    writeHeader(page, section);
    let node: string | undefined;
    for (const [first, last] of section.removed) {
      if (page.length >= PAGE_BYTES) {
        page.number(END);
        yield finishPage();
        writeHeader(page.clear(), section);
      }
      page
        .number(REMOVED)
        .number(first)
        .number(last - first);
    }
    for (const entry of section.entries) {
      if (page.length + entry.key.length + entry.value.length >= PAGE_BYTES) {
        page.number(END);
        yield finishPage();
        writeHeader(page.clear(), section);
        node = undefined;
      }
      if (entry.node !== node) page.number(NODE).text((node = entry.node));
      writeEntry(page, entry);
    }
    page.number(END);
  }
  yield finishPage(true);
}

function writeHeader(page: ByteWriter, { writer, requires, seq }: DeltaSection): void {
  page.text(writer).number(requires).number(seq);
}

function writeEntry(page: ByteWriter, entry: Entry): void {
  const { seq, key, value, expiry } = entry;
  if (expiry !== undefined) {
    const retentionMs = Math.ceil(expiry.retentionMs);
    page.number(retentionMs < 0 ? OVERDUE_EXPIRY : EXPIRY);
    page.number(expiry.deadlineMs).number(Math.abs(retentionMs));
  }
  writeTime(page.number(typeof value === "string" ? TEXT_ENTRY : BYTES_ENTRY).number(seq), entry);
  if (typeof value === "string") page.text(key).text(value);
  else page.text(key).bytes(value);
}

interface GrowingSection extends DeltaSection {
  readonly removed: SeqRange[];
  readonly entries: Entry[];
}

/** Reassembles a delta from its pages. */
export class DeltaDecoder {
  readonly #sections = new Map<string, GrowingSection>();

  /** The pages decoded so far. The delta may be merged only after the last page has been added. */
  get delta(): Delta {
    return [...this.#sections.values()];
  }

  /** Decodes the next page. Returns false if it is malformed; the delta must then be discarded. */
  add(page: Uint8Array): boolean {
    const reader = new ByteReader(page);
    while (reader.remaining > 0) {
      const writer = readName(reader);
      const requires = reader.number();
      const seq = reader.number();
      const section = this.#sections.get(writer) ?? {
        writer,
        requires,
        seq,
        removed: [],
        entries: [],
      };
      if (requires !== section.requires || seq !== section.seq) reader.fail();
      this.#sections.set(writer, section);
      readItems(reader, section);
    }
    return reader.end;
  }
}

function readItems(reader: ByteReader, section: GrowingSection): void {
  const { writer, removed, entries } = section;
  let node = "";
  let expiry: Expiry | undefined;
  for (let kind = reader.number(); kind !== END; kind = reader.number()) {
    if (kind === NODE) node = readName(reader);
    else if (kind === EXPIRY) expiry = readExpiry(reader, 1);
    else if (kind === OVERDUE_EXPIRY) expiry = readExpiry(reader, -1);
    else if (kind === REMOVED) {
      const first = reader.number();
      const last = first + reader.number();
      if (first <= (removed.at(-1)?.[1] ?? 0) || !Number.isSafeInteger(last)) reader.fail();
      removed.push([first, last]);
    } else {
      const seq = reader.number();
      const { era, wallMs, counter } = readTime(reader);
      const remainingBefore = reader.remaining;
      const key = reader.text();
      // Copy the bytes, so that the stored value does not share memory with the message.
      const value = kind === TEXT_ENTRY ? reader.text() : new Uint8Array(reader.bytes());
      const isInOrder = seq > (entries.at(-1)?.seq ?? section.requires) && seq <= section.seq;
      const isTooLarge = remainingBefore - reader.remaining > ENTRY_BYTES_MAX;
      if (kind > BYTES_ENTRY || !isInOrder || isTooLarge) reader.fail();
      const entry: Entry = { era, wallMs, counter, node, writer, seq, key, value };
      if (expiry !== undefined) entry.expiry = expiry;
      entries.push(entry);
      expiry = undefined;
    }
  }
}

function readExpiry(reader: ByteReader, sign: 1 | -1): Expiry {
  return {
    deadlineMs: reader.number(),
    retentionMs: sign * Math.min(reader.number(), RETENTION_MS_MAX),
  };
}

function readName(reader: ByteReader): string {
  const name = reader.text();
  if (name.length > NAME_LENGTH_MAX) reader.fail();
  return name;
}

function copyEntry(entry: Entry): Entry {
  if (entry.expiry === undefined) return { ...entry };
  const { deadlineMs, retentionMs } = entry.expiry;
  return { ...entry, expiry: { deadlineMs, retentionMs } };
}
