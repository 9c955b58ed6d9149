/**
 * Subset sums: the values that a counter can have if each of several adds may or may not count.
 *
 * @module
 */
import { binarySearch } from "../../lib/binary_search.ts";
import type { Json } from "./history.ts";

/**
 * Maximum number of ranges used to represent the possible counter values. With widely spaced
 * deltas, each increment can double the number of ranges. If the limit is exceeded, the ranges are
 * merged into one, and a read within that range gets the verdict `unknown`.
 */
const RANGES_MAX = 4096;

/** An inclusive integer range. */
export type Range = readonly [number, number];

/** An immutable set of sums. */
export class SubsetSums {
  /** Sorted, non-adjacent ranges, in multiples of the unit. */
  readonly ranges: readonly Range[];
  /** False if the ranges are approximate and may include impossible values. */
  readonly exact: boolean;
  readonly #unit: number;

  /** @param unit A divisor of every delta. It keeps the sums of equal deltas in one range. */
  constructor(unit = 1, ranges: readonly Range[] = [[0, 0]], exact = true) {
    this.#unit = unit;
    this.ranges = ranges;
    this.exact = exact;
  }

  /** Returns the sums after an add that definitely counts. */
  plus(delta: number): SubsetSums {
    const by = delta / this.#unit;
    const moved = this.ranges.map(([low, high]): Range => [low + by, high + by]);
    return new SubsetSums(this.#unit, moved, this.exact);
  }

  /** Returns the sums after an add that may or may not count. */
  plusOptional(delta: number): SubsetSums {
    const all = mergeRanges(this.ranges, this.plus(delta).ranges);
    const exact = this.exact && all.length <= RANGES_MAX;
    return new SubsetSums(this.#unit, exact ? all : [[all[0]![0], all.at(-1)![1]]], exact);
  }

  has(value: Json): boolean {
    if (typeof value !== "number" || value % this.#unit !== 0) return false;
    const range = this.ranges[this.#firstNotBelow(value / this.#unit)];
    return range !== undefined && range[0] <= value / this.#unit;
  }

  /** Given an impossible counter value, returns the nearest possible values below and above it. */
  around(value: number): number[] {
    const floor = Math.floor(value / this.#unit);
    const ceiling = Math.ceil(value / this.#unit);
    const at = this.#firstNotBelow(floor);
    const below = (this.ranges[at]?.[0] ?? Infinity) <= floor ? floor : this.ranges[at - 1]?.[1];
    const next = this.ranges[this.#firstNotBelow(ceiling)];
    const above = next === undefined ? undefined : Math.max(next[0], ceiling);
    return [below, above].filter((sum) => sum !== undefined).map((sum) => sum * this.#unit);
  }

  #firstNotBelow(value: number): number {
    return binarySearch(this.ranges.length, (i) => this.ranges[i]![1] >= value);
  }
}

/** Returns the non-negative greatest common divisor of two integers. */
export function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? Math.abs(a) : greatestCommonDivisor(b, a % b);
}

/** Merges two sorted range lists, coalescing overlapping and adjacent ranges. */
function mergeRanges(left: readonly Range[], right: readonly Range[]): Range[] {
  const all: [number, number][] = [];
  let l = 0;
  let r = 0;
  while (l < left.length || r < right.length) {
    const fromLeft = r >= right.length || (l < left.length && left[l]![0] <= right[r]![0]);
    const [low, high] = fromLeft ? left[l++]! : right[r++]!;
    const last = all.at(-1);
    if (last !== undefined && low <= last[1] + 1) last[1] = Math.max(last[1], high);
    else all.push([low, high]);
  }
  return all;
}
