/**
 * Models of single objects: register, mutex, set and counter. Each also accepts independent keys.
 *
 * @module
 */
import { isInteger } from "../../../lib/json.ts";
import { findOutOfBoundsReads } from "../../checkers/counter_bounds.ts";
import { InvalidHistoryError, operationsOf } from "../../checkers/history.ts";
import type { CheckMode, HistoryEvent, Json } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import {
  checkLinearizability,
  checkUserModel,
} from "../../checkers/linearizability/linearizability.ts";
import type { SequentialModel } from "../../checkers/linearizability/model.ts";
import type { Model } from "../../checkers/linearizability/user_model.ts";
import { casRegister } from "../../checkers/register_model.ts";
import { clipJson } from "../format.ts";
import { checkCounter } from "../workloads/counters.ts";
import { missingKeysAsNullReads } from "../workloads/lin_kv.ts";
import { linearizabilityProblems } from "../workloads/linearizability_verdict.ts";
import { checkSet } from "../workloads/set_verdict.ts";
import { limitProblems } from "../workloads/verdicts.ts";
import {
  checkEachKey,
  hasIndependentKeys,
  isPair,
  requireMatchingKeys,
  withoutKeys,
} from "./independent_keys.ts";
import type { HistoryModel, ModelResult } from "./model.ts";

const CONDITIONAL_OPERATIONS: ReadonlySet<string> = new Set(["cas", "acquire", "release"]);

export const CAS_REGISTER: HistoryModel = {
  operations: ["read", "write", "cas"],
  options: ["strict", "initialValue"],
  check(recorded, { mode, initialValue }) {
    const history = restoreArguments(recorded);
    requireValues(history, "invoke", "cas", "a [from, to] pair", isPair);
    if (
      !hasIndependentKeys(history) &&
      hasIndependentKeys(history.filter(({ type }) => type === "invoke"))
    )
      requireValues(history, "ok", "read", "a [key, value] tuple", isPair);
    const checksMissingKeys = mode === "strict" && hasIndependentKeys(history);
    const model = { ...casRegister(mode), init: initialValue };
    return checkLinearizable(checksMissingKeys ? missingKeysAsNullReads(history) : history, model);
  },
};

export const MUTEX: HistoryModel = {
  operations: ["acquire", "release"],
  options: [],
  check: (recorded) =>
    checkLinearizable(restoreArguments(recorded), {
      init: "unlocked",
      transition: ({ f }) =>
        f === "acquire"
          ? { needs: "unlocked", leaves: "locked" }
          : { needs: "locked", leaves: "unlocked" },
    }),
};

export const SET_FULL: HistoryModel = {
  operations: ["add", "broadcast", "read"],
  options: ["strict"],
  check(recorded, { mode }) {
    const history = restoreArguments(recorded);
    requireValues(history, "ok", "read", "a set or an array", isList);
    return checkEachKey(history, (events) => checkSet(events, mode));
  },
};

/** Maelstrom's eventually consistent counter if reads are marked as final, otherwise Jepsen's. */
export const COUNTER: HistoryModel = {
  operations: ["add", "read"],
  options: ["strict"],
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

/** Wraps a user-defined model, which is checked for linearizability. */
export function userDefined(model: Model): HistoryModel {
  return {
    options: [],
    check(history) {
      const { valid, results } = checkUserModel(history, model);
      return { valid, problems: linearizabilityProblems(results) };
    },
  };
}

function checkLinearizable(history: readonly HistoryEvent[], model: SequentialModel): ModelResult {
  const { valid, results } = checkLinearizability(history, {
    model,
    keyed: hasIndependentKeys(history),
  });
  return { valid, problems: linearizabilityProblems(results) };
}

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

/**
 * Copies each argument to its completion, where clients often record a status such as `"OK"` or
 * `:timed-out` instead. A successful operation without an argument keeps its result, as does a read.
 *
 * @throws InvalidHistoryError if a completion has another key or reports a refusal as a success.
 */
function restoreArguments(history: readonly HistoryEvent[]): HistoryEvent[] {
  const events = [...history];
  for (const { f, type, argument, value, completedAt } of operationsOf(history)) {
    if (type === "ok" && value === false && CONDITIONAL_OPERATIONS.has(f))
      throw new InvalidHistoryError(completedAt, `${f} returned false, so its type must be fail`);
    const hasResult = type === "ok" && (f === "read" || argument === null);
    if (!hasResult && completedAt !== Infinity)
      events[completedAt] = { ...events[completedAt]!, value: argument };
  }
  requireMatchingKeys(events);
  return events;
}

function requireValues(
  history: readonly HistoryEvent[],
  type: "invoke" | "ok",
  f: string,
  expected: string,
  accepts: (value: Json) => boolean,
): void {
  for (const [at, event] of withoutKeys(history).entries()) {
    if (event.type !== type || event.f !== f || accepts(event.value)) continue;
    throw new InvalidHistoryError(
      at,
      `the value of ${f} must be ${expected}, got ${clipJson(event.value)}`,
    );
  }
}
