/**
 * One writer's contribution to an observed-reset counter. The counter's value is the sum of all
 * contributions. A reset subtracts only the amounts that it observed, so concurrent increments
 * survive (Weidner and Almeida 2022, "An Oblivious Observed-Reset Embeddable Replicated Counter",
 * describes these semantics).
 *
 * Contributions are never combined or removed. Either would count an amount twice if an unknown
 * replica later returned with another version of the contribution.
 *
 * @module
 */

/**
 * A writer's running total, followed by the baseline: the total at the last reset. Each has a
 * version number, and the higher version wins a merge.
 */
export type Contribution = readonly [
  version: number,
  total: number,
  baselineVersion: number,
  baselineTotal: number,
];

export const NO_CONTRIBUTION: Contribution = [0, 0, 0, 0];

/** Returns whether a decoded value has the shape of a contribution. */
export function isContribution(value: unknown): value is Contribution {
  if (!Array.isArray(value) || value.length !== 4 || !value.every(Number.isFinite)) return false;
  const [version, total, baselineVersion, baselineTotal] = value as [...Contribution];
  const canIncrement = Number.isSafeInteger(version + 2) && baselineVersion <= version;
  return canIncrement && baselineVersion >= 0 && Number.isFinite(total - baselineTotal);
}

/** Returns the amount added since the last reset, or `undefined` if nothing was added. */
export function amountOf(contribution: Contribution): number | undefined {
  const [version, total, baselineVersion, baselineTotal] = contribution;
  return version > baselineVersion ? total - baselineTotal : undefined;
}

/** Adds `amount` to a contribution. Only the contribution's own writer may do this. */
export function increment(contribution: Contribution, amount: number): Contribution {
  const [version, total, baselineVersion, baselineTotal] = contribution;
  // After a reset, start the total and the baseline again from zero. Subtracting a large baseline
  // from a large total would lose precision.
  if (version === baselineVersion) return [version + 2, amount, version + 1, 0];
  return [version + 1, total + amount, baselineVersion, baselineTotal];
}

/** Cancels everything that has been added to a contribution so far. */
export function reset([version, total]: Contribution): Contribution {
  return [version, total, version, total];
}

/** Merges two versions of the same writer's contribution. */
export function mergeContributions(a: Contribution, b: Contribution): Contribution {
  const [version, total] = a[0] >= b[0] ? a : b;
  const [, , baselineVersion, baselineTotal] = a[2] >= b[2] ? a : b;
  return [version, total, baselineVersion, baselineTotal];
}
