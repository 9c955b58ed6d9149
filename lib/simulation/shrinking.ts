/**
 * Generic shrinking loop: runs candidates in turn and keeps each one that fails in the same way.
 * Candidates come from `shrink.ts` for simulator scenarios and from `shrink_case.ts` for
 * Maelstrom tests.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { pluralize } from "../format.ts";
import { stringifyJson } from "../json.ts";
import type { Trials } from "./delta_debugging.ts";

/** A shrunk failing case and the number of candidates tried. */
export type Shrunk<Failure> = Failure & {
  readonly attempts: number;
  /** Whether a limit or an interruption ended the search while it still had candidates. */
  readonly isCutShort: boolean;
};

export interface ShrinkOptions<Failure> {
  /** Maximum number of candidates to run, or 0 to turn shrinking off. */
  readonly attemptsMax: number;
  /** Return true to stop the search early with the smallest failing case found so far. */
  readonly shouldStop?: () => boolean;
  /** Called whenever a smaller failing case is found. */
  readonly onSmaller?: (shrunk: Shrunk<Failure>) => void;
}

/**
 * Searches for a smaller failing case. Yields each distinct candidate once. The caller runs the
 * candidate and passes back the failure, or `undefined` if it passed or failed in a different way.
 *
 * @param trialsFrom Generates candidates, given a getter for the smallest failing case so far.
 */
export function* searchSmaller<Candidate, Failure extends object>(
  failure: Failure,
  trialsFrom: (best: () => Failure) => Trials<Candidate>,
  { attemptsMax, shouldStop = () => false, onSmaller = () => {} }: ShrinkOptions<Failure>,
): Generator<Candidate, Shrunk<Failure>, Failure | undefined> {
  let best = failure;
  let attempts = 0;
  const tried = new Set<string>();
  const trials = trialsFrom(() => best);
  let next = trials.next();
  while (next.done !== true && attempts < attemptsMax && !shouldStop()) {
    const key = fingerprint(next.value);
    let smaller: Failure | undefined;
    if (!tried.has(key)) {
      tried.add(key);
      attempts += 1;
      smaller = yield next.value;
    }
    if (smaller !== undefined) {
      best = smaller;
      onSmaller({ ...best, attempts, isCutShort: true });
    }
    next = trials.next(smaller !== undefined);
  }
  return { ...best, attempts, isCutShort: next.done !== true && attemptsMax > 0 };
}

/** Returns a remark to append to the size of a case, if a smaller one may exist. */
export function cutShortRemark({ attempts, isCutShort }: Shrunk<object>): string {
  return isCutShort ? ` (shrinking was cut short after ${pluralize(attempts, "attempt")})` : "";
}

/** Runs a generator to completion, passing each yielded value to `respond`. */
export async function driveAsync<Request, Response, Result>(
  generator: Generator<Request, Result, Response>,
  respond: (request: Request) => Promise<Response>,
): Promise<Result> {
  let next = generator.next();
  while (next.done !== true) next = generator.next(await respond(next.value));
  return next.value;
}

/**
 * Hashes a candidate so that duplicates can be skipped. Storing whole candidates would use too much
 * memory, because a test may have 100,000 operations.
 */
function fingerprint(candidate: unknown): string {
  return createHash("sha256").update(stringifyJson(candidate)).digest("base64");
}
