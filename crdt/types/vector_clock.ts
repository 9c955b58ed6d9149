/**
 * Vector clocks, which determine whether two writes are causally ordered or concurrent.
 *
 * A vector clock describes the history of one value. It shares its arithmetic with version vectors,
 * which summarize a whole replica (version_vector.ts).
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import {
  compareVersions,
  mergeVersions,
  readVersions,
  type VectorOrder,
  versionOf,
  writeVersions,
} from "../../lib/version_vector.ts";

/**
 * Per-node count of the writes in a value's causal history. Absent nodes count as 0, and zeros are
 * never stored (Fidge 1988; Mattern 1989, "Virtual Time and Global States of Distributed Systems").
 */
export type VectorClock = ReadonlyMap<string, number>;

/**
 * Returns a copy of `clock` with the count of `node` incremented.
 *
 * @throws InvalidValueError if the count would exceed 2^53 - 1.
 *
 * @example
 * ```ts
 * import { compareClocks, mergeClocks, tick, type VectorClock } from "./vector_clock.ts";
 * const start: VectorClock = new Map();
 * const a = tick(start, "a");
 * const b = tick(start, "b");
 * console.log(compareClocks(start, a), compareClocks(a, b)); // before concurrent
 * console.log(compareClocks(tick(mergeClocks(a, b), "a"), b)); // after
 * ```
 */
export function tick(clock: VectorClock, node: string): VectorClock {
  const name = node.toWellFormed();
  const writes = versionOf(clock, name);
  if (writes >= Number.MAX_SAFE_INTEGER) {
    throw new InvalidValueError(
      `cannot increment vector clock: the counter for node "${node}" would exceed 2^53 - 1`,
    );
  }
  return new Map(clock).set(name, writes + 1);
}

/**
 * Compares two vector clocks. Returns `before` if `a` happened before `b`, `after` if `b` happened
 * before `a`, and otherwise `equal` or `concurrent`.
 */
export const compareClocks: (a: VectorClock, b: VectorClock) => VectorOrder = compareVersions;

/** Returns the pointwise maximum of two clocks without modifying either. */
export const mergeClocks: (a: VectorClock, b: VectorClock) => VectorClock = mergeVersions;

export const writeClock = writeVersions;

export const readClock = readVersions;
