/**
 * Checks a strongly consistent counter and describes its violations.
 *
 * @module
 */
import { findOutOfBoundsReads } from "../../checkers/counter_bounds.ts";
import { searchCounter } from "../../checkers/counter_search.ts";
import { operationsOf } from "../../checkers/history.ts";
import type { CheckMode, HistoryEvent, Operation } from "../../checkers/history.ts";
import { clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { limitProblems } from "../workloads/verdicts.ts";
import type { ModelResult } from "./model.ts";

/** Checks Jepsen's bounds on each read and, in strict mode, linearizability. */
export function checkLinearizableCounter(
  history: readonly HistoryEvent[],
  mode: CheckMode,
): ModelResult {
  const anomaly = "out-of-bounds-read";
  const hint = history.some(({ final }) => final === true)
    ? "; for an eventually consistent counter, use the model g-counter or pn-counter"
    : "";
  const problems = findOutOfBoundsReads(history).map(({ read, low, high }) => ({
    anomaly,
    what: `${formatRead(read)}, expected ${low === high ? low : `${low} to ${high}`}${hint}`,
    events: [read.invokedAt, read.completedAt],
  }));
  if (problems.length > 0)
    return { valid: false, problems: limitProblems(anomaly, problems.length, problems) };
  if (mode === "compat") return { valid: true, problems };
  const operations = operationsOf(history);
  const reads = operations.filter(({ f, type }) => f === "read" && type === "ok");
  if (reads.length === 0) {
    const what = "the counter was never read";
    return { valid: "unknown", problems: [{ anomaly: "nothing-read", what, events: [] }] };
  }
  const { valid, stuckAt } = searchCounter(operations);
  if (valid === true) return { valid, problems };
  return {
    valid,
    problems: [valid === false ? nonlinearizable(stuckAt!, reads, hint) : UNDECIDED],
  };
}

const UNDECIDED: Anomaly = {
  anomaly: "undecided",
  what: "every read is within the bounds of the adds, but the search for an order of all operations reached its limit, so linearizability was not established",
  events: [],
};

function nonlinearizable(read: Operation, reads: readonly Operation[], hint: string): Anomaly {
  const previous = reads.findLast(({ completedAt }) => completedAt < read.invokedAt);
  const context = previous === undefined ? "" : ` after ${formatRead(previous)}`;
  return {
    anomaly: "nonlinearizable",
    what: `${formatRead(read)}${context}, and no order of the adds explains this together with the earlier and concurrent reads${hint}`,
    events: [previous ?? [], read].flat().flatMap((each) => [each.invokedAt, each.completedAt]),
  };
}

function formatRead({ process, value }: Operation): string {
  return `process ${process} read ${clipJson(value)}`;
}
