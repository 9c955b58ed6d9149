/**
 * Summarizes an experiment's rows: their estimates, the runs to draw, and the warnings.
 *
 * @module
 */
import { predict, THEORY_SCOPES } from "./theory.ts";
import { capitalize, formatThousands, pluralize } from "../../lib/format.ts";
import { cumulativeSteps } from "../../lib/gossip/distribution.ts";
import { PARAMETER_START } from "../../lib/gossip/parameters.ts";
import {
  type CombinationSummary,
  type ExperimentSummary,
  type ExperimentSubject,
  isInMeans,
  measureNames,
  type MeasureName,
  measureOf,
  NO_TICKS_NOTE,
  statusesOf,
  wordMeasureNames,
} from "../charts/summary.ts";
import { costPeriodOf, isObserved, isStream, wordSubjectOf } from "./combination.ts";
import { summarizeCurves } from "./curves.ts";
import { estimateMean, estimateProbability, rankRuns } from "./estimates.ts";
import { hideSecret } from "../sweep/plan.ts";
import type { RowJournal } from "./journal.ts";
import { type ExperimentRow, isUnreached, type RunBatch } from "./rows.ts";
import {
  formatSetting,
  SETTINGS,
  type SettingValues,
  type SettingName,
} from "../../robots/settings.ts";
import { describeCongestion, latencyArgument } from "../../lib/gossip/network.ts";
import { latencyOf } from "../simulator/scenario.ts";
import type { Caveat, RunVerdict } from "../../lib/gossip/result.ts";
import { CaveatCounts, caveatText, verdictOf } from "../../results/verdict.ts";

/**
 * The most runs that a chart draws as dots or as curves, for one combination and for all of them.
 * More would hide each other, and these limits keep their part of an SVG file to about 100 kB.
 */
const DOTS_MAX = { each: 100, all: 2000 };
const CURVES_MAX = { each: 20, all: 240 };
const OBSERVED_CURVES_MAX = { each: 10, all: 60 };

/** The steps of a cumulative curve. It keeps its rough shape even if all of them then exceed the total. */
const STEPS = { min: 10, each: 100, all: 2000 };

/** @param chosenMeasure The measurement to show first. By default, it depends on the results. */
export function summarize(
  batches: readonly RunBatch[],
  journal: RowJournal,
  {
    command,
    targetCoverage,
    factors,
  }: Required<Pick<ExperimentSummary, "command" | "targetCoverage" | "factors">>,
  chosenMeasure?: MeasureName,
): ExperimentSummary {
  const hasPermanentCrashes = batches.some(({ combination }) =>
    combination.simulation.series.base.plan.rules.some(({ kind }) => kind === "crash-stop"),
  );
  const subject = subjectOf(batches, journal, targetCoverage);
  const allRows = batches.flatMap((batch) => journal.rowsOf(batch));
  // If survivors are missed, the rounds describe only the lucky runs, or none at all.
  const missesSurvivors =
    hasPermanentCrashes &&
    subject.targetCoverage === 1 &&
    allRows.some(({ values }) => values.reached_all === 0);
  const measure =
    chosenMeasure ??
    (subject.observedNames &&
      firstInformative(
        [...subject.observedNames, ...(subject.isStream ? [] : ["rounds"])],
        allRows,
      )) ??
    (subject.isStream && highestLatency(batches, journal)) ??
    (missesSurvivors ? "delivered" : lacksRounds(allRows) ? "time_ms" : "rounds");
  const rankOf = ({ values }: ExperimentRow): number => values[measure] ?? -Number.MAX_VALUE;
  // An observer's number may have the name of a parameter that the experiment varies.
  const factorName = (name: string): string =>
    subject.observedNames?.includes(name) ? `${name} parameter` : name;
  const steps = Math.max(STEPS.min, Math.min(STEPS.each, STEPS.all / batches.length));
  const theoryNotes = new Set<string>();
  const combinations = batches.flatMap((batch): CombinationSummary[] => {
    const { combination, mode } = batch;
    const rows = journal.rowsOf(batch);
    if (rows.length === 0) return [];
    const pick = (sorted: typeof rows, { each, all }: typeof DOTS_MAX) =>
      evenlySpaced(sorted, Math.min(each, Math.floor(all / batches.length)));
    const byCoverage = rows
      .filter(isInMeans)
      .sort(
        ({ coverageMs: a }, { coverageMs: b }) =>
          a.length - b.length || (b.at(-1) ?? 0) - (a.at(-1) ?? 0),
      );
    const byMeasure = byCoverage.toSorted((a, b) => rankOf(a) - rankOf(b));
    const common = {
      levels: Object.fromEntries(
        Object.entries(combination.levels).map(([name, level]) => [factorName(name), level]),
      ),
      mode,
      costPeriod: costPeriodOf(combination),
      ...summarizeRows(rows, pick(byMeasure, DOTS_MAX), subject, steps),
    };
    const { base } = combination.simulation.series;
    const coverage = wordMeasureNames(subject).length > 0 && {
      coverage: meanCoverage(byCoverage),
      coverageSampleMs: pick(byCoverage, CURVES_MAX).map((row) => row.coverageMs),
    };
    if (subject.observedNames) {
      const drawnSeeds = new Set(pick(byMeasure, OBSERVED_CURVES_MAX).map(({ seed }) => seed));
      const observed = {
        gossipMs: base.gossipMs,
        runsMarked: rows.filter(({ missingReports }) => missingReports).length,
        ...summarizeCurves(batch, journal, drawnSeeds, batches.length, steps),
      };
      return [{ ...common, ...coverage, observed, predictions: {} }];
    }
    const mayHaveTheory = mode === "simulated" && !subject.isStream;
    const prediction = mayHaveTheory
      ? predict(base, targetCoverage, common.estimates.traffic?.mean)
      : undefined;
    const theoryNote = prediction?.source ?? THEORY_SCOPES.get(base.protocol.name);
    if (mayHaveTheory && theoryNote) theoryNotes.add(theoryNote);
    return [{ ...common, ...coverage, predictions: prediction?.values ?? {} }];
  });
  const verdict = judgeExperiment(batches, journal, measure, subject);
  return {
    ...verdict,
    command,
    factors: factors.map((factor) => ({ ...factor, name: factorName(factor.name) })),
    ...subject,
    hasPermanentCrashes,
    measure,
    settings: [
      ...describeSettings(batches),
      ...describeEdgeLists(batches),
      ...describeDefaultLatency(batches),
      ...describeSizes(allRows),
    ],
    combinations,
    warnings: verdict.caveats.map((caveat) => capitalize(caveatText(caveat))),
    theoryNotes: [...theoryNotes],
  };
}

/** Returns what the runs measure: an observer's numbers, a stream or the spread of words, or several of these. */
export function subjectOf(
  batches: readonly RunBatch[],
  journal: RowJournal,
  targetCoverage: number,
): ExperimentSubject & Pick<ExperimentSummary, "targetCoverage"> {
  const first = batches[0]!.combination;
  if (batches.some(({ combination }) => isObserved(combination)))
    return { observedNames: journal.observedNames(batches), ...wordSubjectOf(first) };
  return isStream(first) ? { isStream: true } : { targetCoverage };
}

/** Returns the highest percentile that has a mean in some batch, or else the delivered fraction. */
function highestLatency(batches: readonly RunBatch[], journal: RowJournal): MeasureName {
  const hasMean = (name: MeasureName): boolean =>
    batches.some((batch) =>
      journal
        .rowsOf(batch)
        .every(
          ({ values, valuesCutOff }) => values[name] !== undefined && !valuesCutOff?.includes(name),
        ),
    );
  return ["p99_latency_ms", "p50_latency_ms"].find(hasMean) ?? "delivered";
}

/** Checks for a run that has converged without rounds, because its protocol has no ticks. */
function lacksRounds(rows: readonly ExperimentRow[]): boolean {
  return rows.some(({ values }) => values.time_ms !== undefined && values.rounds === undefined);
}

/** Prefers a measurement that varies. If every election ends with one leader, its rounds say more. */
function firstInformative(
  names: readonly string[],
  rows: readonly ExperimentRow[],
): string | undefined {
  const countOf = (name: string): number =>
    new Set(rows.flatMap(({ values }) => values[name] ?? [])).size;
  return names.find((name) => countOf(name) > 1) ?? names.find((name) => countOf(name) > 0);
}

function summarizeRows(
  rows: readonly ExperimentRow[],
  drawn: readonly ExperimentRow[],
  subject: ExperimentSubject,
  steps: number,
): Omit<CombinationSummary, "levels" | "mode" | "costPeriod" | "predictions"> {
  const statuses = Object.fromEntries(
    statusesOf(subject).map((name) => [name, rows.filter(({ status }) => status === name).length]),
  ) as CombinationSummary["statuses"];
  const estimates: CombinationSummary["estimates"] = {};
  const distributions: CombinationSummary["distributions"] = {};
  const runsUnreached: Record<string, number> = {};
  const measured = rows.filter(isInMeans);
  for (const name of measureNames(subject)) {
    const unreached = measured.filter((row) => isUnreached(row, name, subject)).length;
    if (unreached > 0) runsUnreached[name] = unreached;
    const values = measured.flatMap((row) => row.values[name] ?? []);
    if (values.length === 0) continue;
    const { percentiles, sorted } = rankRuns(measured, name);
    distributions[name] = { ...percentiles, cumulative: cumulativeSteps(sorted, steps) };
    // A mean of only the other runs would improve as more deliveries go missing.
    if (unreached > 0) continue;
    const { kind } = measureOf(name, subject);
    const valueMax = kind === "reliability" ? 1 : Infinity;
    const valueMin = kind === "observed" ? -Infinity : 0;
    // Student's interval would claim certainty whenever a rare outcome has not happened yet.
    const isProbability =
      kind === "reliability"
        ? name === "reached_all"
        : measured.every((row) => row.values[name] === undefined || row.booleans?.includes(name));
    const { runsCutOff } = percentiles;
    estimates[name] = {
      ...(isProbability ? estimateProbability(values) : estimateMean(values, valueMax, valueMin)),
      ...(runsCutOff && { runsCutOff }),
      sample: drawn.map((row) => row.values[name] ?? null),
    };
  }
  const survivors = rows.flatMap((row) => row.survivors ?? []);
  return {
    runs: rows.length,
    statuses,
    runsOverloaded: rows.filter(({ overload }) => overload).length,
    ...(rows.some(({ uploads }) => uploads) && { runsCongested: countCongested(rows) }),
    survivors: survivors.length > 0 ? estimateMean(survivors).mean : undefined,
    ...(subject.isStream && { runsUnreached }),
    estimates,
    distributions,
  };
}

function countCongested(rows: readonly ExperimentRow[]): number {
  return rows.filter(({ uploads }) => describeCongestion(uploads)).length;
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
function meanCoverage(rows: readonly ExperimentRow[]): [timeMs: number, fraction: number][] {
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
    const { everyMs: publishEveryMs, ...times } = simulation.series.base.stream ?? {};
    return {
      robots,
      protocol,
      topology,
      words,
      copies,
      publishEveryMs,
      ...times,
      ...given,
      // The settings have the robots' names where the user gave labels.
      sources: cells["sources"],
    } as SettingValues;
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

/** Says what was read from each edge list. */
function describeEdgeLists(batches: readonly RunBatch[]): Set<string> {
  const phrases = batches.flatMap(({ combination }) => {
    const { robots, topology } = combination.simulation.series.base;
    if (topology?.name !== "file") return [];
    return `${topology.file} has ${pluralize(robots, "node")} and ${pluralize(topology.edges.length / 2, "edge")}`;
  });
  return new Set(phrases);
}

/** States the simulator's default latency if `--latency` is not given. Real robots have no default. */
function describeDefaultLatency(batches: readonly RunBatch[]): string[] {
  const { settings, simulation } = batches[0]!.combination;
  if (settings.latency !== undefined) return [];
  const hasRealRuns = batches.some(({ mode }) => mode === "real");
  const latency = latencyArgument(latencyOf(simulation.series.base));
  return [`latency ${latency}${hasRealRuns ? " (none added in real runs)" : ""}`];
}

/** States that the bytes count declared sizes, if they do in any run. */
function describeSizes(rows: readonly ExperimentRow[]): string[] {
  const shares = rows.flatMap(({ declaredSizes }) => declaredSizes ?? []);
  if (shares.length === 0) return [];
  const runs =
    shares.length < rows.length
      ? ` in ${formatThousands(shares.length)} of ${pluralize(rows.length, "run")}`
      : "";
  return [`sizes declared for ${shares.includes("some") ? "some" : "all"} messages${runs}`];
}

/** Gives the verdict on all runs. As in a sweep, a fault needs to fire in only one seed of a combination. */
function judgeExperiment(
  batches: readonly RunBatch[],
  journal: RowJournal,
  measure: MeasureName,
  subject: ExperimentSubject,
): RunVerdict {
  const counts = new CaveatCounts();
  const rows = batches.flatMap((batch) => {
    const ofBatch = journal.rowsOf(batch);
    counts.addSeeds(ofBatch.map((row) => row.verdict?.caveats ?? caveatsOfNotes(row)));
    return ofBatch;
  });
  const planned = batches.reduce((sum, { seeds }) => sum + seeds.length, 0);
  const count = (status: string): number => rows.filter((row) => row.status === status).length;
  const share = (part: number, whole = rows.length): string =>
    `${formatThousands(part)} of ${pluralize(whole, "run")}`;
  const [success, ...problems] = statusesOf(subject);
  const causes = problems
    .filter((status) => count(status) > 0)
    .map((status) => `${formatThousands(count(status))} ${status.replace("-", " ")}`);
  // A study of reliability expects gossip to miss robots. If it always does, no mean omits a run.
  const isExpected =
    measureOf(measure, subject).kind === "reliability" &&
    count("died-out") + count("disconnected") === rows.length;
  const unsuccessful = share(rows.length - count(success));
  const remarks = [
    causes.length > 0 &&
      !isExpected &&
      (success === "measured"
        ? `${unsuccessful} did not end normally: ${causes.join(", ")}.${count("timed-out") > 0 ? " The means include runs that timed out." : ""}`
        : `${unsuccessful} did not converge: ${causes.join(", ")}. Means of the rounds, time or costs to converge omit such runs.`),
    measure === "rounds" && lacksRounds(rows) && NO_TICKS_NOTE,
    measureOf(measure, subject).kind === "observed" &&
      rows.every(({ values }) => values[measure] === undefined) &&
      `No run ended with a value for ${measure}.`,
  ].filter((sentence) => sentence !== false);
  const untested = journal.otherRelease
    ? `the journal of hearsay ${journal.otherRelease} has only ${share(rows.length, planned)}`
    : `the experiment was interrupted after ${share(rows.length, planned)}. To resume it, repeat its command without --again.`;
  const failed = rows.filter(
    ({ status, verdict }) => status === "violated" || (verdict?.status ?? status) === "failed",
  );
  const finding =
    failed.length > 0
      ? `${share(failed.length)} failed`
      : `${share(count(success))} ${success === "measured" ? "were measured" : success}`;
  const sweep = {
    remarks,
    runsLeftOut: count("violated"),
    ...(rows.length < planned && { untested }),
  };
  return verdictOf({ sweep }, { counts, finding });
}

/** Returns the caveats of a row that release 0.1.0 has stored, which has only their text. */
function caveatsOfNotes({ status, notes, overload }: ExperimentRow): Caveat[] {
  const cause = { failed: "error", violated: "violation" }[status as string];
  return [...notes, ...(overload ? [overload] : [])].map((fact, i) => ({
    code: (i === 0 && cause) || "warning",
    fact,
    advice: null,
  }));
}
