/**
 * Selects which tests run, how large they are and which seeds they use.
 *
 * | command | tests | sizes | first seed |
 * |---|---|---|---|
 * | the gate | those without a tag | small | 1 |
 * | `npm run test:long` | those tagged `long` | small | 1 |
 * | `npm run test:nightly` | all, including those tagged `nightly` | full | new |
 *
 * `HEARSAY_TEST_SEED` sets the first seed of any of them.
 *
 * @module
 */
import { inject, type TestOptions } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    isFullSize: boolean;
    firstSeed: number;
  }
}

/** Options that move a test or suite from the gate to `npm run test:long`. */
export const LONG: TestOptions = { tags: ["long"] };

/** Options that leave a test or suite to `npm run test:nightly`. */
export const NIGHTLY: TestOptions = { tags: ["nightly"] };

/** Whether tests run at full size, as they do nightly. */
export const IS_FULL_SIZE: boolean = inject("isFullSize");

/** The seed from which randomized tests start. */
export const FIRST_SEED: number = inject("firstSeed");

/**
 * Whether the seeds are those of the gate. Assertions about the variety of a random sample need
 * this, because a small sample from a new seed can be one-sided by chance.
 */
export const HAS_FIXED_SEEDS: boolean = FIRST_SEED === 1;

/** Returns `many` at full size and `few` otherwise. `few` must be enough to catch simple bugs. */
export function runs(few: number, many: number): number {
  return IS_FULL_SIZE ? many : few;
}

/**
 * Pairs each list of test cases with the options of its tier, because Vitest cannot tag single rows
 * of a table.
 *
 * ```ts
 * for (const [rows, tier] of byTier([3], [5, 7])) test.each(rows)("with %i nodes", tier, check);
 * ```
 */
export function byTier<T>(
  gate: readonly T[],
  long: readonly T[],
  nightly: readonly T[] = [],
): [rows: readonly T[], tier: TestOptions][] {
  return [
    [gate, {}],
    [long, LONG],
    [nightly, NIGHTLY],
  ];
}

/** Splits a large table for `byTier` into every `n`th row and the remaining rows. */
export function everyNth<T>(n: number, rows: readonly T[]): [sample: T[], rest: T[]] {
  return [rows.filter((_, index) => index % n === 0), rows.filter((_, index) => index % n !== 0)];
}

/** Returns `runs(few, many)` consecutive seeds, starting at `FIRST_SEED`. */
export function seeds(few: number, many: number): string[] {
  return Array.from({ length: runs(few, many) }, (_, i) => String(FIRST_SEED + i));
}

/** Returns the seed for the random sequence called `name`. It changes with `FIRST_SEED`. */
export function seedFor(name: string): string {
  return HAS_FIXED_SEEDS ? name : `${name}:${FIRST_SEED}`;
}

/** Runs `scenario` `runs(few, many)` times at once. Suits scenarios that mostly wait. */
export async function concurrently(
  few: number,
  many: number,
  scenario: () => Promise<void>,
): Promise<void> {
  await Promise.all(Array.from({ length: runs(few, many) }, scenario));
}
