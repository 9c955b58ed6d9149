/**
 * Checker for Kafka-style logs, modeled on Jepsen's. Reconstructs each log from the offsets and
 * messages that clients observed, then looks for anomalies.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { HistoryEvent, CheckMode, Verdict } from "../history.ts";
import { checkCommits } from "./commits.ts";
import { checkCycles } from "./cycles.ts";
import { checkDelivery, writersOf } from "./delivery.ts";
import { LogFindings } from "./findings.ts";
import type { LogAnomaly } from "./findings.ts";
import { checkLogs, logsOf, polledMessages } from "./log.ts";
import type { Log, MessageSets } from "./log.ts";
import { logOperationsOf } from "./operations.ts";
import { checkOrder } from "./order.ts";
import { checkPositions } from "./positions.ts";
import { validateLogHistory } from "./validate.ts";

export interface KafkaResult {
  readonly valid: Verdict;
  /** Sorted names of all anomalies found. */
  readonly errorTypes: readonly string[];
  /** Names of the anomalies that make the history invalid. */
  readonly badErrorTypes: readonly string[];
  readonly anomalies: Readonly<Record<string, LogAnomaly>>;
  /** In strict mode, the reason why the polls prove too little. */
  readonly gap: string | undefined;
  /** Notes on why the verdict differs from Jepsen's. */
  readonly remarks: readonly string[];
}

/**
 * Anomalies that do not make a history invalid. One operation's messages need not be adjacent in
 * the log, because other clients may send at the same time.
 */
const ALLOWED_ANOMALIES: ReadonlySet<string> = new Set(["int-send-skip"]);

/**
 * Checks a history of `assign`, `send` and `poll` operations and, in strict mode, `commit_offsets`
 * and `list_committed_offsets`. See {@linkcode logOperationsOf} for their format.
 *
 * On histories that make Jepsen's checker throw, this still runs all checks and adds a remark.
 *
 * @throws RangeError if the history is malformed.
 *
 * @example
 * ```ts
 * import { kafka } from "./kafka.ts";
 * const { valid, anomalies } = kafka(
 *   [
 *     { process: 0, type: "invoke", f: "send", value: [["send", "k", "a"]] },
 *     { process: 0, type: "ok", f: "send", value: [["send", "k", [0, "a"]]] },
 *     { process: 0, type: "invoke", f: "send", value: [["send", "k", "b"]] },
 *     { process: 0, type: "ok", f: "send", value: [["send", "k", [1, "b"]]] },
 *     { process: 1, type: "invoke", f: "poll", value: [["poll"]] },
 *     { process: 1, type: "ok", f: "poll", value: [["poll", { k: [[1, "b"]] }]] },
 *   ],
 *   "compat",
 * );
 * console.log(valid, anomalies["lost-write"]?.shown[0]?.values); // false [ 'a' ]
 * ```
 */
export function kafka(history: readonly HistoryEvent[], mode: CheckMode): KafkaResult {
  const strict = mode === "strict";
  const operations = logOperationsOf(history);
  if (strict) validateLogHistory(history);
  const read = polledMessages(operations);
  const logs = logsOf(operations, read, mode);
  const findings = new LogFindings();
  checkLogs(logs, operations, findings);
  checkOrder(logs, operations, mode, findings);
  checkDelivery(logs, operations, read, mode, findings);
  checkCycles(operations, writersOf(operations), mode, findings);
  if (strict) checkCommits(operations, findings);
  if (strict) checkPositions(logs, operations, findings);
  const { unpolled, ...anomalies } = findings.all;
  // An empty dependency graph only means that the history is too short, so strict mode does not
  // treat it as an anomaly.
  if (strict) delete anomalies["empty-transaction-graph"];
  const errorTypes = Object.keys(anomalies);
  const badErrorTypes = errorTypes.filter((name) => !ALLOWED_ANOMALIES.has(name));
  const remarks = remarksOn(logs, read, anomalies);
  const gap = strict ? gapOf(read, unpolled) : undefined;
  return {
    valid: badErrorTypes.length > 0 ? false : gap === undefined ? true : "unknown",
    gap,
    errorTypes,
    badErrorTypes,
    anomalies,
    remarks,
  };
}

function gapOf(read: MessageSets, unpolled: LogAnomaly | undefined): string | undefined {
  if (![...read.values()].some(({ size }) => size > 0)) return "no poll returned any messages";
  if (unpolled === undefined) return undefined;
  const { key, values } = unpolled.shown[0]!;
  return `key ${stringifyJson(key)}: message ${stringifyJson(values![0])} was sent, but no successful poll began after that, so it may have been lost`;
}

function remarksOn(
  logs: ReadonlyMap<string, Log>,
  read: MessageSets,
  { phantom }: Readonly<Record<string, LogAnomaly>>,
): string[] {
  const remarks: string[] = [];
  const empty = [...read].filter(
    ([key, seen]) => ![...seen].some((identity) => logs.get(key)?.first.has(identity) === true),
  );
  if (empty.length > 0) {
    const keys = empty.map(([key]) => stringifyJson(key)).join(", ");
    remarks.push(
      `Jepsen's checker would throw because all polls of ${keys} were empty; this is not an anomaly`,
    );
  }
  if (phantom !== undefined)
    remarks.push(
      "Jepsen's checker would throw because a poll returned a message that was never sent; this is an anomaly",
    );
  return remarks;
}
