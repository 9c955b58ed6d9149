/**
 * Computes the means and confidence intervals of an experiment's rows.
 *
 * @module
 */
import { predict, THEORY_SCOPE } from "./theory.ts";
import { formatThousands, pluralize } from "../../lib/format.ts";
import { PARAMETER_START } from "../../lib/gossip/parameters.ts";
import {
  type CombinationSummary,
  type ExperimentSummary,
  type MeanEstimate,
  type MeasureName,
  MEASURES,
} from "../charts/summary.ts";
import { hideSecret } from "../sweep/plan.ts";
import type { ExperimentRow, RowJournal, RunBatch } from "./rows.ts";
import {
  formatSetting,
  SETTINGS,
  type SettingValues,
  type SettingName,
} from "../../robots/settings.ts";

const CONFIDENCE = 0.95;

/** Number of different notes that the warnings repeat. The CSV file has all of them. */
const NOTES_MAX = 5;

export function summarize(
  batches: readonly RunBatch[],
  journal: RowJournal,
  head: Pick<ExperimentSummary, "command" | "targetCoverage" | "measure" | "factors">,
): ExperimentSummary {
  const theoryNotes = new Set<string>();
  const combinations = batches.flatMap((batch) => {
    const { combination, mode } = batch;
    const rows = journal.rowsOf(batch);
    if (rows.length === 0) return [];
    const totals = summarizeRows(rows);
    const { base } = combination.simulation.series;
    const prediction =
      mode === "simulated"
        ? predict(base, head.targetCoverage, totals.estimates.traffic?.mean)
        : undefined;
    if (mode === "simulated") theoryNotes.add(prediction?.source ?? THEORY_SCOPE);
    return [{ levels: combination.levels, mode, ...totals, predictions: prediction?.values ?? {} }];
  });
  return {
    ...head,
    settings: describeSettings(batches),
    combinations,
    warnings: describeProblems(batches, journal, head.measure),
    theoryNotes: [...theoryNotes],
  };
}

/** Returns the mean of at least one value, with its confidence interval. */
function estimateMean(values: readonly number[]): MeanEstimate {
  const runs = values.length;
  const mean = values.reduce((sum, value) => sum + value, 0) / runs;
  if (runs === 1) return { runs, mean, margin: null };
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (runs - 1);
  return { runs, mean, margin: criticalT(runs - 1) * Math.sqrt(variance / runs) };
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

function summarizeRows(
  rows: readonly ExperimentRow[],
): Omit<CombinationSummary, "levels" | "mode" | "predictions"> {
  const statuses = { converged: 0, "died-out": 0, "timed-out": 0, failed: 0 };
  for (const { status } of rows) statuses[status] += 1;
  const estimates: CombinationSummary["estimates"] = {};
  for (const name of Object.keys(MEASURES) as MeasureName[]) {
    const values = rows.flatMap((row) => row.values[name] ?? []);
    if (values.length > 0) estimates[name] = estimateMean(values);
  }
  return {
    runs: rows.length,
    statuses,
    runsOverloaded: rows.filter(({ overload }) => overload).length,
    estimates,
    coverage: meanCoverage(rows.filter(({ status }) => status !== "failed")),
  };
}

/** Each time in a row adds one percent to that run, so one time per run adds one to the mean. */
function meanCoverage(rows: readonly ExperimentRow[]): CombinationSummary["coverage"] {
  const timesMs = Float64Array.from(rows.flatMap(({ coverageMs }) => coverageMs)).sort();
  const points: [timeMs: number, fraction: number][] = [];
  let nextCount = 1;
  for (const [i, timeMs] of timesMs.entries()) {
    const count = i + 1;
    if (timeMs === timesMs[count] || (count < nextCount && count < timesMs.length)) continue;
    points.push([timeMs, count / (100 * rows.length)]);
    nextCount = count + rows.length;
  }
  return points;
}

function describeSettings(batches: readonly RunBatch[]): string[] {
  const all = batches.map(({ combination: { cells, settings, simulation } }) => {
    const { robots, protocol, topology, words, copies } = cells;
    const given = hideSecret(settings, simulation.series.base);
    return { robots, protocol, topology, words, copies, ...given } as SettingValues;
  });
  return (Object.keys(all[0]!) as SettingName[]).flatMap((key) => {
    if (all[0]![key] === undefined) return [];
    const name = SETTINGS[key].flag.slice("--".length);
    const values = all.map((settings) => formatSetting(key, settings[key]));
    // If only some parameters vary, the name and the other parameters are still shared.
    const parts = values.map((text) => text.split(PARAMETER_START));
    const shared = parts[0]!.filter((part) => parts.every((others) => others.includes(part)));
    if (shared[0] !== parts[0]![0]) return [];
    const value = shared.join(":");
    if (name === "robots" || name === "words") return pluralize(Number(value), name.slice(0, -1));
    return value === "true" ? name : `${name} ${value}`;
  });
}

function describeProblems(
  batches: readonly RunBatch[],
  journal: RowJournal,
  measure: MeasureName,
): string[] {
  const planned = batches.reduce((sum, { seeds }) => sum + seeds.length, 0);
  const rows = batches.flatMap((batch) => journal.rowsOf(batch));
  const count = (status: string): number => rows.filter((row) => row.status === status).length;
  const share = (part: number, whole = rows.length): string =>
    `${formatThousands(part)} of ${pluralize(whole, "run")}`;
  const overloaded = rows.filter(({ overload }) => overload).length;
  const causes = ["died-out", "timed-out", "failed"]
    .filter((status) => count(status) > 0)
    .map((status) => `${formatThousands(count(status))} ${status.replace("-", " ")}`);
  // A study of the residue expects gossip to die out. If it always does, no mean omits a run.
  const isExpected = measure === "residue" && count("died-out") === rows.length;
  const failedFirst = rows.toSorted(
    (a, b) => Number(b.status === "failed") - Number(a.status === "failed"),
  );
  const notes = [
    ...Map.groupBy(
      failedFirst.flatMap((row) => row.notes),
      (note) => note,
    ),
  ];
  return [
    rows.length < planned &&
      `The experiment was interrupted after ${share(rows.length, planned)}. To resume it, repeat its command without --again.`,
    causes.length > 0 &&
      !isExpected &&
      `${share(rows.length - count("converged"))} did not converge: ${causes.join(", ")}. Such runs have no rounds, time or messages to converge, so those means omit them.`,
    overloaded > 0 &&
      `In ${pluralize(overloaded, "real run")}, the robots could not keep up with the gossip interval. For comparable rounds, raise --gossip-interval or add machines.`,
    ...notes
      .slice(0, NOTES_MAX)
      .map(([note, { length }]) => `In ${pluralize(length, "run")}: ${note}`),
    notes.length > NOTES_MAX &&
      `The CSV file has ${pluralize(notes.length - NOTES_MAX, "more note")}.`,
  ].filter((sentence) => sentence !== false);
}
