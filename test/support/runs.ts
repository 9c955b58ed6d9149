/**
 * Selects which tests run, how large they are and which seeds they use.
 *
 * | command | long tests | sizes | first seed |
 * |---|---|---|---|
 * | the gate | no | small | 1 |
 * | `npm run test:long` | yes | small | 1 |
 * | `npm run test:nightly` | yes | full | new |
 *
 * `HEARSAY_TEST_SEED` sets the first seed of any of them.
 *
 * @module
 */
import { inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    isLong: boolean;
    isNightly: boolean;
    firstSeed: number;
  }
}

/** Whether the long tests run. `test.runIf(IS_LONG)` keeps a test out of the gate. */
export const IS_LONG: boolean = inject("isLong");

/** Whether tests run at full size. `test.runIf(IS_NIGHTLY)` keeps one out of the release check. */
export const IS_NIGHTLY: boolean = inject("isNightly");

/** The seed from which randomized tests start. */
export const FIRST_SEED: number = inject("firstSeed");

/**
 * Whether the seeds are those of the gate. Assertions about the variety of a random sample need
 * this, because a small sample from a new seed can be one-sided by chance.
 */
export const HAS_FIXED_SEEDS: boolean = FIRST_SEED === 1;

/** Returns `many` at full size and `few` otherwise. `few` must be enough to catch simple bugs. */
export function runs(few: number, many: number): number {
  return IS_NIGHTLY ? many : few;
}

/** Returns the test cases `always`, followed by `onlyLong` if the long tests run. */
export function cases<T>(always: readonly T[], onlyLong: readonly T[]): T[] {
  return IS_LONG ? [...always, ...onlyLong] : [...always];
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
