/**
 * Reduces a violation to the operations that it needs, by delta debugging (Zeller and Hildebrandt
 * 2002).
 *
 * @module
 */

/** The search steps that remain. A check subtracts the steps that it takes. */
export interface Budget {
  steps: number;
}

/** Returns true only if it shows, within the budget, that these items contain a violation. */
export type ViolationCheck<Item> = (items: readonly Item[], budget: Budget) => boolean;

/**
 * Removes ever smaller ranges of items while the violation persists. Unless the budget runs out, the
 * violation needs every item of the result.
 */
export function shrink<Item>(
  items: readonly Item[],
  isViolated: ViolationCheck<Item>,
  budget: Budget,
): readonly Item[] {
  let core = items;
  for (let size = core.length; size > 1;) {
    size = Math.ceil(Math.min(size, core.length) / 2);
    for (let end = core.length; end > 0 && budget.steps > 0; end -= size) {
      const candidate = core.filter((_, at) => at < end - size || at >= end);
      if (checkWithShare(candidate, isViolated, budget)) core = candidate;
    }
  }
  return core;
}

/** Like {@linkcode shrink}, but faster if the violation needs only some of the last items. */
export function shrinkFromEnd<Item>(
  items: readonly Item[],
  isViolated: ViolationCheck<Item>,
  budget: Budget,
): readonly Item[] {
  for (let count = 0; count < items.length && budget.steps > 0; count = 2 * count || 1) {
    const last = items.slice(items.length - count);
    if (checkWithShare(last, isViolated, budget)) return shrink(last, isViolated, budget);
  }
  return shrink(items, isViolated, budget);
}

/** Limits a check to part of the budget, so that one difficult candidate cannot use all of it. */
function checkWithShare<Item>(
  items: readonly Item[],
  isViolated: ViolationCheck<Item>,
  budget: Budget,
): boolean {
  const steps = budget.steps / 8;
  const share = { steps };
  const result = isViolated(items, share);
  budget.steps -= steps - share.steps + items.length;
  return result;
}
