/**
 * Supports histories of several independent objects, in which every value is a `[key, value]`
 * tuple, as written by `jepsen.independent` and the `lin-kv` workload.
 *
 * @module
 */
import {
  type HistoryEvent,
  InvalidHistoryError,
  type Json,
  operationsOf,
  worst,
} from "../../checkers/history.ts";
import { canonical, isList, same } from "../../checkers/json_values.ts";
import type { ModelResult } from "./model.ts";

export function isPair(value: Json): value is readonly [Json, Json] {
  return isList(value) && value.length === 2;
}

/**
 * Returns whether values are `[key, value]` tuples. A single object may also store pairs, so this
 * requires an invocation that only makes sense with a key: `[key, null]` for an operation without
 * an argument, or `[key, [from, to]]` for `cas`.
 */
export function hasIndependentKeys(history: readonly HistoryEvent[]): boolean {
  if (!history.every(({ value }) => isPair(value))) return false;
  return history.some(({ type, f, value }) => {
    if (type !== "invoke" || !isPair(value)) return false;
    if (f === "cas") return isPair(value[1]) && value[0] !== null && !isList(value[0]);
    return f !== "write" && f !== "add" && value[1] === null;
  });
}

/** @throws InvalidHistoryError if an operation is invoked on one key and completes on another. */
export function requireMatchingKeys(history: readonly HistoryEvent[]): void {
  if (!hasIndependentKeys(history)) return;
  for (const { type, invokedAt, completedAt } of operationsOf(history)) {
    if (type !== "ok") continue;
    const [invoked] = tupleOf(history[invokedAt]!);
    const [completed] = tupleOf(history[completedAt]!);
    if (same(invoked, completed)) continue;
    throw new InvalidHistoryError(
      completedAt,
      `expected the key ${canonical(invoked)} of the invocation, got ${canonical(completed)}`,
    );
  }
}

/** Removes the key from every value, if the history has keys. */
export function withoutKeys(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (!hasIndependentKeys(history)) return history;
  return history.map((event) => ({ ...event, value: tupleOf(event)[1] }));
}

/** Runs `check` on the events of each key, or once if the history has no keys. */
export function checkEachKey(
  history: readonly HistoryEvent[],
  check: (events: readonly HistoryEvent[]) => ModelResult,
): ModelResult {
  if (!hasIndependentKeys(history)) return check(history);
  const events = withoutKeys(history);
  const groups = Map.groupBy(history.keys(), (at) => canonical(tupleOf(history[at]!)[0]));
  const results = [...groups].map(([key, indexes]) => ({
    key,
    indexes,
    ...check(indexes.map((at) => events[at]!)),
  }));
  return {
    valid: worst(results.map(({ valid }) => valid)),
    problems: results.flatMap(({ key, indexes, problems }) =>
      problems.map(({ anomaly, what, events: local, count }) => ({
        anomaly,
        what: `key ${key}: ${what}`,
        events: local.map((at) => indexes[at]!),
        ...(count !== undefined && { count }),
      })),
    ),
  };
}

function tupleOf({ value }: HistoryEvent): readonly [Json, Json] {
  return value as readonly [Json, Json];
}
