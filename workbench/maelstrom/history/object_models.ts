/**
 * Models of sets, counters, ID generators, echo servers and Kafka-style logs.
 * docs/workbench/models.md states the property of each.
 *
 * @module
 */
import { isInteger, isNumber } from "../../../lib/json.ts";
import { markFinalReads } from "../../checkers/final_reads.ts";
import { InvalidHistoryError, operationsOf } from "../../checkers/history.ts";
import type { CheckMode, HistoryEvent, Json } from "../../checkers/history.ts";
import { isList, isRecord, same } from "../../checkers/json_values.ts";
import { kafka } from "../../checkers/kafka/kafka.ts";
import { checkCounter } from "../workloads/counters.ts";
import { checkEcho } from "../workloads/echo.ts";
import { logProblems } from "../workloads/kafka_verdict.ts";
import { checkLastRead, checkSet } from "../workloads/set_verdict.ts";
import { checkUniqueIds } from "../workloads/unique_ids.ts";
import { gapProblem } from "../workloads/verdicts.ts";
import { checkLinearizableCounter } from "./counter_verdict.ts";
import { checkEachKey, isPair } from "./independent_keys.ts";
import type { HistoryModel, ModelResult } from "./model.ts";
import { isStatus, requireSessions, requireValues, restoreArguments } from "./validate.ts";

/** Checks the events of one key. */
type ObjectChecker = (
  history: readonly HistoryEvent[],
  mode: CheckMode,
  hasTimeout: boolean,
) => ModelResult;

export const SET: HistoryModel = setModel(["add", "read"], (history, mode) => {
  if (mode === "compat") return checkLastRead(history);
  const last = history.findLastIndex(({ f, type }) => f === "read" && type === "ok");
  return checkSet(
    last === -1 ? history : history.with(last, { ...history[last]!, final: true }),
    mode,
  );
});

export const SET_FULL: HistoryModel = setModel(["add", "broadcast", "read"], checkSet);

export const G_SET: HistoryModel = setModel(["add", "broadcast", "read"], (history, mode) => {
  if (mode === "compat") return checkSet(history, mode);
  const marked = markFinalReads(history);
  const result = checkSet(marked, mode);
  if (result.valid !== true || hasFinalReads(marked)) return result;
  return { valid: "unknown", problems: [gapProblem(history, { kind: "no-final-read" })] };
});

/** A linearizable counter. Compat mode follows Maelstrom if reads are marked as final. */
export const COUNTER: HistoryModel = counterModel((history, mode, hasTimeout) =>
  mode === "compat" && hasFinalReads(history)
    ? checkCounter(history, mode)
    : checkLinearizableCounter(history, mode, hasTimeout),
);

export const PN_COUNTER: HistoryModel = counterModel(checkCounter);

export const G_COUNTER: HistoryModel = {
  ...PN_COUNTER,
  check(history, settings) {
    const result = PN_COUNTER.check(history, settings);
    if (settings.mode === "strict")
      requireValues(history, "invoke", "add", "0 or more", (delta) => Number(delta) >= 0);
    return result;
  },
};

export const UNIQUE_IDS: HistoryModel = {
  operations: ["generate"],
  options: [],
  check(history, { mode }) {
    requireValues(history, "invoke", "generate", "null", (value) => value === null);
    return checkUniqueIds(history, mode);
  },
};

export const ECHO: HistoryModel = {
  operations: ["echo"],
  options: [],
  check(recorded, { mode }) {
    // A client may record the payload that came back instead of the whole response.
    const history = [...recorded];
    for (const { type, argument, value, completedAt } of operationsOf(recorded))
      if (type === "ok" && (!isRecord(value) || same(argument, value)))
        history[completedAt] = { ...recorded[completedAt]!, value: { echo: value } };
    return checkEcho(history, mode);
  },
};

export const KAFKA: HistoryModel = {
  operations: [
    "send",
    "poll",
    "txn",
    "assign",
    "subscribe",
    "commit_offsets",
    "list_committed_offsets",
    "crash",
    "debug-topic-partitions",
  ],
  options: [],
  fields: ["seek-to-beginning?"],
  check(recorded, { mode }) {
    requireSessions(recorded, "the kafka model");
    const history = recorded.map(withStringKeys);
    for (const operation of operationsOf(history)) {
      const { f, type, argument, invokedAt, completedAt } = operation;
      if (completedAt === Infinity) continue;
      const isAssignment = f === "assign" || f === "subscribe";
      const hasResult = type === "ok" && !isAssignment && f !== "commit_offsets";
      let value = !hasResult && isStatus(operation) ? argument : operation.value;
      const seeks = [invokedAt, completedAt].some(
        (at) => Reflect.get(history[at]!, "seek-to-beginning?") === true,
      );
      if (seeks && isAssignment && type === "ok" && isList(value))
        value = Object.fromEntries(value.map((key) => [key, 0]));
      history[completedAt] = { ...history[completedAt]!, value };
    }
    const result = kafka(history, mode);
    return { valid: result.valid, problems: logProblems(result, history) };
  },
};

function setModel(operations: readonly string[], check: ObjectChecker): HistoryModel {
  return {
    operations,
    options: [],
    hasKeys: true,
    check(recorded, { mode, hasTimeout }) {
      if (mode === "strict") requireSessions(recorded, "the check of a set");
      const history = withNullReadsAs([], restoreArguments(recorded.map(withoutReadPlaceholder)));
      requireValues(history, "ok", "read", "a set or an array", isList);
      if (mode === "strict") rejectFinalUpdates(history);
      return checkEachKey(history, (events) => check(events, mode, hasTimeout));
    },
  };
}

function counterModel(check: ObjectChecker): HistoryModel {
  return {
    operations: ["add", "read"],
    options: [],
    hasKeys: true,
    check(recorded, { mode, hasTimeout }) {
      const history = withNullReadsAs(0, restoreArguments(recorded));
      requireValues(history, "ok", "read", "an integer", isInteger);
      let total = 0;
      const expected = "an integer that keeps the total below 2^53";
      requireValues(history, "invoke", "add", expected, (delta) => {
        total += isInteger(delta) ? Math.abs(Number(delta)) : Number.NaN;
        return Number.isSafeInteger(total);
      });
      if (mode === "strict") rejectFinalUpdates(history);
      return checkEachKey(history.map(withoutSmallBigInt), (events) =>
        check(events, mode, hasTimeout),
      );
    },
  };
}

/** Most stores return null for a key that does not exist yet, which means the initial state. */
function withNullReadsAs(initial: Json, history: readonly HistoryEvent[]): HistoryEvent[] {
  return history.map((event) =>
    event.type === "ok" && event.f === "read" && event.value === null
      ? { ...event, value: initial }
      : event,
  );
}

function hasFinalReads(history: readonly HistoryEvent[]): boolean {
  return history.some(({ final }) => final === true);
}

function rejectFinalUpdates(history: readonly HistoryEvent[]): void {
  const at = history.findIndex(({ f, final }) => final === true && f !== "read");
  if (at !== -1) throw new InvalidHistoryError(at, "only a read can be marked as final");
}

/** Removes the `[key, null]` of a read whose result has no key, as in elle-cli's sample history. */
function withoutReadPlaceholder(event: HistoryEvent): HistoryEvent {
  const { f, type, key, value } = event;
  const isPlaceholder = f === "read" && type !== "ok" && isPair(value) && value[1] === null;
  return isPlaceholder && key === undefined ? { ...event, value: null } : event;
}

function withoutSmallBigInt(event: HistoryEvent): HistoryEvent {
  const isSmall = typeof event.value === "bigint" && Number.isSafeInteger(Number(event.value));
  return isSmall ? { ...event, value: Number(event.value) } : event;
}

/** Converts Jepsen's integer log keys to strings, to match the object keys in poll results. */
function withStringKeys(event: HistoryEvent): HistoryEvent {
  if (!isList(event.value)) return event;
  const value = event.value.map((item): Json => {
    if (isNumber(item)) return String(item);
    return isList(item) && item[0] === "send" && isNumber(item[1])
      ? item.with(1, String(item[1]))
      : item;
  });
  return { ...event, value };
}
