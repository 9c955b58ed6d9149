/**
 * Builds the test report: the verdict, then problems with their evidence, then summary metrics.
 * Each line is plain text with a style tag, so that both the terminal and the HTML page can render
 * it.
 *
 * @module
 */
import type { Json, Operation } from "../../checkers/history.ts";
import { operationsOf } from "../../checkers/history.ts";
import type { MessageEvent, RunRecord, TestOutcome } from "../record/record.ts";
import {
  descriptionLines,
  diagramEntry,
  firstOfEach,
  formatResult,
  formatMaelstromVerdict,
  formatVerdict,
  operationsAt,
  shownOperations,
  summarizeRemaining,
} from "./anomaly_text.ts";
import { UNTESTED } from "./coverage.ts";
import { counterLines } from "./failure_counter.ts";
import { pathOf } from "./failure_path.ts";
import { pathLines } from "./failure_path_lines.ts";
import { drawCycle } from "./cycle_picture.ts";
import { drawDiagram, DIAGRAM_COLUMNS } from "./failure_picture.ts";
import { concurrentFaultLines, staleReadLines } from "./failure_faults.ts";
import { briefSummaryLines, LOG_COLUMNS, summaryLines } from "./failure_summary.ts";
import { clip, formatOperationError, formatLatency, clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { NS_PER_MS, formatTimestamp } from "../../clock/clock.ts";

export type Tone = "good" | "bad" | "unsure" | "detail" | "plain";

export interface ReportLine {
  readonly text: string;
  readonly tone: Tone;
}

/**
 * Returns the network events for all messages that contain a value, in chronological order. The
 * result may also include unrelated messages.
 */
export type MessageLookup = (value: Json) => Iterable<MessageEvent>;

export interface ReportOptions {
  /**
   * Finds the messages that contain a value. If omitted, values are not traced through the network.
   */
  readonly messages?: MessageLookup;
  /** Directory containing the run's files. */
  readonly directory?: string;
  /** The same failure in a minimal test, whose evidence is shown instead of the full test's. */
  readonly smallest?: SmallestFailure | undefined;
}

/** A failing test that has been reduced to a minimal case. */
export interface SmallestFailure {
  readonly outcome: TestOutcome;
  /** The size of the case, such as `2 operations and 1 nemesis event`. */
  readonly summary: string;
  /** Returns all of the case's network events. */
  readonly messages: () => Iterable<MessageEvent>;
}

/** Maximum number of problems shown in detail. At most one is shown for each anomaly type. */
const PROBLEMS_SHOWN = 3;
/** Maximum number of operations listed per problem. */
const OPERATIONS_SHOWN = 4;

/** Builds the report lines for a test outcome. */
export function reportLines(outcome: TestOutcome, options: ReportOptions = {}): ReportLine[] {
  const { messages, directory, smallest } = options;
  const problems = [...outcome.problems, ...outcome.strictViolations];
  const shown = selectProblems(problems, outcome.record);
  const tone = toneOf(outcome);
  if (smallest === undefined) {
    const others = summarizeRemaining(problems, shown);
    return [
      ...verdictLines(outcome),
      ...problemLines(shown, outcome, messages),
      ...(others === undefined ? [] : [{ text: `  also in results.json: ${others}`, tone }]),
      ...summaryLines(outcome, directory).map(asDetail),
    ];
  }
  const explained = selectProblems(smallest.outcome.problems, smallest.outcome.record);
  // Shrinking preserves only the first anomaly, so the full test may have others to explain.
  const unexplained = shown.filter(
    ({ anomaly }) => !explained.some((each) => each.anomaly === anomaly),
  );
  return [
    ...verdictLines(outcome),
    { text: `Smallest failing test: ${smallest.summary}`, tone: "plain" },
    ...problemLines(explained, smallest.outcome, smallest.messages),
    {
      text: `Anomalies in the full test: ${summarizeRemaining(problems, []) ?? "none"}`,
      tone: "plain",
    },
    ...problemLines(unexplained, outcome, messages),
    ...briefSummaryLines(outcome).map(asDetail),
  ];
}

/** Selects the problems to show in detail. Every missed target and untested part is shown. */
function selectProblems(problems: readonly Anomaly[], record: RunRecord): Anomaly[] {
  const first = firstOfEach(omitSecondaryProblems(problems, record)).slice(0, PROBLEMS_SHOWN);
  return [
    ...new Set([
      ...first,
      ...problems.filter(({ anomaly }) => anomaly === UNTESTED || anomaly === "expectation"),
    ]),
  ];
}

function problemLines(
  shown: readonly Anomaly[],
  outcome: TestOutcome,
  messages: MessageLookup | undefined,
): ReportLine[] {
  const lines: ReportLine[] = [];
  const tone = toneOf(outcome);
  const operations = operationsOf(outcome.record.history);
  for (const problem of shown) {
    lines.push(...descriptionLines(problem).map((text) => ({ text, tone })));
    const details = detailsOf(problem, { ...outcome, operations }, messages);
    const detailLines = details.map((text): ReportLine => ({ text: `    ${text}`, tone: "plain" }));
    // Several problems may refer to the same operation. Show that operation only once.
    const isKnown =
      detailLines.length === 1 && lines.some(({ text }) => text === detailLines[0]!.text);
    if (!isKnown) lines.push(...detailLines);
  }
  // One old value often causes several anomalies, so it is listed once, after all of them.
  const involved = shown.flatMap((problem) => operationsAt(problem, operations));
  for (const text of staleReadLines(involved, outcome.record))
    lines.push({ text: `  ${text}`, tone: "plain" });
  return lines;
}

/**
 * Omits problems that would repeat an explanation: those caused by a malformed response, and the
 * absence of elements from the final reads if some are reported as lost.
 */
function omitSecondaryProblems(problems: readonly Anomaly[], record: RunRecord): Anomaly[] {
  const reported = new Set(record.badResponses.map(({ event }) => event));
  const hasLost = problems.some(({ anomaly }) => anomaly === "lost");
  return problems.filter(({ anomaly, quotes, events: [first] }) => {
    if (hasLost && anomaly === "missing-at-the-end") return false;
    return quotes !== undefined || first === undefined || !reported.has(first);
  });
}

const asDetail = (text: string): ReportLine => ({ text, tone: "detail" });

function verdictLines(outcome: TestOutcome): ReportLine[] {
  const { valid, warning, maelstromVerdict, record } = outcome;
  const { plan, abortReason } = record;
  const nodes = plan.nodes.length === 1 ? "1 node" : `${plan.nodes.length} nodes`;
  const mode = plan.checkMode === "compat" ? ", compat mode" : "";
  const what = `${plan.workload} on ${nodes}, seed ${clip(plan.seed)}${mode}`;
  const verdict = formatVerdict(valid, warning !== undefined);
  const isUndecided = valid === "unknown" && abortReason === undefined;
  const reason =
    warning ??
    (isUndecided
      ? "no violations found, but too little evidence to confirm correctness"
      : undefined);
  const text = `${verdict}  ${what}${reason === undefined ? "" : `: ${reason}`}`;
  const lines: ReportLine[] = [{ text, tone: toneOf(outcome) }];
  if (maelstromVerdict !== undefined)
    lines.push({ text: formatMaelstromVerdict(maelstromVerdict), tone: "plain" });
  return lines;
}

function toneOf({ valid, warning }: TestOutcome): Tone {
  if (valid === false) return "bad";
  return valid === true && warning === undefined ? "good" : "unsure";
}

type ReportContext = TestOutcome & { readonly operations: readonly Operation[] };

function detailsOf(problem: Anomaly, context: ReportContext, messages?: MessageLookup): string[] {
  const { record, operations } = context;
  if (problem.anomaly === "crash") return lastLinesOf(problem, context);
  if (problem.quotes !== undefined) return [...problem.quotes];
  const { value } = problem;
  const involved = shownOperations(problem, operations);
  if (value === undefined) {
    const [only, second] = involved;
    if (only === undefined) return [];
    // All of these operations were unsuccessful, so one example is enough.
    if (problem.anomaly === "never-ok") return [formatOperation(only, context)];
    if (second !== undefined) {
      return [
        ...(problem.cycle ? drawCycle(problem.cycle, operations, DIAGRAM_COLUMNS - 4) : []),
        ...diagramLines(involved, context),
        ...faultLines(involved, record),
      ];
    }
    const counterDetails = COUNTER_ANOMALIES.includes(problem.anomaly)
      ? counterLines({ read: only, record, operations, ...(messages && { messages }) })
      : [];
    return [formatOperation(only, context), ...counterDetails];
  }
  const lines = involved
    .slice(0, OPERATIONS_SHOWN)
    .map((operation) => formatOperation(operation, context, value));
  const path =
    messages === undefined
      ? []
      : pathLines({ value, path: pathOf(value, messages(value)), record, operations });
  // List the faults only if there is no message trace, because the trace already mentions them.
  return [...lines, ...(path.length === 0 ? faultLines(involved, record) : path)];
}

/** Anomalies that concern a counter's final read. */
const COUNTER_ANOMALIES: readonly string[] = ["final-read", "diverged"];

/**
 * Describes the faults that affected the operations' nodes. Covers the period from the first
 * invocation to the last completion.
 */
function faultLines(involved: readonly Operation[], record: RunRecord): string[] {
  const nodes = involved.map((operation) => record.nodeOf.get(operation.process) ?? "");
  const ends = involved.map(({ completedNs, invokedNs }) =>
    completedNs === Infinity ? invokedNs : completedNs,
  );
  const fromNs = Math.min(...involved.map(({ invokedNs }) => invokedNs));
  return concurrentFaultLines(nodes, { fromNs, toNs: Math.max(...ends) }, record);
}

function lastLinesOf(problem: Anomaly, { problems, record }: TestOutcome): string[] {
  const crashes = problems.filter(({ anomaly }) => anomaly === "crash");
  const crash = record.crashes[crashes.indexOf(problem)];
  const lines = (crash?.lastLines ?? []).flatMap((line) => line.split("\n"));
  return lines.map((line) => `| ${clip(line, LOG_COLUMNS)}`);
}

function diagramLines(
  involved: readonly Operation[],
  { record, operations }: ReportContext,
): string[] {
  const entries = involved.map((operation) => diagramEntry(operation, operations));
  const from = Math.min(...involved.map(({ invokedNs }) => invokedNs));
  const nodes = record.nodeOf;
  return [
    ...drawDiagram(entries, nodes, DIAGRAM_COLUMNS - 4),
    `starting at ${formatTimestamp(from)}`,
  ];
}

/**
 * Formats an operation as one line.
 *
 * @param traced If given, the line states whether an array result contains this value instead of
 *   printing the array.
 */
function formatOperation(operation: Operation, { record }: ReportContext, traced?: Json): string {
  const { f, argument, value, type, invokedNs, completedNs } = operation;
  const client = `process ${operation.process} at ${record.nodeOf.get(operation.process) ?? "?"}`;
  const request = argument === null ? f : `${f} ${clipJson(argument)}`;
  const duration =
    completedNs === Infinity
      ? ""
      : ` after ${formatLatency((completedNs - invokedNs) / NS_PER_MS)} ms`;
  const result = type === "ok" && value !== argument ? `: ${formatResult(value, traced)}` : "";
  const error = record.history[operation.completedAt]?.error;
  const reason = error === undefined ? "" : `: ${formatOperationError(error)}`;
  return `${formatTimestamp(invokedNs)}  ${client}: ${request} -> ${type}${duration}${result}${reason}`;
}
