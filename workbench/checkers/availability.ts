/**
 * Availability checker: measures the fraction of client operations that succeeded.
 *
 * @module
 */
import { operationsOf } from "./history.ts";
import type { HistoryEvent, CheckMode, Verdict } from "./history.ts";

/** The minimum fraction of successful operations, from 0 to 1, or `total` for all of them. */
export type AvailabilityGoal = "total" | number;

/** Maximum number of unsuccessful operations listed in the result. The rest are only counted. */
const UNAVAILABLE_SHOWN_MAX = 32;

export interface AvailabilityResult {
  readonly valid: Verdict;
  readonly okCount: number;
  readonly invokedCount: number;
  /**
   * Fraction of invoked operations that succeeded, or 1 for an empty history. Compat mode rounds it
   * to float32, as Maelstrom does.
   */
  readonly okFraction: number;
  /** History indexes of the invocations that did not succeed. */
  readonly notOk: readonly number[];
}

/**
 * Checks whether enough operations succeeded to meet the availability goal. If there is no goal,
 * the operations are only counted.
 *
 * Compat mode rounds the success rate to float32 first, so 9 successes out of 10 fall just short of
 * a goal of 0.9. Strict mode does not round, and it returns `unknown` for an empty history.
 *
 * @throws RangeError if the goal is not between 0 and 1 or the history is malformed.
 */
export function availability(
  history: readonly HistoryEvent[],
  mode: CheckMode,
  goal?: AvailabilityGoal,
): AvailabilityResult {
  if (typeof goal === "number" && !(goal >= 0 && goal <= 1))
    throw new RangeError(`availability goal must be a fraction from 0 to 1, got ${goal}`);
  const operations = operationsOf(history);
  const notOk = operations.filter(({ type }) => type !== "ok");
  const invokedCount = operations.length;
  const okCount = invokedCount - notOk.length;
  const exact = invokedCount === 0 ? 1 : okCount / invokedCount;
  const okFraction = mode === "compat" ? Math.fround(exact) : exact;
  const met = goal === undefined || okFraction >= (goal === "total" ? 1 : goal);
  const isInconclusive = mode === "strict" && goal !== undefined && invokedCount === 0;
  return {
    valid: isInconclusive ? "unknown" : met,
    okCount,
    invokedCount,
    okFraction,
    notOk: notOk.slice(0, UNAVAILABLE_SHOWN_MAX).map(({ invokedAt }) => invokedAt),
  };
}
