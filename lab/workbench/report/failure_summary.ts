/**
 * Builds the summary metrics at the end of a report.
 *
 * @module
 */
import { join } from "node:path";
import { isRecord } from "../../checkers/json_values.ts";
import { formatCommonestError, formatOutcomes } from "../history/evidence.ts";
import { hitLines, noteLines } from "./coverage.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { TIMED_OUT } from "../clients/clients.ts";
import { LOG_MEGABYTES_MAX } from "../nodes/node_log.ts";
import { formatExpectation } from "../expectation.ts";
import { messagesPerOperation } from "../record/net_tally.ts";
import type { LateResponse, RunEvidence, TestOutcome } from "../record/record.ts";
import { clip, formatMetric, formatLatency } from "../format.ts";
import { formatList, formatThousands, percent, pluralize } from "../../../lib/format.ts";

/** Maximum number of operation types whose latencies are shown. */
const LATENCIES_SHOWN = 5;
/** Maximum number of satisfied `--expect` thresholds to show. */
const EXPECTATIONS_SHOWN = 6;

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
    ["top error", formatCommonestError(outcome.evidence.operations)],
    ["isolation", outcome.isolation?.summary],
    ["latency", latency(outcome)],
    ["elements", elements(outcome)],
    ["stable after", stableLatency(outcome)],
    ["messages", messages(outcome)],
    ...faultRows(outcome),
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
export function evidenceLines({ operations: counts, faults }: RunEvidence): string[] {
  return formatRows([
    ["operations", formatOutcomes(counts)],
    ["top error", formatCommonestError(counts)],
    ...hitLines(faults).map((line, at): SummaryRow => [at === 0 ? "faults" : "", line]),
    ...noteLines(faults).map((line): SummaryRow => ["note", line]),
  ]);
}

/** Builds the lines that say what a run tested, without its performance. */
export function briefSummaryLines(outcome: TestOutcome): string[] {
  return formatRows([
    ["operations", operations(outcome)],
    ["top error", formatCommonestError(outcome.evidence.operations)],
    ["isolation", outcome.isolation?.summary],
    ...faultRows(outcome),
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

function formatRows(rows: readonly SummaryRow[]): string[] {
  return rows
    .filter(([, text]) => text !== undefined)
    .map(([label, text]) => `  ${label.padEnd(LABEL_COLUMNS)}${text}`);
}

const LABEL_COLUMNS = 14;

/** Returns the path of the HTML report in a run's directory. */
export function reportPath(directory: string): string {
  return join(directory, "results.html");
}

/** Maelstrom's client does not record offsets, so not even the strict check of its history sees them. */
function unchecked({ record: { plan } }: TestOutcome): string | undefined {
  if (plan.workload !== "kafka" || plan.checkMode === "strict") return undefined;
  return "committed offsets, as in Maelstrom; --strict checks them";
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
  const between = `${formatThousands(servers.sendCount)} between servers`;
  const arrived =
    servers.recvCount === servers.sendCount
      ? ""
      : `, ${formatThousands(servers.recvCount)} delivered`;
  const each = rate === undefined ? "" : `${formatMetric(rate)} per operation: `;
  return `${each}${between}${arrived}; ${formatThousands(clients.sendCount)} with clients`;
}

function faultRows({ record, evidence }: TestOutcome): SummaryRow[] {
  const counts = new Map<string, number>();
  for (const { f } of record.faultEvents.filter(({ cuts }) => cuts?.length !== 0))
    if (f === "cut" || f === "kill" || f === "pause") counts.set(f, (counts.get(f) ?? 0) + 1);
  const injected = [...counts].map(([f, count]) => pluralize(count, f === "cut" ? "partition" : f));
  const lines = [
    ...(injected.length > 0 ? [injected.join(", ")] : []),
    ...hitLines(evidence.faults),
  ];
  return [
    ...lines.map((line, at): SummaryRow => [at === 0 ? "faults" : "", line]),
    ...noteLines(evidence.faults).map((line): SummaryRow => ["note", line]),
  ];
}

/** Describes a backlog, dropped input, truncated logs, and a logged error that may explain timeouts. */
function processRows({ record }: TestOutcome): SummaryRow[] {
  const { overflowCounts, logs, history, nodeOf, crashes, backlog } = record;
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
  const timeouts = history.filter(({ error }) => error === TIMED_OUT);
  // The report of a crash already shows the node's log.
  const failed = logs.filter(
    ({ node, errorLines }) => errorLines.length > 0 && !crashes.some((each) => each.node === node),
  );
  const timedOut = new Set(timeouts.map(({ process }) => nodeOf.get(process)));
  // A request also times out if the error is in a node to which it was forwarded.
  const log = failed.find(({ node }) => timedOut.has(node)) ?? failed[0];
  if (timeouts.length === 0 || log === undefined) return rows;
  return [
    ...rows,
    ["stderr", `requests timed out, and ${log.node} logged an error:`],
    ...log.errorLines.map((line): SummaryRow => ["", `| ${clip(line, LOG_COLUMNS)}`]),
  ];
}

function expected({ expectations }: TestOutcome): string | undefined {
  const met = expectations.filter((each) => each.met).slice(0, EXPECTATIONS_SHOWN);
  if (met.length === 0) return undefined;
  return met
    .map(
      ({ expectation, actual = 0 }) =>
        `${formatExpectation(expectation)} (${formatMetric(actual)})`,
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
