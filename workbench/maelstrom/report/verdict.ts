/**
 * Computes a run's overall verdict by taking the worst result of all checks: workload correctness,
 * availability, operation statistics, `--expect` thresholds and node failures.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import { availability } from "../../checkers/availability.ts";
import type { AvailabilityResult } from "../../checkers/availability.ts";
import type { HistoryEvent, Json, Verdict } from "../../checkers/history.ts";
import { worst } from "../../checkers/history.ts";
import { latencies } from "../../checkers/latency.ts";
import { stats } from "../../checkers/stats.ts";
import type { Stats } from "../../checkers/stats.ts";
import { evaluate, formatExpectation, formatMeasured } from "../expectation.ts";
import type { ExpectationResult } from "../expectation.ts";
import { isRecord } from "../../checkers/json_values.ts";
import { compatRecordOf } from "./compat_record.ts";
import { coverageProblems, runEvidence } from "./coverage.ts";
import { formatLateResponse } from "./failure_summary.ts";
import { metricsOf } from "./metrics.ts";
import { formatBody } from "../clients/unmatched_responses.ts";
import { INTERRUPTED } from "../record/record.ts";
import type { NetStats, RunRecord, TestOutcome } from "../record/record.ts";
import { resultsOf } from "./results.ts";
import { clip, formatOperationError } from "../format.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import type { Anomaly, Workload } from "../workload.ts";

/** Maximum number of problems of each type to report. The others remain in the run record. */
const PROBLEMS_MAX = 8;
/** Maximum number of distinct errors reported per operation type. */
const ERRORS_MAX = 3;
/** Maximum number of operations to cite for each reported problem. */
const EVENTS_MAX = 4;
/** Anomalies that say that a value never arrived. An aborted run does not wait for it. */
const LIVENESS_ANOMALIES: readonly string[] = ["lost", "unseen"];

/**
 * Checks a run and returns its outcome.
 *
 * Metrics are not checked for an aborted run. An interrupted run is `unknown` unless a node had
 * already failed. Malformed responses invalidate the run in strict mode. In compat mode, as in
 * Maelstrom, they only make the operation indeterminate. A run that tested nothing is `unknown`.
 *
 * @param version The hearsay version to record in results.json.
 * @param otherWorkload The same workload in the other mode. Its findings never change the verdict.
 *   They become `maelstromVerdict` in strict mode, and a warning in compat mode.
 */
export function checkRun(
  record: RunRecord,
  net: NetStats,
  workload: Workload,
  version: string,
  otherWorkload?: Workload,
): TestOutcome {
  const { plan, history, abortReason } = record;
  const isStrict = plan.checkMode === "strict";
  const strictWorkload = isStrict ? workload : (otherWorkload ?? workload);
  const { isUntested, ...judged } = judge(record, net, workload, strictWorkload);
  const { valid } = judged;
  const isCompatPass = !isStrict && abortReason === undefined && valid !== false;
  const strict = isCompatPass ? otherWorkload?.check(history) : undefined;
  const strictViolations = [
    ...(isCompatPass ? badResponses(record) : []),
    ...(strict?.valid === false ? strict.problems : []),
  ];
  const strictGaps =
    (valid === true || isUntested) && strict?.valid === "unknown" ? strict.problems : [];
  const compatValid =
    isStrict && otherWorkload !== undefined
      ? judge(compatRecordOf(record, otherWorkload), net, otherWorkload, workload).valid
      : valid;
  const outcome = {
    ...judged,
    record,
    isolation:
      record.badResponses.length === 0 && !isUntested ? workload.isolation?.(history) : undefined,
    net,
    latencies: latencies(history),
    strictViolations,
    warning: valid === false ? undefined : warningOf(strictViolations, strictGaps),
    maelstromVerdict: compatValid === valid ? undefined : compatValid,
  };
  return { ...outcome, results: resultsOf(outcome, version) };
}

/** Applies all checks in the mode of the record's plan. */
function judge(record: RunRecord, net: NetStats, workload: Workload, strictWorkload: Workload) {
  const { plan, history, abortReason } = record;
  const unchecked = workload.unchecked ?? [];
  const checked = workload.check(history);
  const measured = {
    history,
    net,
    stats: stats(history, unchecked),
    availability: availabilityOf(record, unchecked),
    results: checked.results,
    unchecked,
  };
  const isComplete = abortReason === undefined;
  const expectations = isComplete ? evaluate(plan.expectations, metricsOf(measured)) : [];
  const problems = [...crashes(record), ...badOutput(record)];
  if (abortReason !== undefined && abortReason !== INTERRUPTED)
    problems.push(problem("broken-off", abortReason));
  const verdicts: Verdict[] = [problems.length === 0];
  if (record.backlog?.isFinal === true) {
    verdicts.push("unknown");
    problems.push(problem("backlog", record.backlog.what));
  }
  const nodeProblemCount = problems.length;
  const never = isComplete ? neverOk(history, measured.stats, unchecked) : [];
  if (abortReason === INTERRUPTED) {
    verdicts.push("unknown");
    problems.push(problem(INTERRUPTED, "the test was interrupted"));
  } else {
    verdicts.push(checked.valid);
    // An operation type that never succeeded often explains an inconclusive result. List such types
    // first, unless the checker found a violation. Omit the checker's findings if the run was
    // aborted before its first operation.
    if (checked.valid !== false) problems.push(...never.splice(0));
    if (isComplete) problems.push(...checked.problems);
    else if (history.length > 0)
      problems.push(
        ...checked.problems.filter(({ anomaly }) => !LIVENESS_ANOMALIES.includes(anomaly)),
      );
  }
  if (plan.checkMode === "strict" && record.badResponses.length > 0) verdicts.push(false);
  if (isComplete) {
    verdicts.push(measured.availability.valid, measured.stats.valid);
    verdicts.push(...expectations.map(({ met }) => met));
    problems.push(
      ...availabilityProblems(record, measured.availability),
      ...never,
      ...expectationProblems(expectations),
    );
  }
  const evidence = runEvidence(record);
  // Only the strict checker notices every read of a value that was never written.
  const untested =
    worst(verdicts) === true ? coverageProblems(record, strictWorkload, evidence.faults) : [];
  problems.push(...untested);
  const valid = untested.length > 0 ? "unknown" : worst(verdicts);
  // List late and malformed responses near the top, because they usually cause the other problems
  // that clients see.
  if (valid !== true)
    problems.splice(nodeProblemCount, 0, ...lateResponseProblems(record), ...badResponses(record));
  return {
    valid,
    workload: checked,
    stats: measured.stats,
    availability: measured.availability,
    expectations,
    problems,
    evidence,
    isUntested: untested.length > 0,
  };
}

/** @param gaps The reasons why strict mode neither accepts nor rejects the history. */
function warningOf(violations: readonly Anomaly[], gaps: readonly Anomaly[]): string | undefined {
  const lists = {
    "strict mode finds violations": violations.map(({ anomaly }) => anomaly),
    "strict mode is inconclusive": gaps.map(({ anomaly }) =>
      anomaly === "unsupported-model" ? "the consistency model has no complete check" : anomaly,
    ),
  };
  const parts = Object.entries(lists)
    .filter(([, names]) => names.length > 0)
    .map(([label, names]) => `${label} (${formatList([...new Set(names)])})`);
  return parts.length > 0 ? parts.join("; ") : undefined;
}

/**
 * Computes availability. Like Maelstrom, compat mode includes operations that can never succeed,
 * such as `crash`. Strict mode excludes them.
 */
function availabilityOf(
  { plan, history }: RunRecord,
  unchecked: readonly string[],
): AvailabilityResult {
  if (plan.checkMode === "compat") return availability(history, plan.checkMode, plan.availability);
  const included = [...history.entries()].filter(([, { f }]) => !unchecked.includes(f));
  const events = included.map(([, event]) => event);
  const result = availability(events, plan.checkMode, plan.availability);
  return { ...result, notOk: result.notOk.map((at) => included[at]![0]) };
}

function problem(
  anomaly: string,
  what: string,
  events: readonly number[] = [],
  value?: Json,
): Anomaly {
  return { anomaly, what, events, ...(value === undefined ? {} : { value }) };
}

function crashes({ crashes: all }: RunRecord): Anomaly[] {
  return all.slice(0, PROBLEMS_MAX).map(({ node, atNs, how, lastLines }) => {
    const silent = lastLines.length === 0 ? ", with no output on stderr" : "";
    const what = `${node} exited unexpectedly at ${formatTimestamp(atNs)}: ${how}${silent}`;
    return problem("crash", what);
  });
}

function badOutput({ badOutput: all }: RunRecord): Anomaly[] {
  return all.slice(0, PROBLEMS_MAX).map(({ node, line, text, reason }) => {
    const where = line === 0 ? `${node}'s output` : `line ${line} of ${node}'s output`;
    const what = text === "" ? reason : `${reason}: ${clip(text)}`;
    return problem("bad-output", `${where}: ${what}`);
  });
}

function badResponses({ badResponses: all }: RunRecord): Anomaly[] {
  const reported = all.slice(0, PROBLEMS_MAX).map(({ node, event, request, response, reason }) => {
    const type = isRecord(request) ? request["type"] : undefined;
    const what = `${node} responded to ${typeof type === "string" ? type : "a request"}: ${reason}`;
    const quotes = [`request   ${formatBody(request)}`, `response  ${formatBody(response)}`];
    return { ...problem("malformed-answer", what, [event]), quotes };
  });
  const more = all.length - reported.length;
  if (more <= 0) return reported;
  const rest = problem("malformed-answer", `${more} more (${all.length} total)`);
  return [...reported, { ...rest, count: more }];
}

/**
 * Reports late responses as problems when `--delivery maelstrom` is used. With `--delivery exact`,
 * they appear only in the summary.
 */
function lateResponseProblems({ plan, lateResponses }: RunRecord): Anomaly[] {
  if (plan.delivery !== "maelstrom") return [];
  return lateResponses
    .slice(0, PROBLEMS_MAX)
    .map((late) => problem("unread", formatLateResponse(late)));
}

function availabilityProblems({ plan }: RunRecord, result: AvailabilityResult): Anomaly[] {
  const { valid, okCount, invokedCount, notOk } = result;
  if (valid === true) return [];
  const required =
    plan.availability === "total" ? "all" : `a fraction of at least ${plan.availability}`;
  const what = `${okCount} of ${invokedCount} operations succeeded, expected ${required}`;
  return [problem("unavailable", what, notOk.slice(0, EVENTS_MAX))];
}

function neverOk(
  history: readonly HistoryEvent[],
  { byF }: Stats,
  unchecked: readonly string[],
): Anomaly[] {
  const never = [...byF].filter(([f, { valid }]) => valid !== true && !unchecked.includes(f));
  return never.map(([f, { count, failCount, infoCount }]) => {
    const errors = summarizeErrors(history, f) ?? `${failCount} failed, ${infoCount} indeterminate`;
    const what = `none of ${count} ${f} operations succeeded: ${errors}`;
    const events = [...history.keys()].filter((at) => {
      const event = history[at]!;
      return event.f === f && event.type === "invoke";
    });
    return problem("never-ok", what, events.slice(0, EVENTS_MAX));
  });
}

/**
 * Summarizes the errors for an operation type, most frequent first. Returns `undefined` if none
 * were recorded.
 */
function summarizeErrors(history: readonly HistoryEvent[], f: string): string | undefined {
  const counts = new Map<string, number>();
  for (const { f: name, error } of history) {
    if (name !== f || error === undefined) continue;
    const description = formatOperationError(error);
    counts.set(description, (counts.get(description) ?? 0) + 1);
  }
  const reported = [...counts].toSorted(([, a], [, b]) => b - a).slice(0, ERRORS_MAX);
  if (reported.length === 0) return undefined;
  return reported.map(([description, count]) => `${count} ended with ${description}`).join(", ");
}

function expectationProblems(expectations: readonly ExpectationResult[]): Anomaly[] {
  return expectations
    .filter(({ met }) => !met)
    .map(({ expectation, actual }) => {
      const result =
        actual === undefined
          ? "but this run has no such metric"
          : `got ${formatMeasured(expectation, actual)}`;
      return problem("expectation", `expected ${formatExpectation(expectation)}, ${result}`);
    });
}
