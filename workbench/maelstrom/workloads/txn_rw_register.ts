/**
 * The `txn-rw-register` workload: transactions that read and write registers.
 *
 * @module
 */
import { identifyIsolation } from "../../checkers/transactions/isolation.ts";
import { checkRwRegister } from "../../checkers/transactions/rw_register.ts";
import type { TestPlan } from "../plan.ts";
import type { Workload } from "../workload.ts";
import { checkTransactions, TransactionClient, TransactionSource } from "./transactions.ts";
import type { ReadSchema } from "./transactions.ts";

const READ_SCHEMA: ReadSchema = { required: "a value", accepts: (value) => value !== undefined };

/** Creates the `txn-rw-register` workload. */
export function txnRwRegister(plan: TestPlan): Workload {
  return {
    name: "txn-rw-register",
    newClient: () => new TransactionClient("w", READ_SCHEMA, plan.checkMode),
    source: () => new TransactionSource("w", plan),
    idempotent: [],
    check: (history) => checkTransactions(checkRwRegister, history, READ_SCHEMA, plan),
    isolation: (history) => identifyIsolation(checkRwRegister, history),
  };
}
