/**
 * Chooses iteration counts for randomized tests. Tests run a few iterations by default and many
 * under `npm run test:long`.
 *
 * @module
 */
import { inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    isLong: boolean;
  }
}

/** Whether this is `npm run test:long`. `test.runIf(IS_LONG)` keeps a test out of the gate. */
export const IS_LONG: boolean = inject("isLong");

/**
 * Returns `many` under `npm run test:long` and `few` otherwise. `few` must be enough to catch
 * simple bugs.
 */
export function runs(few: number, many: number): number {
  return IS_LONG ? many : few;
}

/** Returns the test cases `always`, followed by `onlyLong` under `npm run test:long`. */
export function cases<T>(always: readonly T[], onlyLong: readonly T[]): T[] {
  return IS_LONG ? [...always, ...onlyLong] : [...always];
}

/** Returns `runs(few, many)` consecutive seeds, starting at "1". */
export function seeds(few: number, many: number): string[] {
  return Array.from({ length: runs(few, many) }, (_, i) => String(i + 1));
}

/** Runs `scenario` `runs(few, many)` times at once. Suits scenarios that mostly wait. */
export async function concurrently(
  few: number,
  many: number,
  scenario: () => Promise<void>,
): Promise<void> {
  await Promise.all(Array.from({ length: runs(few, many) }, scenario));
}
