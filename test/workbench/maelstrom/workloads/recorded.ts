/**
 * Helpers for comparing workload results with runs recorded by Maelstrom.
 *
 * @module
 */
import { expect } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import type { Anomaly } from "../../../../workbench/maelstrom/workload.ts";
import { PROBLEMS_MAX } from "../../../../workbench/maelstrom/workloads/verdicts.ts";
import { recordedRuns } from "../oracle_runs.ts";
import type { RecordedRun } from "../oracle_runs.ts";

export type Results = { readonly [key: string]: Json | undefined };

/** Returns the recorded runs whose names start with `prefix`. */
export function runsOf(
  prefix: string,
): { readonly name: string; readonly run: RecordedRun; readonly expected: Results }[] {
  return recordedRuns()
    .filter(({ name }) => name.startsWith(prefix))
    .map((run) => ({ name: run.name, run, expected: run.results.workload as Results }));
}

/**
 * Asserts that each problem fits on one line and refers to valid history events, and that the
 * number of problems per anomaly is limited.
 */
export function expectWellFormed(
  problems: readonly Anomaly[],
  history: readonly HistoryEvent[],
): void {
  for (const { anomaly, what, events } of problems) {
    expect(what).not.toMatch(/undefined|NaN|\n/);
    expect(events.every((index) => history[index] !== undefined)).toBe(true);
    const sameAnomaly = problems.filter((other) => other.anomaly === anomaly);
    expect(sameAnomaly.length).toBeLessThanOrEqual(PROBLEMS_MAX + 1);
  }
}
