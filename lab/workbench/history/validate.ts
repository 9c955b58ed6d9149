/**
 * Validates the structure of a history that was recorded outside the workbench.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import { isObject } from "../../../lib/json.ts";
import { type HistoryEvent, InvalidHistoryError } from "../../checkers/history.ts";
import { typeName } from "../../checkers/linearizability/plain_data.ts";

const TYPES: readonly unknown[] = ["invoke", "ok", "fail", "info"];

/**
 * Checks the fields of each event, and that each completion has the same `f` as its invocation.
 *
 * @param operations Supported values of `f`. If omitted, any string is allowed.
 * @throws InvalidHistoryError for the first malformed event.
 */
export function validateHistory(
  history: readonly HistoryEvent[],
  operations?: readonly string[],
): void {
  const invoked = new Map<number, string>();
  for (const [at, event] of history.entries()) {
    const problem = findProblem(event, operations);
    if (problem !== undefined) throw new InvalidHistoryError(at, problem);
    const { process, type, f } = event;
    const expected = invoked.get(process) ?? f;
    if (type === "invoke") invoked.set(process, f);
    else if (f === expected) invoked.delete(process);
    else
      throw new InvalidHistoryError(
        at,
        `process ${process} invoked ${expected} but completed ${f}`,
      );
  }
}

/**
 * Rejects objects such as Sets and Dates, which are all equal when compared as JSON.
 *
 * @throws InvalidHistoryError for the first event whose value contains one.
 */
export function requireJsonValues(history: readonly HistoryEvent[]): void {
  const visit = (value: unknown, at: number): void => {
    if (typeof value !== "object" || value === null) return;
    const isArray = Array.isArray(value);
    if (!isArray && Reflect.getPrototypeOf(value) !== null && typeName(value) !== "Object")
      throw new InvalidHistoryError(at, `value must contain only JSON, got ${typeName(value)}`);
    for (const item of isArray ? value : Object.values(value)) visit(item, at);
  };
  for (const [at, { value }] of history.entries()) visit(value, at);
}

function findProblem(event: unknown, operations?: readonly string[]): string | undefined {
  if (!isObject(event)) return `an event must be an object, got ${quote(event)}`;
  const missing = ["process", "type", "f", "value"].find((field) => event[field] === undefined);
  if (missing !== undefined) return `the event has no ${missing} field`;
  const { process, type, f } = event;
  if (!Number.isSafeInteger(process)) return `process must be an integer, got ${quote(process)}`;
  if (!TYPES.includes(type)) return `type must be invoke, ok, fail or info, got ${quote(type)}`;
  if (typeof f !== "string") return `f must be a string, got ${quote(f)}`;
  if (operations === undefined || operations.includes(f)) return undefined;
  return `the model does not support the operation ${quote(f)} (expected ${operations.join(", ")})`;
}
