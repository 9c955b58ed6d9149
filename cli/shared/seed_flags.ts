/**
 * The `--seed` and `--seeds` options of `sim`, `test` and `glomers`.
 *
 * @module
 */
import { InvalidArgumentError, Option } from "commander";
import { parseSeeds, SEED_MAX, type SeedRange } from "../../lib/simulation/seeds.ts";
import { usageError } from "../../lib/platform/user_error.ts";

export interface SeedFlags {
  readonly seed?: string | undefined;
  /** A count of seeds or a range. */
  readonly seeds?: number | SeedRange | undefined;
}

/** Defines `--seeds`. `first` describes where a count starts without `--seed`. */
export const seedsOption = (first: string): Option =>
  new Option(
    "--seeds <count|range>",
    `run once per seed: a count such as 100, starting at --seed or ${first}, or a range such as 501..600`,
  ).argParser(countOrRange);

/**
 * Returns the seeds that `--seeds` selects, or `undefined` if it is not set.
 *
 * @param defaultFirst First seed of a count if `--seed` is not set.
 * @throws UserError (exit code 2) if `--seed` does not suit `--seeds`.
 */
export function seedRangeOf(
  { seed, seeds }: SeedFlags,
  defaultFirst: number,
): SeedRange | undefined {
  if (seeds === undefined) return undefined;
  if (typeof seeds !== "number") {
    if (seed === undefined) return seeds;
    throw usageError("cannot use --seed with a range of --seeds: use a count instead");
  }
  const first = seed === undefined ? defaultFirst : Number(seed);
  const maxFirst = SEED_MAX - (seeds - 1);
  // A seed is text, so 007 and 7 select different runs.
  if (/^(0|[1-9]\d*)$/.test(seed ?? "0") && first <= maxFirst)
    return { first, last: first + (seeds - 1) };
  throw usageError(
    `--seed must be an integer from 0 to ${maxFirst} to number the runs, got ${seed ?? first}`,
  );
}

/** Returns a random seed of at most nine digits, short enough to retype. */
export function randomSeed(): number {
  return Math.floor(Math.random() * 1_000_000_000);
}

/** Refuses a list or a range, which would otherwise be the name of a single seed. */
export function parseSeed(text: string): string {
  if (!/,|\d\.\.\d/.test(text)) return text;
  throw new InvalidArgumentError(
    "Expected one seed. For several, use --seeds, as in sim --seeds 1..3.",
  );
}

function countOrRange(text: string): number | SeedRange {
  const range = parseSeeds(text);
  if (range !== undefined && text.includes("..")) return range;
  if (range !== undefined && range.first > 0) return range.first;
  throw new InvalidArgumentError(
    `Expected a count such as 100 or a range such as 501..600. The largest seed is ${SEED_MAX}.`,
  );
}
