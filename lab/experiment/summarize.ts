/**
 * Summarizes an experiment's rows: their estimates, the runs to draw, and the warnings.
 *
 * @module
 */
import { predict, THEORY_SCOPE } from "./theory.ts";
import { formatThousands, pluralize } from "../../lib/format.ts";
import { PARAMETER_START } from "../../lib/gossip/parameters.ts";
import {
  type CombinationSummary,
  type ExperimentSummary,
  MEASURE_NAMES,
  type MeasureName,
  MEASURES,
} from "../charts/summary.ts";
import { costPeriodOf } from "./combination.ts";
import { estimateMean, estimateProbability } from "./estimates.ts";
import { hideSecret } from "../sweep/plan.ts";
import type { ExperimentRow, RowJournal, RunBatch } from "./rows.ts";
import {
  formatSetting,
  SETTINGS,
  type SettingValues,
  type SettingName,
} from "../../robots/settings.ts";

/**
 * The most runs that a chart draws as dots or as curves, for one combination and for all of them.
 * More would hide each other, and these limits keep their part of an SVG file to about 100 kB.
 */
const DOTS_MAX = { each: 100, all: 2000 };
const CURVES_MAX = { each: 20, all: 240 };

/** Number of different notes that the warnings repeat. The CSV file has all of them. */
const NOTES_MAX = 5;

/** @param chosenMeasure The measurement to show first. By default, it depends on the results. */
export function summarize(
  batches: readonly RunBatch[],
  journal: RowJournal,
  head: Pick<ExperimentSummary, "command" | "targetCoverage" | "factors">,
  chosenMeasure?: MeasureName,
): ExperimentSummary {
  const hasPermanentCrashes = batches.some(({ combination }) =>
    combination.simulation.series.base.plan.rules.some(({ kind }) => kind === "crash-stop"),
  );
  // If survivors are missed, the rounds describe only the lucky runs, or none at all.
  const missesSurvivors =
    hasPermanentCrashes &&
    head.targetCoverage === 1 &&
    batches.some((batch) => journal.rowsOf(batch).some(({ values }) => values.reached_all === 0));
  const measure = chosenMeasure ?? (missesSurvivors ? "delivered" : "rounds");
  const theoryNotes = new Set<string>();
  const combinations = batches.flatMap((batch) => {
    const { combination, mode } = batch;
    const rows = journal.rowsOf(batch);
    if (rows.length === 0) return [];
    const totals = summarizeRows(rows, measure, batches.length);
    const { base } = combination.simulation.series;
    const prediction =
      mode === "simulated"
        ? predict(base, head.targetCoverage, totals.estimates.traffic?.mean)
        : undefined;
    if (mode === "simulated") theoryNotes.add(prediction?.source ?? THEORY_SCOPE);
    return [
      {
        levels: combination.levels,
        mode,
        costPeriod: costPeriodOf(combination),
        ...totals,
        predictions: prediction?.values ?? {},
      },
    ];
  });
  return {
    ...head,
    hasPermanentCrashes,
    measure,
    settings: describeSettings(batches),
    combinations,
    warnings: describeProblems(batches, journal, measure),
    theoryNotes: [...theoryNotes],
  };
}

function summarizeRows(
  rows: readonly ExperimentRow[],
  measure: MeasureName,
  batchCount: number,
): Omit<CombinationSummary, "levels" | "mode" | "costPeriod" | "predictions"> {
  const statuses = { converged: 0, "died-out": 0, disconnected: 0, "timed-out": 0, failed: 0 };
  for (const { status } of rows) statuses[status] += 1;
  const measured = rows.filter(({ status }) => status !== "failed");
  const countOf = ({ each, all }: typeof DOTS_MAX): number =>
    Math.min(each, Math.floor(all / batchCount));
  const byCoverage = measured.toSorted(
    ({ coverageMs: a }, { coverageMs: b }) =>
      a.length - b.length || (b.at(-1) ?? 0) - (a.at(-1) ?? 0),
  );
  const byMeasure = byCoverage.toSorted(
    (a, b) => (a.values[measure] ?? -1) - (b.values[measure] ?? -1),
  );
  const drawn = evenlySpaced(byMeasure, countOf(DOTS_MAX));
  const estimates: CombinationSummary["estimates"] = {};
  for (const name of MEASURE_NAMES) {
    const values = rows.flatMap((row) => row.values[name] ?? []);
    if (values.length === 0) continue;
    const valueMax = MEASURES[name].kind === "reliability" ? 1 : Infinity;
    estimates[name] = {
      ...(name === "reached_all" ? estimateProbability(values) : estimateMean(values, valueMax)),
      sample: drawn.map((row) => row.values[name] ?? null),
    };
  }
  const survivors = rows.flatMap((row) => row.survivors ?? []);
  return {
    runs: rows.length,
    statuses,
    runsOverloaded: rows.filter(({ overload }) => overload).length,
    survivors: survivors.length > 0 ? estimateMean(survivors).mean : undefined,
    estimates,
    coverage: meanCoverage(measured),
    coverageSampleMs: evenlySpaced(byCoverage, countOf(CURVES_MAX)).map((row) => row.coverageMs),
  };
}

/** Picks up to `count` items at even ranks, which preserves a distribution's shape and its extremes. */
function evenlySpaced<T>(sorted: readonly T[], count: number): readonly T[] {
  if (sorted.length <= count) return sorted;
  return Array.from({ length: count }, (_, i) => {
    const quantile = count === 1 ? 0.5 : i / (count - 1);
    return sorted[Math.round(quantile * (sorted.length - 1))]!;
  });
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
  const causes = ["died-out", "disconnected", "timed-out", "failed"]
    .filter((status) => count(status) > 0)
    .map((status) => `${formatThousands(count(status))} ${status.replace("-", " ")}`);
  // A study of reliability expects gossip to miss robots. If it always does, no mean omits a run.
  const isExpected =
    MEASURES[measure].kind === "reliability" &&
    count("died-out") + count("disconnected") === rows.length;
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
      `${share(rows.length - count("converged"))} did not converge: ${causes.join(", ")}. Means of the rounds, time or costs to converge omit such runs.`,
    overloaded > 0 &&
      `In ${pluralize(overloaded, "real run")}, the robots could not keep up with the gossip interval. For comparable rounds, raise --gossip-interval or add machines.`,
    ...notes
      .slice(0, NOTES_MAX)
      .map(([note, { length }]) => `In ${pluralize(length, "run")}: ${note}`),
    notes.length > NOTES_MAX &&
      `The CSV file has ${pluralize(notes.length - NOTES_MAX, "more note")}.`,
  ].filter((sentence) => sentence !== false);
}
