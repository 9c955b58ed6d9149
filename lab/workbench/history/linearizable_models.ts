/**
 * The models that are checked for linearizability.
 *
 * @module
 */
import type { HistoryEvent } from "../../checkers/history.ts";
import {
  checkLinearizability,
  checkUserModel,
} from "../../checkers/linearizability/linearizability.ts";
import type { SequentialModel } from "../../checkers/linearizability/model.ts";
import type { Model } from "../../checkers/linearizability/user_model.ts";
import { casRegister } from "../../checkers/register_model.ts";
import { missingKeysAsNullReads } from "../workloads/lin_kv.ts";
import { linearizabilityProblems } from "../workloads/linearizability_verdict.ts";
import { isPair } from "./independent_keys.ts";
import type { HistoryModel, ModelResult } from "./model.ts";
import { requireValues, restoreArguments } from "./validate.ts";

export const CAS_REGISTER: HistoryModel = {
  operations: ["read", "write", "cas"],
  options: ["initialValue"],
  hasKeys: true,
  check(recorded, { mode, initialValue }) {
    const history = restoreArguments(recorded);
    requireValues(history, "invoke", "cas", "a [from, to] pair", isPair);
    const checksMissingKeys = mode === "strict" && history[0]?.key !== undefined;
    const model = { ...casRegister(mode), init: initialValue };
    return checkLinearizable(history, model, checksMissingKeys);
  },
};

export const MUTEX: HistoryModel = {
  operations: ["acquire", "release"],
  options: [],
  hasKeys: true,
  check: (recorded) =>
    checkLinearizable(restoreArguments(recorded), {
      init: "unlocked",
      transition: ({ f }) =>
        f === "acquire"
          ? { needs: "unlocked", leaves: "locked" }
          : { needs: "locked", leaves: "unlocked" },
    }),
};

/** Wraps a user-defined model. */
export function userDefined(model: Model): HistoryModel {
  return {
    options: [],
    hasKeys: true,
    check(history) {
      const { valid, results } = checkUserModel(history, model);
      return { valid, problems: linearizabilityProblems(results) };
    },
  };
}

function checkLinearizable(history: readonly HistoryEvent[], model: SequentialModel, checksMissingKeys = false): ModelResult {
  const keyed = history[0]?.key !== undefined;
  const events = keyed ? history.map((event) => ({ ...event, value: [event.key!, event.value] })) : history;
  const { valid, results } = checkLinearizability(checksMissingKeys ? missingKeysAsNullReads(events) : events, { model, keyed });
  return { valid, problems: linearizabilityProblems(results) };
}
