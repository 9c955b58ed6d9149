/**
 * Builds the summary metrics at the end of a report.
 *
 * @module
 */
import { join } from "node:path";
import type { Verdict } from "../../checkers/history.ts";
import { isRecord } from "../../checkers/json_values.ts";
import { formatCommonestError, formatOutcomes } from "../history/evidence.ts";
import { noteLines } from "./coverage.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { TIMED_OUT } from "../clients/clients.ts";
import { LOG_MEGABYTES_MAX } from "../nodes/node_log.ts";
import { formatExpectation, formatMeasured } from "../expectation.ts";
import { messagesPerOperation } from "../record/net_tally.ts";
import type { LateResponse, RunEvidence, RunRecord, TestOutcome } from "../record/record.ts";
import { describeFailedPolls } from "../workloads/kafka_final_polls.ts";
import { clip, formatMetric, formatLatency } from "../format.ts";
import {
  formatDuration,
  formatList,
  formatThousands,
  percent,
  pluralize,
  times,
} from "../../../lib/format.ts";

/** Maximum number of operation types whose latencies are shown. */
const LATENCIES_SHOWN = 5;
/** Maximum number of satisfied `--expect` thresholds to show. */
const EXPECTATIONS_SHOWN = 6;
/** Maximum number of distinct errors to show. Any others are only counted. */
const ERRORS_SHOWN = 5;

/** Maximum width of a line from a node's log. An error's message often follows a long prefix. */
export const LOG_COLUMNS = 240;

/** A row without text is omitted. */
type SummaryRow = readonly [label: string, text: string | undefined];

/**
 * Builds one summary line per metric group.
 *
 * @param directory Directory containing the run's files.
 */
export function summaryLines(outcome: TestOutcome, directory?: string): string[] {
  const isPlainPass = outcome.valid === true && outcome.warning === undefined;
  const rows: SummaryRow[] = [
    ["operations", operations(outcome)],
    ...errorRows(outcome.evidence),
    ["final phase", failedFinalPolls(outcome)],
    ["isolation", outcome.isolation?.summary],
    ["request latency", latency(outcome)],
    ["elements", elements(outcome)],
    ["stable latency", stableLatency(outcome)],
    ["messages", messages(outcome)],
    ...faultRows(outcome.evidence, outcome.valid),
    ["expected", expected(outcome)],
    ["bad responses", badResponses(outcome)],
    ["late response", lateResponse(outcome)],
    ["not checked", unchecked(outcome)],
    ...processRows(outcome),
    ["files", isPlainPass ? directory : undefined],
    ["report", isPlainPass || directory === undefined ? undefined : reportPath(directory)],
  ];
  return formatRows(rows);
}

/** Builds the lines that say what several runs tested together. */
export function evidenceLines(evidence: RunEvidence, valid: Verdict): string[] {
  return formatRows([
    ["operations", formatOutcomes(evidence.operations)],
    ...errorRows(evidence),
    ...faultRows(evidence, valid),
  ]);
}

/** Builds the lines that say what a run tested, without its performance. */
export function briefSummaryLines(outcome: TestOutcome): string[] {
  return formatRows([
    ["operations", operations(outcome)],
    ...errorRows(outcome.evidence),
    ["final phase", failedFinalPolls(outcome)],
    ["isolation", outcome.isolation?.summary],
    ...faultRows(outcome.evidence, outcome.valid),
    ["bad responses", badResponses(outcome)],
    ["late response", lateResponse(outcome)],
    ["not checked", unchecked(outcome)],
    ...processRows(outcome),
  ]);
}

/**
 * Formats a warning about a response sent to a closed client. The warning explains how Maelstrom
 * would react.
 */
export function formatLateResponse({ node, client, atNs }: LateResponse): string {
  const summary = `${node} responded to closed client ${client} at ${formatTimestamp(atNs)}`;
  return `${summary}: Maelstrom ignores all further output from ${node}`;
}

/** Aligns the text of each row after its label. */
export function formatRows(rows: readonly SummaryRow[]): string[] {
  return rows
    .filter(([, text]) => text !== undefined)
    .map(([label, text]) => `  ${label.padEnd(LABEL_COLUMNS)}${text}`);
}

const LABEL_COLUMNS = 17;

/** An excerpt of a node's log with its last errors. */
export type LoggedError = Readonly<{ node: string; lines: readonly string[] }>;

/** Returns the errors that the nodes logged. For a node that crashed, they include its last lines. */
export function loggedErrors({ logs, crashes }: RunRecord): LoggedError[] {
  const crashed = crashes.filter(({ lastLines }) => lastLines.length > 0);
  const others = logs
    .filter(
      ({ node, errorLines }) =>
        errorLines.length > 0 && !crashed.some((each) => each.node === node),
    )
    // A stack trace explains more than a single line does.
    .toSorted((a, b) => b.errorLines.length - a.errorLines.length);
  return [
    ...crashed.map(({ node, lastLines }) => ({ node, lines: lastLines })),
    ...others.map(({ node, errorLines }) => ({ node, lines: errorLines })),
  ];
}

/** Quotes the first node's errors and names the other nodes, which run the same program. */
export function loggedErrorRows([first, ...others]: readonly LoggedError[]): SummaryRow[] {
  if (first === undefined) return [];
  return labelFirst("stderr", [
    `${first.node} logged an error:`,
    ...first.lines.map((line) => `| ${clip(line, LOG_COLUMNS)}`),
    others.length === 0
      ? undefined
      : `${formatList(others.map(({ node }) => node))} also logged errors`,
  ]);
}

/** Returns the path of the HTML report in a run's directory. */
export function reportPath(directory: string): string {
  return join(directory, "results.html");
}

/** Maelstrom's client does not record offsets, so not even the strict check of its history sees them. */
function unchecked({ record: { plan } }: TestOutcome): string | undefined {
  if (plan.workload !== "kafka" || plan.checkMode === "strict") return undefined;
  return "committed offsets, as in Maelstrom; they are checked without --compat";
}

/** Counts a kafka test's unsuccessful final polls. An aborted run may not have reached them. */
function failedFinalPolls({ record }: TestOutcome): string | undefined {
  if (record.plan.workload !== "kafka" || record.abortReason !== undefined) return undefined;
  return describeFailedPolls(record.history)?.text;
}

function operations({ evidence, availability }: TestOutcome): string {
  if (availability.invokedCount === 0) return "none";
  return `${formatOutcomes(evidence.operations)}; ${percent(availability.okFraction)} available`;
}

function latency({ latencies }: TestOutcome): string | undefined {
  const ok = latencies.filter(({ type }) => type === "ok").slice(0, LATENCIES_SHOWN);
  if (ok.length === 0) return undefined;
  const parts = ok.map(
    ({ f, quantilesMs: q }) =>
      `${f} ${formatLatency(q["0.5"])} / ${formatLatency(q["0.99"])} / ${formatLatency(q["1"])}`,
  );
  return `${parts.join(", ")} ms (median / p99 / max)`;
}

/**
 * Summarizes how many elements of a set workload were stable, lost, stale, never read or
 * duplicated. An aborted run has no such counts, because its latest elements had no time to spread.
 */
function elements({ workload: { results }, record }: TestOutcome): string | undefined {
  if (record.abortReason !== undefined) return undefined;
  const counts = ["stable", "lost", "stale", "never-read", "duplicated"].map((status) => {
    const count = isRecord(results) ? results[`${status}-count`] : undefined;
    return { status, count: typeof count === "number" ? count : 0 };
  });
  if (!isRecord(results) || results["stable-count"] === undefined) return undefined;
  return counts
    .filter(({ count, status }) => count > 0 || status === "stable")
    .map(({ status, count }) => `${formatThousands(count)} ${status}`)
    .join(", ");
}

function stableLatency({ workload: { results } }: TestOutcome): string | undefined {
  const q = isRecord(results) ? results["stable-latencies"] : undefined;
  if (!isRecord(q)) return undefined;
  const points = [q["0.5"], q["0.99"], q["1"]].filter((each) => typeof each === "number");
  return points.length < 3
    ? undefined
    : `${points.map(formatLatency).join(" / ")} ms (median / p99 / max)`;
}

function messages({ net, record }: TestOutcome): string {
  const { servers, clients } = net;
  const invocations = record.history.filter(({ type }) => type === "invoke").length;
  const rate = messagesPerOperation(servers, invocations);
  const serviceCount = servers.sendCount - record.nodeMessageCount;
  const services = serviceCount > 0 ? ` and ${formatThousands(serviceCount)} with services` : "";
  const between = `${formatThousands(record.nodeMessageCount)} between nodes${services}`;
  const arrived =
    servers.recvCount === servers.sendCount
      ? ""
      : `, ${formatThousands(servers.recvCount)} delivered`;
  const each = rate === undefined ? "" : `${formatMetric(rate)} per operation: `;
  return `${each}${between}${arrived}; ${formatThousands(clients.sendCount)} with clients`;
}

function labelFirst(label: string, lines: readonly (string | undefined)[]): SummaryRow[] {
  return lines.map((line, at) => [at === 0 ? label : "", line]);
}

function errorRows({ errors }: RunEvidence): SummaryRow[] {
  const count = errors.slice(ERRORS_SHOWN).reduce((total, each) => total + each.count, 0);
  const shown = errors.slice(0, ERRORS_SHOWN);
  if (count > 0) shown.push({ text: "other errors", count });
  return labelFirst(
    "errors",
    shown.map((commonestError) => formatCommonestError({ commonestError })),
  );
}

function faultRows({ faults, nodeMessageCount }: RunEvidence, valid: Verdict): SummaryRow[] {
  const total = pluralize(nodeMessageCount, "message");
  const lines = faults
    .filter(({ firedCount }) => firedCount > 0)
    .map(({ fault, firedCount, longestOutageMs, effect, affectedCount }) => {
      const facts: string[] = [];
      if (longestOutageMs > 0) facts.push(`fired ${times(firedCount)}`);
      if (effect !== null && nodeMessageCount > 0)
        facts.push(`${effect} ${formatThousands(affectedCount)} of ${total}`);
      if (longestOutageMs > 0) facts.push(`longest outage ${formatDuration(longestOutageMs)}`);
      return `${fault}: ${facts.join(", ") || `fired ${times(firedCount)}`}`;
    });
  // A note limits what a pass proves. In a failure, it would only distract from the cause.
  const notes = valid === false ? [] : noteLines(faults);
  return [...labelFirst("faults", lines), ...labelFirst("note", notes)];
}

/** Describes a backlog, dropped input, truncated logs, and an error that a node logged. */
function processRows({ record, valid, warning }: TestOutcome): SummaryRow[] {
  const { overflowCounts, logs, history, crashes, backlog } = record;
  const dropped = [...overflowCounts].map(
    ([node, count]) => `${formatThousands(count)} to ${node}`,
  );
  const truncated = logs.filter(({ isTruncated }) => isTruncated).map(({ node }) => node);
  const rows: SummaryRow[] = [];
  if (backlog?.isFinal === false) rows.push(["backlog", backlog.what]);
  if (dropped.length > 0)
    rows.push(["dropped", `messages that found an input buffer full: ${formatList(dropped)}`]);
  if (truncated.length > 0)
    rows.push(["logs", `truncated at ${LOG_MEGABYTES_MAX} MB for ${formatList(truncated)}`]);
  const isPlainPass = valid === true && warning === undefined;
  if (isPlainPass && !history.some(({ error }) => error === TIMED_OUT)) return rows;
  // The report of a crash already shows the node's log.
  const others = loggedErrors(record).filter(
    ({ node }) => !crashes.some((crash) => crash.node === node && crash.lastLines.length > 0),
  );
  return [...rows, ...loggedErrorRows(others)];
}

function expected({ expectations }: TestOutcome): string | undefined {
  const met = expectations.filter((each) => each.met).slice(0, EXPECTATIONS_SHOWN);
  if (met.length === 0) return undefined;
  return met
    .map(
      ({ expectation, actual = 0 }) =>
        `${formatExpectation(expectation)} (${formatMeasured(expectation, actual)})`,
    )
    .join(", ");
}

/** Summarizes malformed responses, unless they are already reported as problems. */
function badResponses({
  record: { badResponses: all },
  problems,
  strictViolations,
}: TestOutcome): string | undefined {
  const [first] = all;
  const isReported = [...problems, ...strictViolations].some(
    ({ anomaly }) => anomaly === "malformed-answer",
  );
  if (first === undefined || isReported) return undefined;
  return `${formatThousands(all.length)}; the first from ${first.node}: ${clip(first.reason)}`;
}

/**
 * Returns a warning if a node responded to a closed client, which would break a Maelstrom run.
 * Skips responses already reported as problems.
 */
function lateResponse({ record, problems }: TestOutcome): string | undefined {
  const [first] = record.lateResponses;
  const isReported = problems.some(({ anomaly }) => anomaly === "unread");
  return first === undefined || isReported ? undefined : formatLateResponse(first);
}
