/**
 * Models of sets and counters. Each also accepts independent keys.
 *
 * @module
 */
import { isInteger } from "../../../lib/json.ts";
import { findOutOfBoundsReads } from "../../checkers/counter_bounds.ts";
import type { CheckMode, HistoryEvent } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { clipJson } from "../format.ts";
import { checkCounter } from "../workloads/counters.ts";
import { checkSet } from "../workloads/set_verdict.ts";
import { limitProblems } from "../workloads/verdicts.ts";
import { checkEachKey } from "./independent_keys.ts";
import type { HistoryModel, ModelResult } from "./model.ts";
import { requireValues, restoreArguments } from "./validate.ts";

export const SET_FULL: HistoryModel = {
  operations: ["add", "broadcast", "read"],
  options: [],
  hasKeys: true,
  check(recorded, { mode }) {
    const history = restoreArguments(recorded);
    requireValues(history, "ok", "read", "a set or an array", isList);
    return checkEachKey(history, (events) => checkSet(events, mode));
  },
};

/** Maelstrom's eventually consistent counter if reads are marked as final, otherwise Jepsen's. */
export const COUNTER: HistoryModel = {
  operations: ["add", "read"],
  options: [],
  hasKeys: true,
  check(recorded, { mode }) {
    const history = restoreArguments(recorded);
    requireValues(history, "ok", "read", "an integer", isInteger);
    let total = 0;
    requireValues(
      history,
      "invoke",
      "add",
      "an integer that keeps the total below 2^53",
      (delta) => {
        total += isInteger(delta) ? Math.abs(Number(delta)) : Number.NaN;
        return Number.isSafeInteger(total);
      },
    );
    const check = history.some(({ final }) => final === true) ? checkCounter : checkCounterBounds;
    return checkEachKey(history, (events) => check(events, mode));
  },
};

function checkCounterBounds(history: readonly HistoryEvent[], mode: CheckMode): ModelResult {
  if (mode === "strict" && !history.some(({ f, type }) => f === "read" && type === "ok")) {
    const what = "the counter was never read";
    return { valid: "unknown", problems: [{ anomaly: "nothing-read", what, events: [] }] };
  }
  const anomaly = "out-of-bounds-read";
  const problems = findOutOfBoundsReads(history).map(({ read, low, high }) => ({
    anomaly,
    what: `process ${read.process} read ${clipJson(read.value)}, expected ${low === high ? low : `${low} to ${high}`}`,
    events: [read.invokedAt, read.completedAt],
  }));
  return {
    valid: problems.length === 0,
    problems: limitProblems(anomaly, problems.length, problems),
  };
}
