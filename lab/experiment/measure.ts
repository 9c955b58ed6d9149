/**
 * Checks the value of `--measure`, and the first runs of an observer, which reveal its names.
 *
 * @module
 */
import { quote } from "../../lib/format.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { MEASURE_NAMES, measureNames, measureOf } from "../charts/summary.ts";
import { wordSubjectOf } from "./combination.ts";
import type { RowJournal } from "./journal.ts";
import type { RunBatch } from "./rows.ts";

/** The page also offers the milestones, but only `--coverage` makes a run end at one of them. */
export const SECRET_MEASURES = MEASURE_NAMES.filter(
  (name) => measureOf(name, {}).kind !== "milestone",
);

export const STREAM_MEASURE_NAMES = measureNames({ isStream: true });

/** @throws UserError (exit code 2) if a stream of words does not have this measurement. */
export function checkStreamMeasure(measure: string): void {
  if (!STREAM_MEASURE_NAMES.includes(measure))
    throw usageError(`with --publish-every, ${describeUnknown(measure, STREAM_MEASURE_NAMES)}`);
}

/** @throws UserError (exit code 2) if runs that spread a secret do not have this measurement. */
export function checkSecretMeasure(measure: string, coverage: number): void {
  if (!SECRET_MEASURES.includes(measure))
    throw usageError(describeUnknown(measure, SECRET_MEASURES));
  if (coverage < 1 && measureOf(measure, {}).kind === "reliability")
    throw usageError(
      `cannot use --measure ${measure} with --coverage ${coverage}: runs may end before gossip has reached every robot`,
    );
}

/**
 * Returns a function to call whenever the journal has changed. Once every combination has a simulated
 * run, it throws a `UserError` (exit code 2) if all runs have failed, or if no observer has returned
 * the name `measure`.
 */
export function firstRunsCheck(
  measure: string | undefined,
  batches: readonly RunBatch[],
  journal: RowJournal,
): () => void {
  const simulated = batches.filter(({ mode }) => mode === "simulated");
  let isDecided = false;
  return () => {
    if (isDecided) return;
    const firstRows = simulated.map((batch) => journal.get(batch, batch.seeds[0]!));
    if (firstRows.includes(undefined)) return;
    isDecided = true;
    const rows = simulated.flatMap((batch) => journal.rowsOf(batch));
    if (rows.every(({ status }) => status === "failed")) throw usageError(rows[0]!.notes[0]!);
    if (measure === undefined) return;
    const observedNames = journal.observedNames(batches);
    const names = measureNames({ ...wordSubjectOf(batches[0]!.combination), observedNames });
    // A run that failed might have returned the name, and its own error matters more.
    if (names.includes(measure) || firstRows.some((row) => row!.status === "failed")) return;
    throw usageError(
      `${describeUnknown(measure, names)}. The finished runs are kept. If only some runs have this number, let the observer return it as undefined in the others.`,
    );
  };
}

function describeUnknown(measure: string, names: readonly string[]): string {
  return `--measure must be one of ${names.join(", ")}, got ${quote(measure)}. For the median, p95 or p99 over runs, name the measurement: the table has all three, and the page charts them under Statistic`;
}
