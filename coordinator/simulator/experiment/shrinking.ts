/**
 * Shrinking, whatever it is that fails: one candidate after the other is run, and each that fails in the
 * same way takes the place of what it came from. What to try is said by `shrink.ts` for scenarios of the
 * simulator, and by the workbench for tests.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { stringifyJson } from "../../../robots/engine/json.ts";
import type { Trials } from "./delta_debugging.ts";

/** A failure, and how many candidates were run to find it. */
export type Shrunk<Failure> = Failure & { readonly attempts: number };

export interface ShrinkOptions<Failure> {
  /** Candidates that are run at most. */
  readonly attemptsMax: number;
  /** Whether time is up: then what was found so far is the result. */
  readonly isLate?: () => boolean;
  /** Told of each smaller failure. */
  readonly onSmaller?: (shrunk: Shrunk<Failure>) => void;
}

/**
 * Looks for a smaller failure. Yields candidates, none of them twice, and wants to know how each fails;
 * `undefined` when it does not, or in another way.
 *
 * @param trialsFrom What to try; it is given the smallest failure so far.
 */
export function* shrinking<Candidate, Failure extends object>(
  failure: Failure,
  trialsFrom: (best: () => Failure) => Trials<Candidate>,
  { attemptsMax, isLate = () => false, onSmaller = () => {} }: ShrinkOptions<Failure>,
): Generator<Candidate, Shrunk<Failure>, Failure | undefined> {
  let best = failure;
  let attempts = 0;
  const tried = new Set<string>();
  const trials = trialsFrom(() => best);
  let next = trials.next();
  while (next.done !== true && attempts < attemptsMax && !isLate()) {
    const name = nameOf(next.value);
    let smaller: Failure | undefined;
    if (!tried.has(name)) {
      tried.add(name);
      attempts += 1;
      smaller = yield next.value;
    }
    if (smaller !== undefined) {
      best = smaller;
      onSmaller({ ...best, attempts });
    }
    next = trials.next(smaller !== undefined);
  }
  return { ...best, attempts };
}

/** Carries on what asks questions, with answers that are there at once. */
export function answered<Question, Answer, Result>(
  asking: Generator<Question, Result, Answer>,
  answer: (question: Question) => Answer,
): Result {
  let next = asking.next();
  while (next.done !== true) next = asking.next(answer(next.value));
  return next.value;
}

/** {@linkcode answered} with answers that take a while. */
export async function answeredLater<Question, Answer, Result>(
  asking: Generator<Question, Result, Answer>,
  answer: (question: Question) => Promise<Answer>,
): Promise<Result> {
  let next = asking.next();
  while (next.done !== true) next = asking.next(await answer(next.value));
  return next.value;
}

/** Short, because a test may have a hundred thousand operations. */
function nameOf(candidate: unknown): string {
  return createHash("sha256").update(stringifyJson(candidate)).digest("base64");
}
