/**
 * Supports histories of several independent objects. An event names its object in a `key` field, as
 * in Porcupine's files, or has a `[key, value]` tuple as its value, as in `jepsen.independent`.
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
import { clipJson } from "../format.ts";
import type { ModelResult } from "./model.ts";
import { isStatus, QUERIES } from "./validate.ts";

export function isPair(value: Json): value is readonly [Json, Json] {
  return isList(value) && value.length === 2;
}

/**
 * Returns whether values are `[key, value]` tuples. A single object may also store pairs, so this
 * requires an invocation that only makes sense with a key: `[key, null]` for an operation without
 * an argument, or `[key, [from, to]]` for `cas`.
 */
export function hasTuples(history: readonly HistoryEvent[]): boolean {
  if (!history.every(({ type, value }) => type !== "invoke" || isPair(value))) return false;
  // As in Jepsen, the pairs are the elements of one set if a read returns a plain list.
  if (history.some(({ f }) => f === "add") && history.some(isPlainRead)) return false;
  return history.some(({ type, f, value }) => {
    if (type !== "invoke" || !isPair(value)) return false;
    if (f === "cas") return isPair(value[1]) && value[0] !== null && !isList(value[0]);
    return (QUERIES.has(f) || f === "acquire" || f === "release") && value[1] === null;
  });
}

/**
 * Returns the history with a `key` field in every event, or unchanged if it has no keys.
 *
 * @param allowsTuples Whether to take keys from `[key, value]` tuples if there are no `key` fields.
 * @throws InvalidHistoryError if an invocation lacks a key or a completion has another key.
 */
export function withKeyFields(
  history: readonly HistoryEvent[],
  allowsTuples: boolean,
): readonly HistoryEvent[] {
  const hasFields = history.some(({ key }) => key !== undefined);
  if (!hasFields && !(allowsTuples && hasTuples(history))) return history;
  const events = [...history];
  for (const operation of operationsOf(history)) {
    const { f, type, value, invokedAt, completedAt } = operation;
    if (!hasFields) events[invokedAt] = splitTuple(history[invokedAt]!);
    const { key } = events[invokedAt]!;
    if (key === undefined)
      throw new InvalidHistoryError(invokedAt, "either every operation must have a key or none");
    if (completedAt === Infinity) continue;
    const hasResult = type === "ok" && QUERIES.has(f);
    if (!hasFields && isPair(value)) events[completedAt] = splitTuple(history[completedAt]!);
    else if (!hasFields && (hasResult || !isStatus(operation))) {
      const reason = `the value of ${f} must be a [key, value] tuple, got ${clipJson(value)}`;
      throw new InvalidHistoryError(completedAt, reason);
    }
    const completion = events[completedAt]!;
    if (completion.key === undefined) events[completedAt] = { ...completion, key };
    else if (!same(key, completion.key)) {
      const reason = `expected the key ${canonical(key)} of the invocation, got ${canonical(completion.key)}`;
      throw new InvalidHistoryError(completedAt, reason);
    }
  }
  return events;
}

function splitTuple(event: HistoryEvent): HistoryEvent {
  const [key, value] = event.value as readonly [Json, Json];
  return { ...event, key, value };
}

/** Runs `check` on the events of each key, or once if the history has no keys. */
export function checkEachKey(
  history: readonly HistoryEvent[],
  check: (events: readonly HistoryEvent[]) => ModelResult,
): ModelResult {
  if (history[0]?.key === undefined) return check(history);
  const groups = Map.groupBy(history.keys(), (at) => canonical(history[at]!.key!));
  const results = [...groups].map(([key, indexes]) => ({
    key,
    indexes,
    ...check(indexes.map((at) => history[at]!)),
  }));
  return {
    valid: worst(results.map(({ valid }) => valid)),
    problems: results.flatMap(({ key, indexes, problems }) =>
      problems.map((problem) => ({
        ...problem,
        what: `key ${key}: ${problem.what}`,
        events: problem.events.map((at) => indexes[at]!),
      })),
    ),
  };
}

function isPlainRead({ type, f, value }: HistoryEvent): boolean {
  return type === "ok" && f === "read" && isList(value) && !isPair(value);
}
