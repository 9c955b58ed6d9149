/**
 * Numbered keys whose values any node can compute, and therefore verify.
 *
 * @module
 */
import { createHash } from "node:crypto";

/** Consecutive keys with values of equal size. */
export interface KeyRange {
  readonly first: number;
  readonly count: number;
  readonly valueBytes: number;
  /** Whether the values are incompressible bytes instead of base64 text. Only for the mesh. */
  readonly isBinary?: boolean;
  /** How many times each key is written. Only for text values. @default 1 */
  readonly passes?: number;
}

const PREFIX = "key ";

/** Exceeds the size of a hot set, so that consecutive passes share no values to compress. */
const PASS_STRIDE = 1009;

/** Pseudorandom data from which the values are cut. */
const BYTES = createHash("shake256", { outputLength: 2 ** 20 }).digest();
const TEXT = Buffer.from(BYTES.toString("base64"));

export function keyAt(index: number): string {
  return PREFIX + index;
}

export function indexOfKey(key: string): number {
  return Number(key.slice(PREFIX.length));
}

/** Returns the final value of a key, or the value that it has `passesLeft` passes earlier. */
export function valueAt(
  index: number,
  { valueBytes, isBinary }: KeyRange,
  passesLeft = 0,
): string | Uint8Array {
  const start = ((index + passesLeft * PASS_STRIDE) * valueBytes) % (BYTES.length - valueBytes);
  const end = start + valueBytes;
  return isBinary ? BYTES.subarray(start, end) : TEXT.toString("latin1", start, end);
}

export function isValueAt(index: number, range: KeyRange, actual: unknown): boolean {
  const expected = valueAt(index, range);
  if (typeof expected === "string") return actual === expected;
  return actual instanceof Uint8Array && Buffer.compare(actual, expected) === 0;
}
