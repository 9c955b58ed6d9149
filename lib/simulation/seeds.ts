/**
 * The seeds to simulate: ranges such as `7` or `1..60000` (inclusive), and the seed of each run.
 *
 * @module
 */

/** An inclusive range of integers. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/** Maximum seed. Larger integers cannot be represented exactly. */
export const SEED_MAX = Number.MAX_SAFE_INTEGER;

/**
 * Parses a seed range. Returns `undefined` if the range is malformed or descending.
 *
 * @example
 * ```ts
 * import { parseSeeds } from "./seeds.ts";
 * console.log(parseSeeds("1..60000")); // { first: 1, last: 60000 }
 * ```
 */
export function parseSeeds(text: string): SeedRange | undefined {
  const [, from, to = from] = /^(\d{1,16})(?:\.\.(\d{1,16}))?$/.exec(text.trim()) ?? [];
  const first = Number(from);
  const last = Number(to);
  return first <= last && last <= SEED_MAX ? { first, last } : undefined;
}

/** Formats a range in command-line syntax. */
export function describeSeeds({ first, last }: SeedRange): string {
  return first === last ? `${first}` : `${first}..${last}`;
}

export function countSeeds({ first, last }: SeedRange): number {
  return last - first + 1;
}

/** A set of runs that differ only in their seed and the values derived from it. */
export interface Series {
  /** If set, every run uses this seed. Otherwise, the run number is used as the seed. */
  readonly seed?: string;
}

/** Returns the seed of the run with the given number. */
export function seedOf({ seed }: Series, number: number): string {
  return seed ?? String(number);
}
