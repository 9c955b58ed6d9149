/**
 * Adds up the final values of observed runs. The sums are exact, so that a sweep's means do not
 * depend on how its seeds were divided among the workers.
 *
 * @module
 */
import type { ObservedValues } from "../gossip/observation.ts";

/** The lowest and highest value of a name, and the number of runs in which it had one. */
export interface ObservedRange {
  readonly runs: number;
  readonly min: number;
  readonly max: number;
}

/** Each `sum` counts multiples of `Number.MIN_VALUE`, as every finite number is one. */
export type ObservedSums = Map<string, ObservedRange & { readonly sum: bigint }>;

/** `Number.MIN_VALUE` is 2 to this power. */
const EXPONENT_MIN = -1074;

/** Returns the sums of one run. */
export function observedSumsOf(values: ObservedValues): ObservedSums {
  return new Map(
    Object.entries(values).map(([name, value]) => [
      name,
      { runs: 1, min: value, max: value, sum: toExact(value) },
    ]),
  );
}

export function addObservedSums(sums: ObservedSums, other: ObservedSums): void {
  for (const [name, b] of other) {
    const a = sums.get(name) ?? { ...b, runs: 0, sum: 0n };
    sums.set(name, {
      runs: a.runs + b.runs,
      min: Math.min(a.min, b.min),
      max: Math.max(a.max, b.max),
      sum: a.sum + b.sum,
    });
  }
}

/** Returns the mean and the range of each name. */
export function observedMeansOf(sums: ObservedSums): {
  values: ObservedValues;
  ranges: Record<string, ObservedRange>;
} {
  const values: Record<string, number> = {};
  const ranges: Record<string, ObservedRange> = {};
  for (const [name, { sum, ...range }] of sums) {
    values[name] = fromExact(sum / BigInt(range.runs));
    ranges[name] = range;
  }
  return { values, ranges };
}

function toExact(value: number): bigint {
  let shift = -EXPONENT_MIN;
  let scaled = value;
  for (; !Number.isInteger(scaled); shift--) scaled *= 2;
  return BigInt(scaled) << BigInt(shift);
}

function fromExact(multiples: bigint): number {
  // The count itself may be too large for a number, so convert only its 64 leading bits.
  const shift = Math.max(0, multiples.toString(2).length - 64);
  return Number(multiples >> BigInt(shift)) * 2 ** (shift + EXPONENT_MIN);
}
