/**
 * The percentiles and the cumulative distribution of a measurement over runs, or of an observer's
 * array. docs/lab/experiments.md states the rules.
 *
 * @module
 */

/** The percentiles that every distribution has. */
export const PERCENTILES = { median: 50, p95: 95, p99: 99 } as const;

export type PercentileName = keyof typeof PERCENTILES;

export const PERCENTILE_NAMES = Object.keys(PERCENTILES) as PercentileName[];

/** A value, and the number of values that are at most as large. */
export type CumulativeStep = readonly [value: number, count: number];

/** One step for each percent is about as fine as a chart can show. */
const STEPS = 100;

/**
 * Returns a percentile by nearest rank, or null if it is missing or too few values support it. It is
 * unsupported if it would be the largest value, so p95 needs 20 values.
 *
 * @param count The number of values, including missing ones, which rank above all others.
 */
export function percentileOf(
  sorted: Float64Array,
  percent: number,
  count: number = sorted.length,
): number | null {
  const rank = Math.ceil((percent * count) / 100);
  return rank < count ? (sorted[rank - 1] ?? null) : null;
}

/**
 * Returns some exact points of a cumulative distribution, including both ends. Between two of them,
 * it rises by less than `1 / steps`. They get denser in the upper tail.
 *
 * @param weights The number of times that each value occurs. By default, it occurs once.
 */
export function cumulativeSteps(
  sorted: ArrayLike<number>,
  steps: number = STEPS,
  weights?: readonly number[],
): CumulativeStep[] {
  const total = weights?.reduce((sum, weight) => sum + weight, 0) ?? sorted.length;
  const kept: CumulativeStep[] = [];
  let next = 0;
  for (let i = 0, count = 0; i < sorted.length; i++) {
    count += weights?.[i] ?? 1;
    if (count < next || sorted[i] === sorted[i + 1]) continue;
    kept.push([sorted[i]!, count]);
    next = count + Math.min(total / steps, (total - count) / 2);
  }
  return kept;
}
