/**
 * One write to a key of kv_map, and which of two writes wins.
 *
 * ```text
 * write   stamp, vector clock, 0 for a deletion, or 1 and the value as bytes, or 2 and the value as text
 * ```
 *
 * @module
 */
import { type ByteReader, type ByteWriter, compareBytes } from "./bytes.ts";
import { compareStamps, readStamp, type Stamp, writeStamp } from "./hybrid_logical_clock.ts";
import { mergeClocks, readClock, type VectorClock, writeClock } from "./vector_clock.ts";
import { exceedsVersions } from "./version_vector.ts";

/** Texts are kept as they are: short ones need a fifth of the memory of an array with their bytes. */
export type KvValue = Uint8Array | string;

/**
 * A write and its stamp, in one object because there are many. Its vector clock is kept in two parts: most keys have
 * one writer, and need no map for it.
 */
export interface KvWrite extends Stamp {
  /** Its number among all writes of its node, to whichever key. */
  readonly number: number;
  /** The last write to this key that the writer knew of, for each other node. */
  readonly others: VectorClock;
  /** `undefined`: the key was deleted. */
  readonly value: KvValue | undefined;
}

const DELETED = 0;
const BYTES = 1;
const TEXT = 2;

export const NO_CLOCK: VectorClock = new Map();

/** All writes to the key that the writer knew of, and the write itself. */
export function clockOf({ node, number, others }: KvWrite): VectorClock {
  return new Map(others).set(node, number);
}

/** A clock in the two parts that a write of `node` has. */
export function partsOf(clock: VectorClock, node: string): Pick<KvWrite, "number" | "others"> {
  const number = clock.get(node) ?? 0;
  if (number > 0 && clock.size === 1) return { number, others: NO_CLOCK };
  const others = new Map(clock);
  others.delete(node);
  return { number, others };
}

/** Whether the writer of `later` knew of `earlier` and of all that its writer knew of. */
export function isFollowed(earlier: KvWrite, later: KvWrite): boolean {
  if (earlier.others.size === 0 && earlier.node === later.node)
    return earlier.number <= later.number;
  return !exceedsVersions(clockOf(earlier), clockOf(later));
}

/**
 * The least write above both; `mine` itself when that is it.
 *
 * The later stamp wins. Stamps are equal for a resurrected write and its tombstone (kv_map.ts), or when a
 * node is broken: then a deletion wins, then a text, then the greater value; if these are equal, too, the
 * clocks are merged. The lexicographic product of a chain and a lattice is a lattice.
 */
export function joinWrites(mine: KvWrite, theirs: KvWrite): KvWrite {
  const order = compareWrites(mine, theirs);
  if (order !== 0) return order < 0 ? theirs : mine;
  if (isFollowed(theirs, mine)) return mine;
  const number = Math.max(mine.number, theirs.number);
  return { ...mine, number, others: mergeClocks(mine.others, theirs.others) };
}

function compareWrites(a: KvWrite, b: KvWrite): number {
  const order = compareStamps(a, b);
  if (order !== 0) return order;
  const kinds = kindOf(a.value) - kindOf(b.value);
  if (kinds !== 0 || a.value === undefined || b.value === undefined) return kinds;
  if (typeof a.value === "string") return a.value < b.value ? -1 : Number(a.value > b.value);
  return compareBytes(a.value, b.value as Uint8Array);
}

/** Greater for those that win. */
function kindOf(value: KvValue | undefined): number {
  if (value === undefined) return 2;
  return typeof value === "string" ? 1 : 0;
}

export function writeWrite(writer: ByteWriter, write: KvWrite): void {
  const { node, number, others, value } = write;
  writeStamp(writer, write);
  // As `writeClock` has it.
  if (others.size === 0) writer.number(1).text(node).number(number);
  else writeClock(writer, clockOf(write));
  if (value === undefined) writer.number(DELETED);
  else if (typeof value === "string") writer.number(TEXT).text(value);
  else writer.number(BYTES).bytes(value);
}

/** Reads what {@linkcode writeWrite} wrote; a clock that does not count the write makes `reader` fail. */
export function readWrite(reader: ByteReader): KvWrite {
  const stamp = readStamp(reader);
  const clock = readClock(reader);
  const kind = reader.number();
  const parts = partsOf(clock, stamp.node);
  if (stamp.node === "" || parts.number === 0 || kind > TEXT) reader.fail();
  // Copy so that the state does not share memory with the message; `Buffer.slice` returns a view.
  const value =
    kind === TEXT ? reader.text() : kind === BYTES ? new Uint8Array(reader.bytes()) : undefined;
  return { ...stamp, ...parts, value };
}
