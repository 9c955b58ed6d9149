/**
 * Helpers for reporting checker findings. They convert events to Maelstrom's format and limit the
 * number of problems listed.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { FinalReadGap } from "../../checkers/final_reads.ts";
import type { HistoryEvent, Json, Operation } from "../../checkers/history.ts";
import { isList, isRecord } from "../../checkers/json_values.ts";
import type { Anomaly, WorkloadResult } from "../workload.ts";
import { formatProcessAt } from "./format.ts";

/** Maximum number of problems listed per anomaly type. The rest are only counted. */
export const PROBLEMS_MAX = 10;

/**
 * Runs a checker and returns its result. Returns an `unknown` verdict if the checker throws, for
 * example on a malformed history.
 */
export function runChecker(check: () => WorkloadResult): WorkloadResult {
  try {
    return check();
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error);
    return {
      valid: "unknown",
      results: { "valid?": "unknown", error: what },
      problems: [{ anomaly: "unreadable-history", what, events: [] }],
    };
  }
}

/** Truncates a list of problems and appends a summary entry if any were omitted. */
export function limitProblems(anomaly: string, total: number, all: readonly Anomaly[]): Anomaly[] {
  const listed = all.slice(0, PROBLEMS_MAX);
  const count = total - listed.length;
  if (count > 0)
    listed.push({ anomaly, what: `${count} more (${total} total)`, events: [], count });
  return listed;
}

/** Explains why the final reads do not establish that the replicas converged. */
export function gapProblem(history: readonly HistoryEvent[], gap: FinalReadGap): Anomaly {
  const unchecked = "so convergence was not checked";
  if (gap.kind === "no-final-read") {
    const what = `no final read began after the last acknowledged add and succeeded, ${unchecked}`;
    return { anomaly: gap.kind, what, events: [] };
  }
  const reader = formatProcessAt(history, gap.read.invokedAt);
  return {
    anomaly: gap.kind,
    what: `the final read by ${reader} did not succeed, ${unchecked} on its node`,
    events: eventsOf(history, gap.read.invokedAt),
  };
}

/** Converts a history event to its results.json format. */
export function eventOf(history: readonly HistoryEvent[], at: number): { [key: string]: Json } {
  const { process, type, f, value, timeNs, final, error } = history[at]!;
  return {
    f,
    ...(final === true ? { "final?": true } : {}),
    index: at,
    process,
    ...(timeNs === undefined ? {} : { time: timeNs }),
    type,
    value,
    ...(error === undefined ? {} : { error }),
  };
}

/**
 * Returns the history indexes of an operation's invocation and completion events. `at` is the index
 * of either event.
 */
export function eventsOf(history: readonly HistoryEvent[], at: number): number[] {
  const { process, type } = history[at]!;
  const step = type === "invoke" ? 1 : -1;
  let other = at + step;
  while (other in history && history[other]!.process !== process) other += step;
  if (!(other in history)) return [at];
  return step === 1 ? [at, other] : [other, at];
}

/** Returns one history index per operation, in order: its completion, if its outcome is known. */
export function positionsOf(operations: readonly Operation[]): number[] {
  return operations
    .map(({ type, invokedAt, completedAt }) => (type === "info" ? invokedAt : completedAt))
    .sort((a, b) => a - b);
}

/**
 * Formats a value as a results.json object key. Strings are unchanged, and other values use Clojure
 * notation.
 */
export function keyOf(value: Json): string {
  return typeof value === "string" ? value : toEdn(value);
}

function toEdn(value: Json): string {
  if (isList(value)) return `[${value.map(toEdn).join(" ")}]`;
  if (!isRecord(value)) return value === null ? "nil" : stringifyJson(value);
  return `{${Object.entries(value)
    .map(([key, item]) => `:${key} ${toEdn(item)}`)
    .join(", ")}}`;
}
