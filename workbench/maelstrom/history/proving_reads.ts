/**
 * Reduces a violation of a counter or a bank to a few reads. A read of such an object depends on
 * every update, so all updates stay. Removing a read only removes constraints.
 *
 * @module
 */
import { shrinkFromEnd } from "../../checkers/shrink.ts";

/** Number of operations that all checks together may cover. They take about a second. */
const OPERATIONS_MAX = 1_000_000;

/** The least that a check costs, in operations, because even a short search may reach its limit. */
const CHECK_COST = 10_000;

/**
 * Returns reads that are invalid together with the updates, in invocation order.
 *
 * @param stuckAt The position in the history that the search could not get past.
 * @param isInvalid Checks operations, which are in invocation order, within a small step limit.
 */
export function provingReads<Timed extends { readonly invokedAt: number }, Read extends Timed>(
  reads: readonly Read[],
  updates: readonly Timed[],
  stuckAt: number,
  isInvalid: (operations: readonly Timed[]) => boolean,
): Read[] {
  const byInvocation = (a: Timed, b: Timed) => a.invokedAt - b.invokedAt;
  const likeliestLast = [
    ...reads.filter(({ invokedAt }) => invokedAt > stuckAt).reverse(),
    ...reads.filter(({ invokedAt }) => invokedAt <= stuckAt),
  ];
  return shrinkFromEnd(
    likeliestLast,
    (kept, budget) => {
      budget.steps -= CHECK_COST + updates.length;
      return kept.length > 0 && isInvalid([...updates, ...kept].sort(byInvocation));
    },
    { steps: OPERATIONS_MAX },
  ).toSorted(byInvocation);
}
