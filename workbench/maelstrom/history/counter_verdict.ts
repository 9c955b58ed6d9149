/**
 * Checks a strongly consistent counter and describes its violations.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import { findOutOfBoundsReads } from "../../checkers/counter_bounds.ts";
import { searchCounter } from "../../checkers/counter_search.ts";
import { operationsOf } from "../../checkers/history.ts";
import type { CheckMode, HistoryEvent, Operation } from "../../checkers/history.ts";
import { STEP_LIMIT_ADVICE } from "../../checkers/search_limits.ts";
import { clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { limitProblems } from "../workloads/verdicts.ts";
import type { ModelResult } from "./model.ts";
import { provingReads } from "./proving_reads.ts";

/** Checks Jepsen's bounds on each read and, in strict mode, linearizability. */
export function checkLinearizableCounter(
  history: readonly HistoryEvent[],
  mode: CheckMode,
  hasTimeout: boolean,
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
  const { valid, stuckAt } = searchCounter(operations, hasTimeout ? Infinity : undefined);
  if (valid === true) return { valid, problems };
  if (valid === "unknown") return { valid, problems: [UNDECIDED] };
  const adds = operations.filter(({ f }) => f === "add");
  const proof = provingReads(reads, adds, stuckAt!.completedAt, isInvalid);
  return { valid, problems: [nonlinearizable(proof, hint)] };
}

const UNDECIDED: Anomaly = {
  anomaly: "undecided",
  what: `every read is within the bounds of the adds, but the search for an order of all operations reached its step limit, so linearizability was not established. ${STEP_LIMIT_ADVICE}`,
  events: [],
};

/** Step limit for checking a few of the reads. */
const PROOF_STEPS = 50_000;

function isInvalid(operations: readonly Operation[]): boolean {
  return searchCounter(operations, PROOF_STEPS).valid === false;
}

/** Maximum number of reads that a description lists. */
const READS_LISTED_MAX = 4;

function nonlinearizable(reads: readonly Operation[], hint: string): Anomaly {
  const listed = formatList(reads.map(formatRead), READS_LISTED_MAX);
  const subject = reads.length === 1 ? "this read" : "these reads together";
  return {
    anomaly: "nonlinearizable",
    what: `${listed}, and no order of the adds explains ${subject}${hint}`,
    events: reads.flatMap(({ invokedAt, completedAt }) => [invokedAt, completedAt]),
  };
}

function formatRead({ process, value }: Operation): string {
  return `process ${process} read ${clipJson(value)}`;
}
