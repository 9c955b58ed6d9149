/**
 * Models whose operations are arrays of micro-operations: Elle's transactions.
 *
 * @module
 */
import { INCONCLUSIVE } from "../../checkers/transactions/anomalies.ts";
import { identifyIsolation } from "../../checkers/transactions/isolation.ts";
import { LEVELS } from "../../checkers/transactions/levels.ts";
import { checkListAppend } from "../../checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../checkers/transactions/rw_register.ts";
import { toWorkloadResult } from "../workloads/transactions.ts";
import type { HistoryModel } from "./model.ts";
import { requireSessions } from "./validate.ts";

export const LIST_APPEND: HistoryModel = transactionModel(checkListAppend);

export const RW_REGISTER: HistoryModel = transactionModel(checkRwRegister);

function transactionModel(check: typeof checkListAppend): HistoryModel {
  return {
    options: ["consistencyModels"],
    check(history, { mode, consistencyModels: models, hasTimeout }) {
      const withSessions = models.find((model) =>
        /session/.test(LEVELS.get(model)?.order ?? model),
      );
      if (withSessions !== undefined) requireSessions(history, withSessions);
      const stepsMax = hasTimeout ? Infinity : undefined;
      const result = check(history, { mode, models, stepsMax });
      const { valid, problems } = toWorkloadResult(result);
      const known = mode === "strict" ? { models, result } : undefined;
      const isolation = () => identifyIsolation(check, history, known);
      // Maelstrom turns Elle's `unknown` into a failure, although no anomaly was found.
      const isInconclusive =
        valid === false && problems.every(({ anomaly }) => INCONCLUSIVE.has(anomaly));
      return { valid: isInconclusive ? "unknown" : valid, problems, isolation };
    },
  };
}
