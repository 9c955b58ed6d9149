/**
 * Rejects transaction histories that are ambiguous or contradict themselves. Elle accepts them, and
 * then ignores one side of the contradiction.
 *
 * @module
 */
import {
  type HistoryEvent,
  InvalidHistoryError,
  type Json,
  type Operation,
  type ProcessId,
} from "../history.ts";
import { isList, same } from "../json_values.ts";
import { formatValue } from "./format.ts";

type Step = readonly [f: Json, key: Json, value: Json];

/**
 * Checks that every step is well formed, that every completion repeats the steps of its invocation,
 * and that no process continues after an indeterminate transaction, unless it is marked as a
 * session. A read may already have its result in the invocation, and a `fail` or `info` event may
 * have null or a status string as its value.
 *
 * @throws InvalidHistoryError for the first transaction that breaks a rule.
 */
export function requireWellFormed(
  history: readonly HistoryEvent[],
  operations: readonly Operation[],
  writeName: "append" | "w",
): void {
  const crashed = new Set<ProcessId>();
  for (const { process: client, type, argument, value, invokedAt, completedAt } of operations) {
    if (crashed.has(client)) {
      const reason = `process ${client} continues after an info event, although that transaction may still be running; use a new process ID`;
      throw new InvalidHistoryError(invokedAt, reason);
    }
    if (type === "info" && history[invokedAt]!.session !== true) crashed.add(client);
    const invoked = stepsOf(argument, writeName, false, invokedAt);
    const isStatus = value === null || typeof value === "string";
    if (type !== "ok" && (isStatus || value === argument)) continue;
    const completed = stepsOf(value, writeName, type === "ok", completedAt);
    const agrees = ([f, key, given]: Step, at: number): boolean => {
      const [otherF, otherKey, result] = completed[at]!;
      if (f !== otherF || !same(key, otherKey)) return false;
      if (given === null || same(given, result)) return true;
      // Only an `ok` event reports results, and an empty list may be reported as null.
      const isEmptyList = writeName === "append" && same(given, []);
      return f === "r" && result === null && (type !== "ok" || isEmptyList);
    };
    if (invoked.length === completed.length && invoked.every(agrees)) continue;
    const reason = `the ${type} event must repeat the steps of its invocation ${formatValue(argument)}, got ${formatValue(value)}`;
    throw new InvalidHistoryError(completedAt, reason);
  }
}

/**
 * Returns the steps of the transaction at event `at`. Unless `needsResults` is set, a read may omit
 * its value.
 *
 * @throws InvalidHistoryError if a step is malformed.
 */
export function stepsOf(value: Json, writeName: string, needsResults: boolean, at: number): Step[] {
  const invalid = (problem: string, given: Json): InvalidHistoryError =>
    new InvalidHistoryError(at, `${problem}, got ${formatValue(given)}`);
  if (!isList(value)) throw invalid("a transaction must be an array of micro-operations", value);
  return value.map((step) => {
    const isBareRead = isList(step) && step.length === 2 && step[0] === "r" && !needsResults;
    if (!isList(step) || (step.length !== 3 && !isBareRead))
      throw invalid("a micro-operation must be [f, key, value]", step);
    const [f = null, key = null, given = null] = step;
    if (f !== "r" && f !== writeName)
      throw invalid(`micro-operation type must be "r" or "${writeName}"`, step);
    if (key === null) throw invalid("a key must not be null", step);
    if (f !== "r" && given === null)
      throw invalid("a written value must not be null, which means that a key is unset", step);
    if (f === "r" && writeName === "append" && given !== null && !isList(given))
      throw invalid("a read must return an array or null", step);
    return isBareRead ? [f, key, null] : (step as Step);
  });
}
