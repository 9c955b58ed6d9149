/**
 * The `txn-rw-register` workload: transactions that read and write registers.
 *
 * @module
 */
import { checkRwRegister } from "../../checkers/transactions/rw_register.ts";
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

const READ_SCHEMA: ReadSchema = { required: "a value", accepts: (value) => value !== undefined };

/** Creates the `txn-rw-register` workload. */
export function txnRwRegister(plan: TestPlan): Workload {
  const { consistencyModels: models, checkMode: mode } = plan;
  return {
    name: "txn-rw-register",
    newClient: () => new TransactionClient("w", READ_SCHEMA, mode),
    source: () => new TransactionSource("w", plan),
    idempotent: [],
    check: (history) =>
      runChecker(() => {
        const result = toWorkloadResult(checkRwRegister(history, { models, mode }));
        return withStepMismatch(result, history, READ_SCHEMA);
      }),
  };
}
