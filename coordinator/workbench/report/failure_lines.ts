/**
 * The report of a test, the verdict first: what is wrong and where to look, then the figures. Plain
 * lines with a tone, so that a terminal and a page can show the same.
 *
 * @module
 */
import type { Json, Operation, Verdict } from "../checkers/history.ts";
import { operationsOf } from "../checkers/history.ts";
import { identityOf, isList } from "../checkers/json_values.ts";
import type { MessageEvent, RunRecord, TestOutcome } from "../record/record.ts";
import { counterLines } from "./failure_counter.ts";
import { pathOf } from "./failure_path.ts";
import { pathLines } from "./failure_path_lines.ts";
import { picture, PICTURE_COLUMNS } from "./failure_picture.ts";
import { meanwhile } from "./failure_faults.ts";
import { summaryLines } from "./failure_summary.ts";
import { clipped, errorInWords, msOf, clippedJson } from "../words.ts";
import type { Anomaly } from "../workload.ts";
import { NS_PER_MS, secondsOf } from "../clock/clock.ts";

export type Tone = "good" | "bad" | "unsure" | "detail" | "plain";

export interface ReportLine {
  readonly text: string;
  readonly tone: Tone;
}

/**
 * Finds what happened to the messages that hold a value, in the order of time. It may give others, too.
 */
export type MessageLookup = (value: Json) => Iterable<MessageEvent>;

export interface ReportOptions {
  /** Without it no value is followed. */
  readonly messages?: MessageLookup;
  /** Where the files of the run lie. */
  readonly directory?: string;
}

/** Complaints told in full, the first of each anomaly: a second one of the same says little more. */
const COMPLAINTS_SHOWN = 3;
/** Operations of a complaint in words. */
const OPERATIONS_SHOWN = 4;
/** Lines that a node wrote before it crashed: most stacks are no longer. */
const LAST_LINES_SHOWN = 12;

/** The lines of the report. */
export function reportLines(outcome: TestOutcome, options: ReportOptions = {}): ReportLine[] {
  const { complaints, record } = outcome;
  const lines = [verdictLine(outcome)];
  const tone = toneOf(outcome.valid);
  const operations = operationsOf(record.history);
  const shown = firstOfEach(withoutEchoes(outcome)).slice(0, COMPLAINTS_SHOWN);
  for (const complaint of shown) {
    lines.push(...sentences(complaint).map((text) => ({ text, tone })));
    const details = detailsOf(complaint, { ...outcome, operations }, options.messages);
    const told = details.map((text): ReportLine => ({ text: `    ${text}`, tone: "plain" }));
    // One operation may be all that several complaints are about.
    const isKnown = told.length === 1 && lines.some(({ text }) => text === told[0]!.text);
    if (!isKnown) lines.push(...told);
  }
  const others = othersOf(complaints, shown);
  if (others !== undefined) lines.push({ text: `  and in results.json ${others}`, tone });
  lines.push(...summaryLines(outcome, options.directory).map(asDetail));
  return lines;
}

/** The other complaints by their anomaly: `3 more lost, 1 duplicated`. */
function othersOf(complaints: readonly Anomaly[], shown: readonly Anomaly[]): string | undefined {
  const counts = new Map<string, number>();
  for (const complaint of complaints) {
    const { anomaly, count = 1 } = complaint;
    if (!shown.includes(complaint)) counts.set(anomaly, (counts.get(anomaly) ?? 0) + count);
  }
  if (counts.size === 0) return undefined;
  const known = new Set(shown.map(({ anomaly }) => anomaly));
  const parts = [...counts].map(
    ([anomaly, count]) => `${count} ${known.has(anomaly) ? "more " : ""}${anomaly}`,
  );
  return parts.join(", ");
}

/** An operation whose answer was of no use is told once: what else is said of it comes of that. */
function withoutEchoes({ complaints, record }: TestOutcome): Anomaly[] {
  const told = new Set(record.badAnswers.map(({ event }) => event));
  return complaints.filter(({ quotes, events: [first] }) => {
    return quotes !== undefined || first === undefined || !told.has(first);
  });
}

function firstOfEach(complaints: readonly Anomaly[]): Anomaly[] {
  const seen = new Set<string>();
  // How many more there are is no case.
  const cases = complaints.filter(({ count }) => count === undefined);
  return cases.filter(({ anomaly }) => !seen.has(anomaly) && seen.add(anomaly));
}

const asDetail = (text: string): ReportLine => ({ text, tone: "detail" });

function verdictLine({ valid, record: { plan, broken } }: TestOutcome): ReportLine {
  const nodes = plan.nodes.length === 1 ? "1 node" : `${plan.nodes.length} nodes`;
  const what = `${plan.workload} on ${nodes}, seed ${clipped(plan.seed)}, judged ${plan.judgement}`;
  const verdict = valid === true ? "VALID" : valid === false ? "INVALID" : "UNKNOWN";
  const why =
    valid === "unknown" && broken === undefined
      ? ": nothing forbidden was seen, but not enough to say that all is well"
      : "";
  return { text: `${verdict}  ${what}${why}`, tone: toneOf(valid) };
}

function toneOf(valid: Verdict): Tone {
  return valid === true ? "good" : valid === false ? "bad" : "unsure";
}

/** A long complaint, such as a cycle with its steps, has a line for each of its parts. */
function sentences({ anomaly, what }: Anomaly): string[] {
  const whole = `  ${anomaly}: ${what}`;
  if (whole.length <= PICTURE_COLUMNS) return [whole];
  // Where transactions stand comes last, in brackets; the picture shows it.
  const [first = "", ...rest] = what.replace(/ \[T\d+: [^[\]]*\]$/, "").split(/(?<=;|(?<!\.)\.) /);
  return [`  ${anomaly}: ${first}`, ...rest.map((part) => `    ${part}`)];
}

type Told = TestOutcome & { readonly operations: readonly Operation[] };

function detailsOf(complaint: Anomaly, told: Told, messages?: MessageLookup): string[] {
  const { record, operations } = told;
  if (complaint.anomaly === "crash") return lastLinesOf(complaint, told);
  if (complaint.quotes !== undefined) return [...complaint.quotes];
  const { value } = complaint;
  const involved = operationsAt(complaint, operations);
  if (value === undefined) {
    const [only, second] = involved;
    if (only === undefined) return [];
    // One is like the other.
    if (complaint.anomaly === "never-ok") return [inWords(only, told)];
    if (second !== undefined) return [...pictured(involved, told), ...struck(involved, record)];
    const counted = COUNTED.includes(complaint.anomaly)
      ? counterLines({ read: only, record, operations, ...(messages && { messages }) })
      : [];
    return [inWords(only, told), ...counted];
  }
  const lines = involved
    .slice(0, OPERATIONS_SHOWN)
    .map((operation) => inWords(operation, told, value));
  const path =
    messages === undefined
      ? []
      : pathLines({ value, path: pathOf(value, messages(value)), record, operations });
  // Where the value went says what hit it.
  return [...lines, ...(path.length === 0 ? struck(involved, record) : path)];
}

/** Complaints about the final read of a counter. */
const COUNTED: readonly string[] = ["final-read", "diverged"];

/** What struck the nodes of operations between the first and the last of them. */
function struck(involved: readonly Operation[], record: RunRecord): string[] {
  const nodes = involved.map((operation) => record.nodeOf.get(operation.process) ?? "");
  const ends = involved.map(({ completedNs, invokedNs }) =>
    completedNs === Infinity ? invokedNs : completedNs,
  );
  const fromNs = Math.min(...involved.map(({ invokedNs }) => invokedNs));
  return meanwhile(nodes, { fromNs, toNs: Math.max(...ends) }, record);
}

function lastLinesOf(complaint: Anomaly, { complaints, record }: TestOutcome): string[] {
  const crashes = complaints.filter(({ anomaly }) => anomaly === "crash");
  const crash = record.crashes[crashes.indexOf(complaint)];
  const lines = (crash?.lastLines ?? []).flatMap((line) => line.split("\n"));
  return lines.slice(-LAST_LINES_SHOWN).map((line) => `| ${clipped(line)}`);
}

/** In the order of the complaint, each once. */
function operationsAt({ events }: Anomaly, operations: readonly Operation[]): Operation[] {
  const byEvent = new Map<number, Operation>();
  for (const operation of operations) {
    byEvent.set(operation.invokedAt, operation);
    byEvent.set(operation.completedAt, operation);
  }
  const found = events.map((event) => byEvent.get(event));
  return [...new Set(found)].filter((operation) => operation !== undefined);
}

function pictured(involved: readonly Operation[], { record, operations }: Told): string[] {
  const isTransactional = record.plan.workload.startsWith("txn-");
  const drawn = involved.map((operation) => {
    // Complaints call transactions T and their place in the order of invocations.
    const name = isTransactional ? `T${operations.indexOf(operation)}` : operation.f;
    return { operation, text: `${name} ${valueOf(operation)}${markOf(operation)}` };
  });
  const from = Math.min(...involved.map(({ invokedNs }) => invokedNs));
  const nodes = record.nodeOf;
  return [...picture(drawn, nodes, PICTURE_COLUMNS - 4), `from ${secondsOf(from)} on`];
}

/** Without the quotes of JSON: every column counts. */
function valueOf({ f, argument, value, type }: Operation): string {
  const known = type === "ok" ? value : argument;
  if (f !== "txn" || !isList(known)) return clippedJson(known).replaceAll('"', "");
  const parts = known.map((part) =>
    isList(part) ? part.map((each) => clippedJson(each)).join(" ") : "",
  );
  return clipped(parts.join(", ").replaceAll('"', ""));
}

function markOf({ type }: Operation): string {
  return type === "ok" ? "" : type === "fail" ? " failed" : " ?";
}

/** @param followed A value that matters: of a list nothing else is said. */
function inWords(operation: Operation, { record }: Told, followed?: Json): string {
  const { f, argument, value, type, invokedNs, completedNs } = operation;
  const who = `process ${operation.process} at ${record.nodeOf.get(operation.process) ?? "?"}`;
  const asked = argument === null ? f : `${f} ${clippedJson(argument)}`;
  const took =
    completedNs === Infinity ? "" : ` after ${msOf((completedNs - invokedNs) / NS_PER_MS)} ms`;
  const got = type === "ok" && value !== argument ? `: ${answerOf(value, followed)}` : "";
  const error = record.history[operation.completedAt]?.error;
  const why = error === undefined ? "" : `: ${errorInWords(error)}`;
  return `${secondsOf(invokedNs)}  ${who}: ${asked} -> ${type}${took}${got}${why}`;
}

function answerOf(value: Json, followed?: Json): string {
  if (followed === undefined || !isList(value)) return clippedJson(value);
  const wanted = identityOf(followed);
  const isThere = value.some((each) => identityOf(each) === wanted);
  return `${value.length} ${value.length === 1 ? "value" : "values"} ${isThere ? "with" : "without"} ${clippedJson(followed)}`;
}
