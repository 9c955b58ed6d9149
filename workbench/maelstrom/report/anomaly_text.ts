/**
 * Selects and formats anomalies and their operations, for test runs and recorded histories alike.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { RIGHT_TO_LEFT } from "../../../ui/web/client/direction.ts";
import type { Json, Operation, Verdict } from "../../checkers/history.ts";
import { identityOf, isList } from "../../checkers/json_values.ts";
import { UPDATES } from "../../checkers/tested_updates.ts";
import { clip, clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { DIAGRAM_COLUMNS, type DiagramEntry } from "./failure_picture.ts";

/** Returns the words that start a report. */
export function formatVerdict(valid: Verdict, hasWarnings = false): string {
  if (valid === true && hasWarnings) return "VALID WITH WARNINGS";
  return valid === true ? "VALID" : valid === false ? "INVALID" : "UNKNOWN";
}

/** Says that Maelstrom's verdict differs from the strict one. */
export function formatMaelstromVerdict(valid: Verdict, runs = "this run"): string {
  return `Maelstrom's checkers would call ${runs} ${formatVerdict(valid).toLowerCase()}; --compat gives their verdict.`;
}

/** Returns the first problem of each anomaly type. */
export function firstOfEach(problems: readonly Anomaly[]): Anomaly[] {
  const seen = new Set<string>();
  // Skip entries that only count omitted problems ("N more").
  const cases = problems.filter(({ count }) => count === undefined);
  return cases.filter(({ anomaly }) => !seen.has(anomaly) && seen.add(anomaly));
}

/** Summarizes the remaining problems by anomaly type, such as `3 more lost, 1 duplicated`. */
export function summarizeRemaining(
  problems: readonly Anomaly[],
  shown: readonly Anomaly[],
): string | undefined {
  const counts = new Map<string, number>();
  for (const problem of problems) {
    const { anomaly, count = 1 } = problem;
    if (!shown.includes(problem)) counts.set(anomaly, (counts.get(anomaly) ?? 0) + count);
  }
  if (counts.size === 0) return undefined;
  const known = new Set(shown.map(({ anomaly }) => anomaly));
  const parts = [...counts].map(
    ([anomaly, count]) => `${count} ${known.has(anomaly) ? "more " : ""}${anomaly}`,
  );
  return parts.join(", ");
}

/** Splits a long description, such as a dependency cycle, into one line per clause. */
export function descriptionLines({ anomaly, commonName, what }: Anomaly): string[] {
  const name = commonName === undefined ? anomaly : `${anomaly} (${commonName})`;
  const line = `  ${name}: ${what}`;
  if (line.length <= DIAGRAM_COLUMNS) return [line];
  // Drop the trailing list of transaction positions, which the diagram already shows.
  const [first = "", ...rest] = what.replace(/ \[T\d+: [^[\]]*\]$/, "").split(/(?<=;|(?<!\.)\.) /);
  return [`  ${name}: ${first}`, ...rest.map((part) => `    ${part}`)];
}

/**
 * Returns whether the times of the operations are part of the explanation. They are not if the
 * anomaly is a cycle that consists only of dependencies between reads and writes.
 */
export function dependsOnTime({ anomaly, cycle }: Anomaly): boolean {
  // The edges of this anomaly's cycle may themselves follow from the order of other transactions.
  if (cycle === undefined || anomaly === "no-serial-order") return true;
  return cycle.some(({ relation }) => relation === "realtime" || relation === "process");
}

/** Returns the distinct operations that a problem refers to, in the order it lists them. */
export function operationsAt({ events }: Anomaly, operations: readonly Operation[]): Operation[] {
  const byEvent = new Map<number, Operation>();
  for (const operation of operations) {
    byEvent.set(operation.invokedAt, operation);
    byEvent.set(operation.completedAt, operation);
  }
  const found = events.map((event) => byEvent.get(event));
  return [...new Set(found)].filter((operation) => operation !== undefined);
}

/** Returns the operations to draw and list. A long proof shows its end, where the violation is. */
export function shownOperations(
  anomaly: Anomaly,
  operations: readonly Operation[],
  count: number = LISTED_MAX,
): Operation[] {
  const all = operationsAt(anomaly, operations);
  return anomaly.prefix === undefined ? all.slice(0, count) : all.slice(-count);
}

/** Formats a result. If `traced` is given, says only whether a longer array contains that value. */
export function formatResult(value: Json, traced?: Json): string {
  if (traced === undefined || !isList(value) || value.length <= 1) return clipJson(value);
  const identity = identityOf(traced);
  const isPresent = value.some((each) => identityOf(each) === identity);
  return `${value.length} values, ${isPresent ? "including" : "but not"} ${clipJson(traced)}`;
}

/**
 * Labels an operation for a timeline. Transactions have the same names as in problem descriptions:
 * T0, T1 and so on, by their position in `operations`.
 */
export function diagramEntry(
  operation: Operation,
  operations: readonly Operation[],
  columns?: number,
): DiagramEntry {
  const name = isTransaction(operation) ? `T${operations.indexOf(operation)}` : operation.f;
  const key = operation.key === undefined ? "" : `(${clipJson(operation.key).replaceAll('"', "")})`;
  return {
    operation,
    text: `${name}${key} ${valueOf(operation, columns)}${outcomeSuffix(operation)}`,
  };
}

/** Returns whether an operation is a transaction. Elle's may have any name, but fixed steps. */
function isTransaction({ f, argument }: Operation): boolean {
  const [step] = isList(argument) ? argument : [];
  return f === "txn" || (isList(step) && ["r", "w", "append"].some((name) => name === step[0]));
}

/** Formats an operation's value without JSON quotes to save space. */
function valueOf(operation: Operation, columns?: number): string {
  const { f, argument, value, type } = operation;
  // An update often completes with a status such as "OK", which does not say what it wrote. A send
  // is the exception, because only its result has the offset.
  const hasResult = type === "ok" && (f === "send" || !UPDATES.has(f));
  const known = hasResult ? value : argument;
  if (!isTransaction(operation) || !isList(known)) return withoutQuotes(clipJson(known, columns));
  const parts = known.map((part) =>
    isList(part) ? part.map((each) => clipJson(each, columns)).join(" ") : "",
  );
  return clip(withoutQuotes(parts.join(", ")), columns);
}

/**
 * Removes the quotes from JSON text, except around strings that would pass for another type, or
 * that would swap places with their neighbors because they run from right to left.
 */
function withoutQuotes(json: string): string {
  return json.replaceAll(/"((?:[^"\\]|\\.)*)"?/g, (quoted, text: string) =>
    /^(|-?[\d.]+|true|false|null|[[{].*)$/.test(text) || RIGHT_TO_LEFT.test(text) ? quoted : text,
  );
}

function outcomeSuffix({ type }: Operation): string {
  return type === "ok" ? "" : type === "fail" ? " failed" : " ?";
}

/** Maximum number of operations listed per anomaly, which is as many as the diagram draws. */
const LISTED_MAX = 12;

/**
 * Lists an anomaly's operations, each with the position of its invocation.
 *
 * @param lines The line number of each event, if the history was read from a file.
 * @param room The number of operations and the width of each value, by default for a terminal.
 */
export function listOperations(
  anomaly: Anomaly,
  operations: readonly Operation[],
  lines?: readonly number[],
  room?: { readonly count: number; readonly columns: number },
): string[] {
  const shown = shownOperations(anomaly, operations, room?.count);
  const omittedCount = operationsAt(anomaly, operations).length - shown.length;
  const listed = shown.map((operation) => {
    const { process, invokedAt } = operation;
    const line = lines === undefined ? "" : `line ${lines[invokedAt]}, `;
    const label = operationLabel(operation, anomaly, operations, room?.columns);
    return `${line}event ${invokedAt}, process ${process}: ${label}`;
  });
  if (omittedCount === 0) return listed;
  return [...listed, `and ${pluralize(omittedCount, "more operation")}, listed in the JSON output`];
}

/** Labels one of an anomaly's operations. A read of a set only says whether it has the traced value. */
export function operationLabel(
  operation: Operation,
  { value: traced }: Anomaly,
  operations: readonly Operation[],
  columns?: number,
): string {
  const { f, type, value } = operation;
  if (f === "read" && type === "ok" && traced !== undefined)
    return `read ${formatResult(value, traced)}`;
  return diagramEntry(operation, operations, columns).text;
}
