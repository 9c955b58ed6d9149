/**
 * Runs the simulated part of `hearsay experiment` for a program.
 *
 * @module
 */
import type { UploadCounts } from "../../lib/gossip/network.ts";
import {
  type CostPeriod,
  isInMeans,
  type MeasureName,
  type RowStatus,
  type RunPercentiles,
} from "../charts/summary.ts";
import { costPeriodOf, isObserved } from "../experiment/combination.ts";
import type { DeclaredSizes, RunVerdict } from "../../lib/gossip/result.ts";
import { reportedRows, UNLIMITED_UPLOADS } from "../experiment/csv.ts";
import { rankRuns } from "../experiment/estimates.ts";
import { firstRunsCheck } from "../experiment/measure.ts";
import { planExperiment, SEEDS_DEFAULT } from "../experiment/plan.ts";
import { RowJournal } from "../experiment/journal.ts";
import type { RunBatch } from "../experiment/rows.ts";
import { type BatchProgress, runBatches, SimulatedRunner } from "../experiment/runner.ts";
import { subjectOf } from "../experiment/summarize.ts";
import {
  type LabOptions,
  type LabSettings,
  OPTION_NAMES,
  seedsOf,
  splitOptions,
  toOptionError,
  toSettingValue,
} from "./options.ts";

/**
 * For each setting, one value or an array of values to compare. In an array for `faults`,
 * `killEveryMs`, `faultMs` or `mbitPerSec`, `undefined` turns the setting off.
 */
export type LabSettingLists = {
  readonly [Name in keyof LabSettings]?: LabSettings[Name] | readonly LabSettings[Name][];
};

/** Options of {@linkcode runExperiment}. */
export interface RunExperimentOptions extends LabSettingLists, LabOptions {
  /**
   * Fraction of the surviving robots that must have the secret for a run to converge. It cannot be
   * used with an observer or a stream.
   *
   * @default 1
   */
  readonly coverage?: 0.5 | 0.9 | 0.99 | 1 | undefined;
}

/** One run of an experiment: a row of the CSV file that docs/lab/reference.md describes. */
export interface ExperimentRun {
  /** The settings by CSV column, such as `robots`, `kill_every_ms` or `protocol_k`. */
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  readonly seed: number;
  /** `converged`, or `measured` with an observer or a stream. Any other value says what went wrong. */
  readonly status: RowStatus;
  /** The measurements by CSV column, such as `rounds` or an observer's `error`. An empty cell is absent. */
  readonly values: Readonly<Partial<Record<MeasureName, number | undefined>>>;
  /** The values that are not final, because the run ended too early. The notes name the option to raise. */
  readonly valuesCutOff?: readonly MeasureName[];
  /** Number of robots that do not crash for good. Absent if the run failed. */
  readonly survivors?: number;
  /** The part of the run that its costs cover. Absent with an observer or a stream. */
  readonly costPeriod?: CostPeriod;
  /** The signs that the bandwidth was exceeded, if any combination limits it. */
  readonly uploads?: UploadCounts;
  /** Whether `all` or `some` messages declared their size, which the bytes then count. Absent if none did. */
  readonly declaredSizes?: DeclaredSizes;
  /** The status, the answer and the caveats that `hearsay sim` gives for the same seed. */
  readonly verdict: RunVerdict;
  /** The caveats as text. */
  readonly notes: readonly string[];
  /** The command that repeats the run, and checks its invariants. */
  readonly command: string;
}

/** The percentiles of one combination of an experiment. */
export interface CombinationPercentiles extends Pick<ExperimentRun, "settings"> {
  /** The measurements by CSV column. One for which no run has a finite value is absent. */
  readonly values: Readonly<Partial<Record<MeasureName, RunPercentiles>>>;
}

const NO_PROGRESS: BatchProgress = { start: () => () => {}, close: () => {} };

/**
 * Simulates every combination of the settings with every seed, as `hearsay experiment` does. It
 * checks no invariants and writes no files. A run that fails is a row, so check each `status`.
 *
 * @experimental
 * @returns The rows by combination, and then by seed. The first array's value changes least often.
 * @throws InvalidTypeError or InvalidValueError if an option or its file is unusable, or if an
 *   observer's protocol fails at the first seed of every combination.
 */
export async function runExperiment(options: RunExperimentOptions): Promise<ExperimentRun[]> {
  const lists = splitOptions(options, { coverage: ["number", "a number"] }).map(([name, given]) => {
    const values: unknown[] = Array.isArray(given) ? given : [given];
    return [name, Array.from(values, (value) => toSettingValue(name, value))] as const;
  });
  const { coverage = 1, jobs, signal = new AbortController().signal } = options;
  signal.throwIfAborted();
  try {
    const { combinations, batches } = planExperiment(Object.fromEntries(lists), {
      seeds: seedsOf(options, SEEDS_DEFAULT),
      coverage: options.coverage,
      names: OPTION_NAMES,
    });
    const journal = new RowJournal();
    const check = combinations.some(isObserved)
      ? firstRunsCheck(undefined, batches, journal)
      : undefined;
    const runner = new SimulatedRunner(combinations, coverage, jobs);
    await runBatches(batches, runner, journal, NO_PROGRESS, signal, check);
    signal.throwIfAborted();
    return runsOf(batches, journal, coverage);
  } catch (error) {
    throw toOptionError(error);
  }
}

/**
 * Returns the median, p95 and p99 of every measurement over the runs of each combination, as
 * `hearsay experiment` does.
 *
 * @experimental
 * @param rows Rows of {@linkcode runExperiment}. Those with equal `settings` form a combination.
 */
export function percentilesOf(rows: readonly ExperimentRun[]): CombinationPercentiles[] {
  const combinations = Map.groupBy(rows, ({ settings }) => JSON.stringify(settings));
  return Array.from(combinations.values(), (all) => {
    const measured = all.filter(isInMeans);
    const names = new Set(measured.flatMap(({ values }) => Object.keys(values)));
    const values = Array.from(
      names,
      (name) => [name, rankRuns(measured, name).percentiles] as const,
    );
    const present = values.filter(([, { runs, runsWithoutValue }]) => runsWithoutValue < runs);
    return { settings: all[0]!.settings, values: Object.fromEntries(present) };
  });
}

function runsOf(
  batches: readonly RunBatch[],
  journal: RowJournal,
  coverage: number,
): ExperimentRun[] {
  const subject = subjectOf(batches, journal, coverage);
  const hasBandwidth = batches.some(({ combination }) => combination.settings.mbitPerSec);
  return batches.flatMap((batch) =>
    reportedRows(batch, journal, subject).map((row) => ({
      settings: { ...batch.combination.cells },
      seed: row.seed,
      status: row.status,
      values: row.values,
      ...(row.valuesCutOff && { valuesCutOff: row.valuesCutOff }),
      ...(row.survivors !== undefined && { survivors: row.survivors }),
      ...(subject.targetCoverage && { costPeriod: costPeriodOf(batch.combination) }),
      ...(hasBandwidth && { uploads: { ...UNLIMITED_UPLOADS, ...row.uploads } }),
      ...(row.declaredSizes && { declaredSizes: row.declaredSizes }),
      verdict: row.verdict!,
      notes: row.notes,
      command: row.command,
    })),
  );
}
