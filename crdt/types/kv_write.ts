/**
 * Encoding and conflict resolution of KvMap writes.
 *
 * ```text
 * write   stamp, vector clock, 0 for a deletion, or 1 and the value as bytes, or 2 and the value as text
 * ```
 *
 * @module
 */
import { type ByteReader, type ByteWriter, compareBytes } from "../../lib/bytes.ts";
import {
  compareStamps,
  readStamp,
  type HlcTimestamp,
  writeStamp,
} from "../../lib/hybrid_logical_clock.ts";
import { mergeClocks, readClock, type VectorClock, writeClock } from "./vector_clock.ts";
import { exceedsVersions } from "../../lib/version_vector.ts";

/**
 * A value in a `KvMap`. Strings are stored unencoded, because a short string uses a fifth of the
 * memory of a Uint8Array.
 */
export type KvValue = Uint8Array | string;

/**
 * A write and its timestamp, flattened into one object to save memory. The vector clock is split
 * into `number` and `others`, so no Map is allocated in the common case of a key with a single
 * writer.
 */
export interface KvWrite extends HlcTimestamp {
  /** Sequence number of this write. Each node uses a single sequence for all keys. */
  readonly number: number;
  /**
   * Causal context of this write. Maps each other node to the sequence number of its latest write
   * to this key, as seen by the writer.
   */
  readonly others: VectorClock;
  /** The value, or `undefined` for a deletion. */
  readonly value: KvValue | undefined;
}

const DELETED = 0;
const BYTES = 1;
const TEXT = 2;

export const NO_CLOCK: VectorClock = new Map();

/** Returns the full vector clock of a write, including the write itself. */
export function clockOf({ node, number, others }: KvWrite): VectorClock {
  return new Map(others).set(node, number);
}

/** Splits a vector clock into the counter for `node` and the counters for all other nodes. */
export function splitClock(clock: VectorClock, node: string): Pick<KvWrite, "number" | "others"> {
  const number = clock.get(node) ?? 0;
  if (number > 0 && clock.size === 1) return { number, others: NO_CLOCK };
  const others = new Map(clock);
  others.delete(node);
  return { number, others };
}

/** Returns whether the second write's vector clock dominates or equals the first write's. */
export function isCoveredBy(earlier: KvWrite, later: KvWrite): boolean {
  if (earlier.others.size === 0 && earlier.node === later.node)
    return earlier.number <= later.number;
  return !exceedsVersions(clockOf(earlier), clockOf(later));
}

/**
 * Returns the least upper bound of two writes, or the `local` object itself if `remote` adds
 * nothing.
 *
 * The later timestamp wins. Timestamps tie only if a node is faulty. On a tie, deletions beat
 * strings, strings beat bytes, and then the greater value wins. If the values are also equal, the
 * clocks are merged. This is a valid join because the lexicographic product of a chain and a lattice
 * is a lattice.
 */
export function joinWrites(local: KvWrite, remote: KvWrite): KvWrite {
  const order = compareWrites(local, remote);
  if (order !== 0) return order < 0 ? remote : local;
  if (isCoveredBy(remote, local)) return local;
  const number = Math.max(local.number, remote.number);
  return { ...local, number, others: mergeClocks(local.others, remote.others) };
}

function compareWrites(a: KvWrite, b: KvWrite): number {
  const order = compareStamps(a, b);
  if (order !== 0) return order;
  const kinds = typeRank(a.value) - typeRank(b.value);
  if (kinds !== 0 || a.value === undefined || b.value === undefined) return kinds;
  if (typeof a.value === "string") return a.value < b.value ? -1 : Number(a.value > b.value);
  return compareBytes(a.value, b.value as Uint8Array);
}

/** Returns the tie-breaking rank of a value's type. The higher rank wins. */
function typeRank(value: KvValue | undefined): number {
  if (value === undefined) return 2;
  return typeof value === "string" ? 1 : 0;
}

export function writeKvWrite(writer: ByteWriter, write: KvWrite): void {
  const { node, number, others, value } = write;
  writeStamp(writer, write);
  // Fast path that produces the same bytes as `writeClock`.
  if (others.size === 0) writer.number(1).text(node).number(number);
  else writeClock(writer, clockOf(write));
  if (value === undefined) writer.number(DELETED);
  else if (typeof value === "string") writer.number(TEXT).text(value);
  else writer.number(BYTES).bytes(value);
}

/**
 * Decodes the output of {@linkcode writeKvWrite}. Calls `reader.fail()` if the vector clock has no
 * component for the writer.
 */
export function readKvWrite(reader: ByteReader): KvWrite {
  const stamp = readStamp(reader);
  const clock = readClock(reader);
  const kind = reader.number();
  const parts = splitClock(clock, stamp.node);
  if (stamp.node === "" || parts.number === 0 || kind > TEXT) reader.fail();
  // Copy the bytes so that the stored value does not share memory with the message.
  // `Buffer.slice()` would only return a view.
  const value =
    kind === TEXT ? reader.text() : kind === BYTES ? new Uint8Array(reader.bytes()) : undefined;
  return { ...stamp, ...parts, value };
}
