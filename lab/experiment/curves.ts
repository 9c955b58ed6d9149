/**
 * Reduces the curves and arrays of observed runs to what a chart can draw. They are read one at a time, so the
 * memory does not depend on the number of seeds.
 *
 * @module
 */
import { type CumulativeStep, cumulativeSteps } from "../../lib/gossip/distribution.ts";
import {
  type ArraySummary,
  type CurveSummary,
  isInMeans,
  type MeanPoint,
} from "../charts/summary.ts";
import { roundsOf } from "./curve_changes.ts";
import type { RowJournal } from "./journal.ts";
import type { RunBatch } from "./rows.ts";

/** About one point for every three pixels of a chart, and a few megabytes for a whole page. */
const POINTS_MAX = { each: 300, all: 100_000 };

/** A line keeps its rough shape even if there are so many that they exceed the total. */
const POINTS_MIN = 12;

/** More runs would hardly move the chart of an array, and each takes about 10 kB of memory. */
const POOLED_RUNS_MAX = 1000;

/**
 * Returns the curve of each name that the observer of a batch has returned, and the distribution of each array.
 *
 * @param drawnSeeds The runs whose own curves are drawn.
 * @param batchCount The number of batches that share the page.
 * @param steps The resolution of a distribution.
 */
export function summarizeCurves(
  batch: RunBatch,
  journal: RowJournal,
  drawnSeeds: ReadonlySet<number>,
  batchCount: number,
  steps: number,
): { curves: Record<string, CurveSummary>; arrays?: Record<string, ArraySummary> } {
  const series = journal.observedNames([batch]).map((name) => ({
    name,
    means: new Map<number, RoundMeans>(),
    sample: [] as CurveSummary["sample"][number][],
  }));
  const lineCount = batchCount * series.length * (1 + drawnSeeds.size);
  const pointsMax = Math.max(POINTS_MIN, Math.min(POINTS_MAX.each, POINTS_MAX.all / lineCount));
  const pooled = new Map<string, (readonly CumulativeStep[])[]>();
  for (const { seed } of journal.rowsOf(batch).filter(isInMeans)) {
    const { changes, arrays = {} } = journal.readObserved(batch, seed);
    for (const [name, cumulative] of Object.entries(arrays)) {
      if (cumulative.length === 0) continue;
      const runs = pooled.getOrInsert(name, []);
      if (runs.length < POOLED_RUNS_MAX) runs.push(cumulative);
    }
    const curve = roundsOf(changes);
    for (const { name, means, sample } of series) {
      const rounds = curve.filter(({ values }) => name in values);
      for (const { round, values, missingReports } of rounds) {
        const entry = means.get(round) ?? { observed: NO_RUNS, ending: NO_RUNS, runsMarked: 0 };
        const run = { mean: values[name]!, runs: 1 };
        entry.observed = pool(entry.observed, run);
        if (round === curve.at(-1)!.round) entry.ending = pool(entry.ending, run);
        if (missingReports > 0) entry.runsMarked += 1;
        means.set(round, entry);
      }
      if (!drawnSeeds.has(seed)) continue;
      const points = rounds.map(({ round, values }) => [round, values[name]!] as const);
      sample.push(thin(points, pointsMax));
    }
  }
  const curves = Object.fromEntries(
    series.map(({ name, means, sample }) => [
      name,
      { mean: thin(meanCurve(means), pointsMax), sample },
    ]),
  );
  const arrays = Array.from(pooled, ([name, runs]) => [name, poolArrays(runs, steps)] as const);
  return { curves, ...(arrays.length > 0 && { arrays: Object.fromEntries(arrays) }) };
}

/** Returns the distribution of the elements of all runs together. */
function poolArrays(runs: readonly (readonly CumulativeStep[])[], steps: number): ArraySummary {
  const rises = runs
    .flatMap((run) =>
      run.map(([value, count], i) => ({ value, weight: count - (run[i - 1]?.[1] ?? 0) })),
    )
    .sort((a, b) => a.value - b.value);
  const weights = rises.map(({ weight }) => weight);
  return {
    runs: runs.length,
    cumulative: cumulativeSteps(
      rises.map(({ value }) => value),
      steps,
      weights,
    ),
  };
}

interface RunningMean {
  readonly mean: number;
  readonly runs: number;
}

/** The runs that have a value in one round, and those of them that end there. */
interface RoundMeans {
  observed: RunningMean;
  ending: RunningMean;
  runsMarked: number;
}

const NO_RUNS: RunningMean = { mean: 0, runs: 0 };

function pool(a: RunningMean, b: RunningMean): RunningMean {
  if (b.runs === 0) return a;
  const runs = a.runs + b.runs;
  const mean = a.mean === b.mean ? a.mean : a.mean * (a.runs / runs) + b.mean * (b.runs / runs);
  return { mean, runs };
}

/** A run that has ended keeps its last value. Without it, the mean would jump toward the slow runs. */
function meanCurve(means: ReadonlyMap<number, RoundMeans>): MeanPoint[] {
  let ended = NO_RUNS;
  return [...means]
    .sort(([a], [b]) => a - b)
    .map(([round, { observed, ending, runsMarked }]) => {
      const { mean } = pool(observed, ended);
      ended = pool(ended, ending);
      return [round, mean, observed.runs, runsMarked];
    });
}

/**
 * Keeps both ends, and the extremes of every coordinate but the round in each stretch of a line.
 * Taking every nth point instead would hide spikes, oscillations and marked rounds.
 */
function thin<Point extends readonly number[]>(points: Point[], pointsMax: number): Point[] {
  if (points.length <= pointsMax) return points;
  const kept = new Set([points[0], points.at(-1)]);
  const step = Math.ceil((2 * points.length) / pointsMax);
  for (let start = 0; start < points.length; start += step) {
    const stretch = points.slice(start, start + step);
    for (let coordinate = 1; coordinate < points[0]!.length; coordinate++) {
      stretch.sort((a, b) => a[coordinate]! - b[coordinate]!);
      kept.add(stretch[0]).add(stretch.at(-1));
    }
  }
  return points.filter((point) => kept.has(point));
}
