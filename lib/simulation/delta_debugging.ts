/**
 * Delta debugging, which reduces a failing input to a minimal case (Zeller and Hildebrandt 2002,
 * "Simplifying and Isolating Failure-Inducing Input").
 *
 * @module
 */

/**
 * A generator that yields candidate inputs. For each one, the caller passes back whether it still
 * reproduces the failure.
 */
export type Trials<Candidate, Result = void> = Generator<Candidate, Result, boolean>;

/** Tries candidates in order until one reproduces the failure. Returns `false` if none does. */
export function* firstThatFails<C>(candidates: Iterable<C>): Trials<C, boolean> {
  for (const candidate of candidates) if (yield candidate) return true;
  return false;
}

/**
 * Removes as many of `items` as possible while the remainder still fails, starting with large
 * chunks. The result is 1-minimal: removing any single item makes the failure disappear.
 *
 * @param candidatesOf Builds the candidates for a subset, which is kept if any candidate fails.
 *   Called O(n log n) times typically and O(n^2) times in the worst case.
 *
 * @example
 * ```ts
 * import { minimize } from "./delta_debugging.ts";
 * import { driveAsync } from "./shrinking.ts";
 * const trials = minimize([1, 2, 3, 4, 5], (left) => [left]);
 * const stillFails = async (left: readonly number[]) => left.includes(2) && left.includes(5);
 * console.log(await driveAsync(trials, stillFails)); // [ 2, 5 ]
 * ```
 */
export function* minimize<T, C>(
  items: readonly T[],
  candidatesOf: (remaining: readonly T[]) => Iterable<C>,
): Trials<C, readonly T[]> {
  if (items.length === 0 || (yield* firstThatFails(candidatesOf([])))) return [];
  let remaining = items;
  for (let chunkSize = Math.ceil(items.length / 2); ; chunkSize = Math.ceil(chunkSize / 2)) {
    const before = remaining.length;
    for (let start = 0; start < remaining.length;) {
      const rest = [...remaining.slice(0, start), ...remaining.slice(start + chunkSize)];
      // The empty subset was already tried.
      if (rest.length > 0 && (yield* firstThatFails(candidatesOf(rest)))) remaining = rest;
      else start += chunkSize;
    }
    if (chunkSize === 1 && remaining.length === before) return remaining;
  }
}

/**
 * Returns shrink candidates for `value` in ascending order. They run from `min` to `value - 1` with
 * exponentially growing gaps.
 */
export function smallerNumbers(value: number, min: number): number[] {
  const found: number[] = [];
  for (let step = 0; min + step < value - 1; step = step === 0 ? 1 : step * 2)
    found.push(min + step);
  if (value > min) found.push(value - 1);
  return found;
}
