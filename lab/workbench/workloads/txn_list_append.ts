/**
 * The `txn-list-append` workload: transactions made of list reads and appends.
 *
 * @module
 */
import { checkListAppend } from "../../checkers/transactions/list_append.ts";
import type { TestPlan } from "../plan.ts";
import type { Workload } from "../workload.ts";
import {
  toWorkloadResult,
  TransactionClient,
  TransactionSource,
  withStepMismatch,
} from "./transactions.ts";
import type { ReadSchema } from "./transactions.ts";
import { runChecker } from "./verdicts.ts";

/** Schema of a read result, which is a list, or null if the key does not exist. */
const READ_SCHEMA: ReadSchema = {
  required: "an array or null",
  accepts: (value) => value === null || Array.isArray(value),
};

/** Creates the `txn-list-append` workload. */
export function txnListAppend(plan: TestPlan): Workload {
  const { consistencyModels: models, checkMode: mode } = plan;
  return {
    name: "txn-list-append",
    newClient: () => new TransactionClient("append", READ_SCHEMA, mode),
    source: () => new TransactionSource("append", plan),
    idempotent: [],
    check: (history) =>
      runChecker(() => {
        const result = toWorkloadResult(checkListAppend(history, { models, mode }));
        return withStepMismatch(result, history, READ_SCHEMA);
      }),
  };
}
