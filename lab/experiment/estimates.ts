/**
 * Estimates means and probabilities, with 95% confidence intervals, and ranks runs for percentiles.
 *
 * @module
 */
import { percentileOf, PERCENTILES } from "../../lib/gossip/distribution.ts";
import type { MeanEstimate, MeasureName, RunPercentiles } from "../charts/summary.ts";
import type { ExperimentRow } from "./rows.ts";

const CONFIDENCE = 0.95;

/** The two-sided critical value of the normal distribution at that confidence. */
const CRITICAL_Z = 1.959963984540054;

/** Estimates the mean of a quantity between `valueMin` and `valueMax`, from at least one value. */
export function estimateMean(
  values: readonly number[],
  valueMax = Infinity,
  valueMin = 0,
): Omit<MeanEstimate, "sample"> {
  const runs = values.length;
  // Sums and squares of very large or small values would overflow or vanish. Scaling by 2^n is exact.
  const largest = values.reduce((max, value) => Math.max(max, Math.abs(value)), 0);
  const unit = 2 ** Math.min(1023, Math.floor(Math.log2(largest || 1)));
  const isConstant = values.every((value) => value === values[0]);
  const mean = isConstant
    ? values[0]!
    : (values.reduce((sum, value) => sum + value / unit, 0) / runs) * unit;
  if (runs === 1) return { runs, mean, margin: null, interval: null };
  const squares = values.reduce((sum, value) => sum + (value / unit - mean / unit) ** 2, 0);
  const margin = criticalT(runs - 1) * Math.sqrt(squares / (runs - 1) / runs) * unit;
  return {
    runs,
    mean,
    margin,
    interval: [Math.max(valueMin, mean - margin), Math.min(valueMax, mean + margin)],
  };
}

/**
 * Estimates a probability from at least one outcome, each 0 or 1. Unlike Student's interval, the score
 * interval of Wilson (1927) does not shrink to a point if all outcomes are equal.
 */
export function estimateProbability(outcomes: readonly number[]): Omit<MeanEstimate, "sample"> {
  const runs = outcomes.length;
  const successes = outcomes.filter(Boolean).length;
  const spread =
    CRITICAL_Z * Math.sqrt((successes * (runs - successes)) / runs + CRITICAL_Z ** 2 / 4);
  const lowerBound = (count: number): number =>
    count === 0 ? 0 : (count + CRITICAL_Z ** 2 / 2 - spread) / (runs + CRITICAL_Z ** 2);
  const interval = [lowerBound(successes), 1 - lowerBound(runs - successes)] as const;
  return { runs, mean: successes / runs, margin: null, interval };
}

/** Returns the percentiles of a measurement over runs, and its finite values in ascending order. */
export function rankRuns(
  rows: readonly Pick<ExperimentRow, "values" | "valuesCutOff">[],
  name: MeasureName,
): { percentiles: RunPercentiles; sorted: Float64Array } {
  const values = rows.flatMap((row) => row.values[name] ?? []).filter(Number.isFinite);
  const sorted = Float64Array.from(values).sort();
  const runs = rows.length;
  const runsCutOff = rows.filter(({ valuesCutOff }) => valuesCutOff?.includes(name)).length;
  const percentiles = {
    median: percentileOf(sorted, PERCENTILES.median, runs),
    p95: percentileOf(sorted, PERCENTILES.p95, runs),
    p99: percentileOf(sorted, PERCENTILES.p99, runs),
    runs,
    runsWithoutValue: runs - sorted.length,
    ...(runsCutOff > 0 && { runsCutOff }),
  };
  return { percentiles, sorted };
}

/**
 * Returns the two-sided critical value of Student's t distribution, by bisection on the exact series
 * of Abramowitz and Stegun, formulas 26.7.3 and 26.7.4.
 */
function criticalT(degreesOfFreedom: number): number {
  const parity = degreesOfFreedom % 2;
  let angle = Math.PI / 4;
  for (let step = angle / 2; step > Number.EPSILON; step /= 2) {
    const cosine = Math.cos(angle);
    let term = Math.sin(angle) * cosine ** parity;
    let sum = 0;
    for (let power = parity; power <= degreesOfFreedom - 2; power += 2) {
      sum += term;
      term *= (cosine * cosine * (power + 1)) / (power + 2);
    }
    const probability = parity === 0 ? sum : (2 / Math.PI) * (angle + sum);
    angle += probability < CONFIDENCE ? step : -step;
  }
  return Math.sqrt(degreesOfFreedom) * Math.tan(angle);
}
