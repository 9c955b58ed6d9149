/**
 * Finding the part that matters (Zeller and Hildebrandt 2002, "Simplifying and Isolating
 * Failure-Inducing Input"), as far as shrinking needs it. Pure.
 *
 * @module
 */

/** Yields what to try and is told whether it still fails. */
export type Trials<Candidate, Result = void> = Generator<Candidate, Result, boolean>;

/** Tries one after the other until one fails; returns whether one did. */
export function* firstThatFails<C>(candidates: Iterable<C>): Trials<C, boolean> {
  for (const candidate of candidates) if (yield candidate) return true;
  return false;
}

/**
 * Takes away as many of `items` as it can while what is left still fails: first large pieces, then
 * single ones. What is left is minimal: no single item of it can go.
 *
 * @param candidatesOf What to try with these items, in their order; one that fails is enough. It is asked
 * at most some n log n times in good cases and n^2 times in the worst.
 * @example
 * ```ts
 * import { minimal } from "./delta_debugging.ts";
 * import { answered } from "./shrinking.ts";
 * const trials = minimal([1, 2, 3, 4, 5], (left) => [left]);
 * console.log(answered(trials, (left) => left.includes(2) && left.includes(5))); // [ 2, 5 ]
 * ```
 */
export function* minimal<T, C>(
  items: readonly T[],
  candidatesOf: (left: readonly T[]) => Iterable<C>,
): Trials<C, readonly T[]> {
  if (items.length === 0 || (yield* firstThatFails(candidatesOf([])))) return [];
  let left = items;
  for (let piece = Math.ceil(items.length / 2); ; piece = Math.ceil(piece / 2)) {
    const before = left.length;
    for (let start = 0; start < left.length;) {
      const rest = [...left.slice(0, start), ...left.slice(start + piece)];
      // Nothing at all was tried before.
      if (rest.length > 0 && (yield* firstThatFails(candidatesOf(rest)))) left = rest;
      else start += piece;
    }
    if (piece === 1 && left.length === before) return left;
  }
}

/**
 * Numbers to try instead of `value`, smallest first: at and near `min`, then further and further
 * apart, and at last the one just below.
 */
export function smallerNumbers(value: number, min: number): number[] {
  const found: number[] = [];
  for (let step = 0; min + step < value - 1; step = step === 0 ? 1 : step * 2)
    found.push(min + step);
  if (value > min) found.push(value - 1);
  return found;
}
