/**
 * Reduces a failing scenario to a minimal case. Each reduction is kept only if the same checker
 * still reports a violation. The search is deterministic.
 *
 * @module
 */
import type { Trials } from "./delta_debugging.ts";
import { DETERMINISTIC } from "./exceptions.ts";
import type { SimulationOutcome, Violation } from "./outcome.ts";
import type { Scenario } from "./scenario.ts";
import { searchSmaller, type ShrinkOptions, type Shrunk } from "./shrinking.ts";

/** A failing scenario with its violation and trace hash. */
export interface FailingScenario<S> {
  readonly scenario: S;
  readonly violation: Violation;
  readonly trace: string;
  readonly outcome: SimulationOutcome;
}

export type ShrunkScenario<S> = Shrunk<FailingScenario<S>>;

/** The rules for shrinking the scenarios of one simulator. */
export interface Shrinker<S> {
  /** Maximum number of candidates to run for one failure. */
  readonly attemptsMax: number;
  /** Returns the scenario from which the search starts. @default the failing scenario */
  readonly prepare?: (scenario: S, outcome: SimulationOutcome) => S;
  /** Whether to run the result again, because the code may be nondeterministic. @default false */
  readonly repeatsResult?: boolean;
  /** Generates candidates, given a getter for the smallest failure so far. */
  readonly trials: (best: () => FailingScenario<S>) => Trials<S>;
  /** Returns whether to keep a candidate that fails the same checker. @default always */
  readonly accepts?: (
    candidate: FailingScenario<S>,
    original: FailingScenario<S>,
    best: FailingScenario<S>,
  ) => boolean;
}

/**
 * Maximum number of candidate scenarios to run while shrinking one failure. With ten robots, this
 * many runs take a few seconds.
 */
export const SHRINK_ATTEMPTS_MAX = 2000;

/**
 * Minimizes a failing scenario, accepting only reductions that still fail the same checker. Yields
 * scenarios to run, starting with `scenario` itself, and receives their outcomes.
 *
 * @returns `undefined` if `scenario` does not fail, or not in the same way every time.
 */
export function* shrink<S extends Scenario>(
  { attemptsMax, prepare, repeatsResult, trials, accepts = () => true }: Shrinker<S>,
  scenario: S,
  limits: Partial<ShrinkOptions<FailingScenario<S>>> = {},
): Generator<S, ShrunkScenario<S> | undefined, SimulationOutcome> {
  const outcome = yield scenario;
  const [violation] = outcome.violations;
  if (violation === undefined || violation.checker === DETERMINISTIC) return undefined;
  const original = {
    scenario: prepare?.(scenario, outcome) ?? scenario,
    violation,
    trace: outcome.traceHash,
    outcome,
  };
  const search = searchSmaller(original, trials, { attemptsMax, ...limits });
  let best: FailingScenario<S> = original;
  let next = search.next();
  while (next.done !== true) {
    const result = yield next.value;
    const same = result.violations.find(
      ({ checker, origin }) => checker === violation.checker && origin === violation.origin,
    );
    const failing = same && {
      scenario: next.value,
      violation: same,
      trace: result.traceHash,
      outcome: result,
    };
    const smaller = failing && accepts(failing, original, best) ? failing : undefined;
    best = smaller ?? best;
    next = search.next(smaller);
  }
  const shrunk = next.value;
  if (!repeatsResult || shrunk.outcome === outcome) return shrunk;
  // A case that does not repeat exactly would be useless as a replay.
  if ((yield shrunk.scenario).traceHash === shrunk.trace) return shrunk;
  return { ...original, attempts: shrunk.attempts, isCutShort: true };
}
