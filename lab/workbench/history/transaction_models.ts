/**
 * Models whose operations are arrays of micro-operations: Elle's transactions and Kafka-style logs.
 *
 * @module
 */
import { isNumber } from "../../../lib/json.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { INCONCLUSIVE } from "../../checkers/transactions/anomalies.ts";
import { checkListAppend } from "../../checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../checkers/transactions/rw_register.ts";
import { checkLog } from "../workloads/kafka_verdict.ts";
import { toWorkloadResult } from "../workloads/transactions.ts";
import type { HistoryModel } from "./model.ts";

export const LIST_APPEND: HistoryModel = transactionModel(checkListAppend);

export const RW_REGISTER: HistoryModel = transactionModel(checkRwRegister);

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
  check: (history, { mode }) => checkLog(history.map(withStringKeys), mode),
};

function transactionModel(check: typeof checkListAppend): HistoryModel {
  return {
    options: ["consistencyModels"],
    check(history, { mode, consistencyModels: models }) {
      const { valid, problems } = toWorkloadResult(check(history, { mode, models }));
      // Maelstrom turns Elle's `unknown` into a failure, although no anomaly was found.
      const isInconclusive =
        valid === false && problems.every(({ anomaly }) => INCONCLUSIVE.has(anomaly));
      return { valid: isInconclusive ? "unknown" : valid, problems };
    },
  };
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
