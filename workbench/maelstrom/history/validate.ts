/**
 * Validates the events of a history that was recorded outside `hearsay test`.
 *
 * @module
 */
import { formatList, quote } from "../../../lib/format.ts";
import { isNumber, isObject } from "../../../lib/json.ts";
import { shellCommand } from "../../../lib/platform/shell_command.ts";
import {
  type HistoryEvent,
  InvalidHistoryError,
  type Json,
  type Operation,
  operationsOf,
  type ProcessId,
} from "../../checkers/history.ts";
import { same } from "../../checkers/json_values.ts";
import { typeName } from "../../checkers/linearizability/plain_data.ts";
import { clipJson } from "../format.ts";

const TYPES: ReadonlySet<unknown> = new Set(["invoke", "ok", "fail", "info"]);

/** Fields that the checkers use, followed by those that only say where and how an event arose. */
const KNOWN_FIELDS: ReadonlySet<string> = new Set([
  "process",
  "session",
  "type",
  "f",
  "value",
  "key",
  "timeNs",
  "final",
  "error",
  "index",
  "op-index",
  "node",
  "exception",
]);

/** An event as users supply it. Elle's histories omit `f`, which then defaults to `txn`. */
export type RecordedEvent = Omit<HistoryEvent, "f"> & { readonly f?: string };

/** Supplies the default `f`, and renames Jepsen's fields. */
export function normalizeEvent(event: RecordedEvent): HistoryEvent {
  const lacksName = isObject(event) && event.f === undefined;
  return renameFields((lacksName ? { ...event, f: "txn" } : event) as HistoryEvent);
}

/** Renames Jepsen's `time` and `final?` fields. An event that has both names is left as it is. */
function renameFields(event: HistoryEvent): HistoryEvent {
  if (!isObject(event) || !("time" in event || "final?" in event)) return event;
  const renamed: Record<string, unknown> = {};
  for (const name of Object.keys(event)) {
    const value: unknown = event[name];
    const newName = name === "time" ? "timeNs" : name === "final?" ? "final" : name;
    if (newName !== name && newName in event) return event;
    renamed[newName] = newName === "timeNs" && typeof value === "bigint" ? Number(value) : value;
  }
  return renamed as unknown as HistoryEvent;
}

/** Removes fields from every event. Jepsen's names `time` and `final?` are understood. */
export function withoutFields(
  history: readonly HistoryEvent[],
  names: readonly string[],
): readonly HistoryEvent[] {
  if (names.length === 0) return history;
  const removed = renameFields(Object.fromEntries(names.map((name) => [name, true])) as never);
  return history.map((event) => {
    if (!isObject(event)) return event;
    const kept = Object.entries(event).filter(([name]) => !Object.hasOwn(removed, name));
    return Object.fromEntries(kept) as unknown as HistoryEvent;
  });
}

/**
 * Checks the types of each event's fields, and that each completion has the `f` of its invocation.
 *
 * @param operations Supported values of `f`. If omitted, any string is allowed.
 * @throws InvalidHistoryError for the first malformed event.
 */
export function validateHistory(
  history: readonly HistoryEvent[],
  operations?: readonly string[],
): void {
  const invoked = new Map<ProcessId, string>();
  for (let at = 0; at < history.length; at++) {
    const problem = findProblem(history[at], operations);
    if (problem !== undefined) throw new InvalidHistoryError(at, problem);
    const { process, type, f } = history[at]!;
    if (type === "invoke") invoked.set(process, f);
    else if ((invoked.get(process) ?? f) !== f)
      throw new InvalidHistoryError(
        at,
        `process ${process} invoked ${invoked.get(process)} but completed ${f}`,
      );
  }
}

/**
 * Rejects what Jepsen's checkers ignore although it could change the verdict: unknown fields, an
 * error without a failure, and indexes or times that contradict the order of the events.
 *
 * @param modelFields Additional fields that the model understands.
 * @throws InvalidHistoryError for the first such event.
 */
export function requireUnambiguousEvents(
  history: readonly HistoryEvent[],
  modelFields: readonly string[] = [],
): void {
  const isUnknown = (name: string) => !KNOWN_FIELDS.has(name) && !modelFields.includes(name);
  let lastIndex = -Infinity;
  let lastInvokedNs = -Infinity;
  for (let at = 0; at < history.length; at++) {
    const event: HistoryEvent & { readonly index?: unknown } = history[at]!;
    const { type, index, timeNs, error = null } = event;
    for (const name in event) {
      if (!isUnknown(name)) continue;
      const all = [...new Set(history.flatMap((each) => Object.keys(each).filter(isUnknown)))];
      const fields = `${all.length === 1 ? "field" : "fields"} ${formatList(all.map((each) => quote(each)))}`;
      throw fieldError(at, all.join(), `the verdict would not account for the unknown ${fields}`);
    }
    if (error !== null && (type === "ok" || type === "invoke")) {
      const subject = type === "ok" ? "the operation is ok" : "the event is an invocation";
      throw fieldError(at, "error", `${subject} but has the error ${clipJson(error)}`);
    }
    if (index !== undefined) {
      if (typeof index !== "number" || !(index > lastIndex))
        throw fieldError(at, "index", `index must be an increasing number, got ${quote(index)}`);
      lastIndex = index;
    }
    if (timeNs === undefined || timeNs === null) continue;
    if (!isNumber(timeNs))
      throw fieldError(at, "time", `time must be a number, got ${quote(timeNs)}`);
    // Jepsen takes an invocation's time a moment before it records the event, so only a completion
    // that is out of order is a contradiction.
    if (type === "invoke") lastInvokedNs = Math.max(lastInvokedNs, timeNs);
    else if (timeNs < lastInvokedNs) {
      const order = `this completion at time ${timeNs} follows an invocation at time ${lastInvokedNs}`;
      throw fieldError(at, "time", `events must be in real-time order, but ${order}`);
    }
  }
}

/**
 * Rejects a history that does not say which client ran each operation.
 *
 * @param check Name of the model or consistency model that depends on sessions.
 * @throws InvalidHistoryError for the first operation whose client is unknown.
 */
export function requireSessions(history: readonly HistoryEvent[], check: string): void {
  const at = history.findIndex(({ session }) => session === false);
  if (at === -1) return;
  const reason = `${check} depends on the order of each client's operations, but the client of this one is unknown; record it with recorder.client(name).record(...)`;
  throw new InvalidHistoryError(at, reason);
}

function fieldError(at: number, field: string, problem: string): InvalidHistoryError {
  // The name comes from the history. Clojure's names often end with a question mark.
  const isPlain = /^[\p{L}\p{N}_.,:/?-]+$/u.test(field);
  const option = `--ignore-fields ${isPlain ? shellCommand(field) : "with the name"} (ignoreFields in checkHistory)`;
  return new InvalidHistoryError(at, `${problem}; if that is harmless, pass ${option}`);
}

/**
 * Rejects values such as Sets, Dates and NaN, which are equal to others when compared as JSON.
 *
 * @throws InvalidHistoryError for the first event whose value or key contains one.
 */
export function requireJsonValues(history: readonly HistoryEvent[]): void {
  for (let at = 0; at < history.length; at++) {
    const { value, key = null } = history[at]!;
    const found = findNonJson(value) ?? findNonJson(key);
    if (found !== undefined)
      throw new InvalidHistoryError(at, `value must contain only JSON, got ${found}`);
  }
}

function findNonJson(value: unknown): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (value === null || typeof value === "string") return undefined;
  if (typeof value === "boolean" || typeof value === "bigint") return undefined;
  if (typeof value !== "object") return typeof value;
  const isArray = Array.isArray(value);
  if (!isArray && Reflect.getPrototypeOf(value) !== null && typeName(value) !== "Object")
    return typeName(value);
  for (const item of isArray ? value : Object.values(value)) {
    const found = findNonJson(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

function findProblem(event: unknown, operations?: readonly string[]): string | undefined {
  if (!isObject(event)) return `an event must be an object, got ${quote(event)}`;
  const { process, type, f, value, final = false, session = false } = event;
  if (process === undefined || type === undefined || f === undefined || value === undefined) {
    const missing = ["process", "type", "f", "value"].find((field) => event[field] === undefined);
    return `the event has no ${missing} field`;
  }
  if (!Number.isSafeInteger(process) && typeof process !== "string")
    return `process must be an integer or a string, got ${quote(process)}`;
  if (!TYPES.has(type)) return `type must be invoke, ok, fail or info, got ${quote(type)}`;
  if (typeof f !== "string") return `f must be a string, got ${quote(f)}`;
  if (typeof final !== "boolean" && final !== null)
    return `final? must be true or false, got ${quote(final)}`;
  if (typeof session !== "boolean") return `session must be true or false, got ${quote(session)}`;
  if (operations === undefined || operations.includes(f)) return undefined;
  return `the model does not support the operation ${quote(f)} (expected ${operations.join(", ")})`;
}

/** Operations that take no argument and return a result. */
export const QUERIES: ReadonlySet<string> = new Set(["read", "get", "dequeue"]);

/**
 * Copies each update's argument to its completion, where clients often record a status such as
 * `"OK"` or `:timed-out` instead. {@linkcode QUERIES} keep their results.
 *
 * @throws InvalidHistoryError if a completion contradicts its invocation.
 */
export function restoreArguments(history: readonly HistoryEvent[]): HistoryEvent[] {
  const events = [...history];
  for (const operation of operationsOf(history)) {
    requireAgreement(operation);
    const { f, type, argument, value, completedAt } = operation;
    if (value !== argument && !(type === "ok" && QUERIES.has(f)))
      events[completedAt] = { ...events[completedAt]!, value: argument };
  }
  return events;
}

/** @throws InvalidHistoryError if the operation's completion contradicts its invocation. */
export function requireAgreement(operation: Operation): void {
  const { f, type, argument, value, invokedAt, completedAt } = operation;
  if (same(argument, value)) return;
  if (QUERIES.has(f)) {
    if (argument === null) return;
    throw new InvalidHistoryError(invokedAt, `${f} takes no argument, got ${clipJson(argument)}`);
  }
  if (type === "ok" && value === false)
    throw new InvalidHistoryError(completedAt, `${f} returned false, so its type must be fail`);
  if (isStatus(operation)) return;
  throw new InvalidHistoryError(
    completedAt,
    `${f} was invoked with ${clipJson(argument)} but completed with ${clipJson(value)}`,
  );
}

/** Returns whether a completion's value describes the outcome and cannot be mistaken for data. */
export function isStatus({
  type,
  argument,
  value,
}: Pick<Operation, "type" | "argument" | "value">): boolean {
  if (value === null) return true;
  if (type === "ok") return value === true || value === "OK" || value === "ok";
  if (typeof value !== "string") return value === false;
  return typeof argument !== "string" || /^timed?-?out$/.test(value);
}

/** @throws InvalidHistoryError if `accepts` rejects the value of an event of this type and `f`. */
export function requireValues(
  history: readonly HistoryEvent[],
  type: "invoke" | "ok",
  f: string,
  expected: string,
  accepts: (value: Json) => boolean,
): void {
  const at = history.findIndex(
    (each) => each.f === f && each.type === type && !accepts(each.value),
  );
  if (at === -1) return;
  const reason = `the value of ${f} must be ${expected}, got ${clipJson(history[at]!.value)}`;
  throw new InvalidHistoryError(at, reason);
}
