/**
 * The `txn-list-append` workload: transactions made of list reads and appends.
 *
 * @module
 */
import { identifyIsolation } from "../../checkers/transactions/isolation.ts";
import { checkListAppend } from "../../checkers/transactions/list_append.ts";
import type { TestPlan } from "../plan.ts";
import type { Workload } from "../workload.ts";
import { checkTransactions, TransactionClient, TransactionSource } from "./transactions.ts";
import type { ReadSchema } from "./transactions.ts";

/** Schema of a read result, which is a list, or null if the key does not exist. */
const READ_SCHEMA: ReadSchema = {
  required: "an array or null",
  accepts: (value) => value === null || Array.isArray(value),
};

/** Creates the `txn-list-append` workload. */
export function txnListAppend(plan: TestPlan): Workload {
  return {
    name: "txn-list-append",
    newClient: () => new TransactionClient("append", READ_SCHEMA, plan.checkMode),
    source: () => new TransactionSource("append", plan),
    idempotent: [],
    check: (history) => checkTransactions(checkListAppend, history, READ_SCHEMA, plan),
    isolation: (history) => identifyIsolation(checkListAppend, history),
  };
}
