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
}

const PREFIX = "key ";

/** Pseudorandom data from which the values are cut. */
const BYTES = createHash("shake256", { outputLength: 2 ** 20 }).digest();
const TEXT = Buffer.from(BYTES.toString("base64"));

export function keyAt(index: number): string {
  return PREFIX + index;
}

export function indexOfKey(key: string): number {
  return Number(key.slice(PREFIX.length));
}

export function valueAt(index: number, { valueBytes, isBinary }: KeyRange): string | Uint8Array {
  const start = (index * valueBytes) % (BYTES.length - valueBytes);
  const end = start + valueBytes;
  return isBinary ? BYTES.subarray(start, end) : TEXT.toString("latin1", start, end);
}

export function isValueAt(index: number, range: KeyRange, actual: unknown): boolean {
  const expected = valueAt(index, range);
  if (typeof expected === "string") return actual === expected;
  return actual instanceof Uint8Array && Buffer.compare(actual, expected) === 0;
}
