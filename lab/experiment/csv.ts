/**
 * Formats the finished runs of an experiment as CSV (RFC 4180), in an order that does not depend on
 * their timing.
 *
 * @module
 */
import { durationArgument } from "../../lib/format.ts";
import { CURVE_COLUMNS, curveCells, namesOf } from "../../lib/gossip/observation.ts";
import { shellCommand } from "../../lib/platform/shell_command.ts";
import { type CsvCell, formatCsv } from "../../lib/tables/table.ts";
import { type ExperimentSubject, type ExperimentSummary, measureNames } from "../charts/summary.ts";
import { costPeriodOf } from "./combination.ts";
import { changesOf, type CurveChanges, roundsOf } from "./curve_changes.ts";
import type { RowJournal } from "./journal.ts";
import { type ExperimentRow, type InterruptedRun, isUnreached, type RunBatch } from "./rows.ts";
import type { OutputKind } from "../../lib/storage/write_output.ts";

/** The upload counts of a run without a bandwidth limit, if other runs have one. */
export const UNLIMITED_UPLOADS = { dropped: 0, backlog: 0, saturated: 0 };

/** The most repeated rounds that the file of curves spells out by default. They take about 5 MB. */
export const REPEATED_ROUNDS_MAX = 50_000;

/** The CSV file and the curves, whose headers start with the same columns. */
export const TABLE_OUTPUT: OutputKind = {
  name: "a table of an experiment",
  matches: (start) => /^robots,protocol,topology,(.*,)?mode,seed,status,/.test(start),
  needsRegularFile: true,
};

/** Returns one line for each run. */
export function csvText(
  batches: readonly RunBatch[],
  journal: RowJournal,
  summary: ExperimentSummary,
): string {
  const measures = measureNames(summary);
  const ifSecret = (cell: CsvCell): CsvCell[] => (summary.targetCoverage ? [cell] : []);
  const ifObserved = (cell: CsvCell): CsvCell[] => (summary.observedNames ? [cell] : []);
  const hasBandwidth = batches.some(({ combination }) => combination.settings.mbitPerSec);
  const ifBandwidth = (...cells: CsvCell[]): CsvCell[] => (hasBandwidth ? cells : []);
  const hasSizes = batches.some((batch) => journal.rowsOf(batch).some((row) => row.declaredSizes));
  const ifSizes = (cell: CsvCell): CsvCell[] => (hasSizes ? [cell] : []);
  const ifJudged = (cell: CsvCell): CsvCell[] => (journal.otherRelease === "0.1.0" ? [] : [cell]);
  const header = [
    ...Object.keys(batches[0]!.combination.cells),
    ...ifSecret("target_coverage"),
    "mode",
    "seed",
    "status",
    ...ifJudged("run_verdict"),
    "cut_off",
    "overload",
    ...ifBandwidth("uploads_dropped", "uploads_backlog", "uploads_saturated"),
    ...ifSizes("declared_sizes"),
    ...ifObserved("missing_reports"),
    "survivors",
    ...ifSecret("cost_period"),
    ...measures,
    "note",
    "directory",
    "command",
  ];
  const records = batches.flatMap((batch) =>
    reportedRows(batch, journal, summary).map(({ seed, uploads = UNLIMITED_UPLOADS, ...row }) => [
      ...Object.values(batch.combination.cells),
      ...ifSecret(summary.targetCoverage),
      batch.mode,
      seed,
      row.status,
      ...ifJudged(row.verdict?.status),
      row.valuesCutOff?.join(" "),
      row.overload,
      ...ifBandwidth(uploads.dropped, uploads.backlog, uploads.saturated),
      ...ifSizes(row.declaredSizes),
      ...ifObserved(row.missingReports),
      row.survivors,
      ...ifSecret(costPeriodOf(batch.combination)),
      ...measures.map((name) => row.values[name]),
      row.notes.join("; "),
      row.directory,
      row.command,
    ]),
  );
  return formatCsv([header, ...records]);
}

/** Returns the rows of a batch with the values that the CSV file shows, and their commands. */
export function reportedRows(
  batch: RunBatch,
  journal: RowJournal,
  subject: ExperimentSubject,
): (ExperimentRow & { readonly seed: number; readonly command: string })[] {
  const measures = measureNames(subject);
  return journal.rowsOf(batch).map(({ repeatTimeoutMs, ...row }) => {
    const values = measures
      .map((name) => [name, isUnreached(row, name, subject) ? Infinity : row.values[name]] as const)
      .filter(([, value]) => value !== undefined);
    const timeout = repeatTimeoutMs ? durationArgument(repeatTimeoutMs) : undefined;
    const command = `${batch.command} ${shellCommand({ "--seed": row.seed, "--timeout": timeout })}`;
    return { ...row, values: Object.fromEntries(values), command };
  });
}

/**
 * Yields one line for each observed round, run by run, because all of them may not fit in memory.
 *
 * @param mergesRepeats Whether equal rounds share a line. There is then no column `round`, so that a
 *   script that expects every round fails instead of computing wrong means.
 */
export function* curvesCsv(
  batches: readonly RunBatch[],
  journal: RowJournal,
  interrupted: readonly InterruptedRun[],
  mergesRepeats: boolean,
): Generator<string> {
  const names = [
    ...new Set([
      ...journal.observedNames(batches),
      ...interrupted.flatMap(({ curve }) => namesOf(curve)),
    ]),
  ];
  const settings = Object.keys(batches[0]!.combination.cells);
  // No observer's name has a dot.
  const columns = mergesRepeats
    ? ["round.first", "round.last", ...CURVE_COLUMNS.slice(1)]
    : CURVE_COLUMNS;
  yield formatCsv([[...settings, "mode", "seed", "status", ...columns, ...names]]);
  for (const batch of batches) {
    for (const seed of batch.seeds) {
      const unfinished = interrupted.find((each) => each.batch === batch && each.seed === seed);
      const status = unfinished ? "interrupted" : journal.get(batch, seed)?.status;
      const run = [...Object.values(batch.combination.cells), batch.mode, seed, status];
      const changes = unfinished
        ? changesOf(unfinished.curve)
        : journal.readObserved(batch, seed).changes;
      const rows = mergesRepeats
        ? mergedCells(changes, names)
        : curveCells({ names, curve: roundsOf(changes) }).slice(1);
      // A curve has only finite numbers, which need no escaping.
      const start = formatCsv([run]).slice(0, -1);
      yield rows.map((cells) => `${start},${cells.join()}\n`).join("");
    }
  }
}

function mergedCells(changes: CurveChanges, names: readonly string[]): unknown[][] {
  return changes.rows.map(([round, repeats, timeMs, robotsUp, missingReports, ...values]) => [
    round,
    round + repeats * changes.step,
    timeMs,
    robotsUp,
    missingReports,
    ...names.map((name) => values[changes.names.indexOf(name)]),
  ]);
}
