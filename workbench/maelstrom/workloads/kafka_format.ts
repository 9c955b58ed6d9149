/**
 * Formats kafka anomalies for reports.
 *
 * @module
 */
import { isNumber, type JsonNumber } from "../../../lib/json.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import type { LogFinding } from "../../checkers/kafka/findings.ts";
import { formatProcessAt } from "./format.ts";
import { quote } from "../../../lib/format.ts";

/** Maximum number of messages to list when describing an anomaly. */
const MESSAGES_MAX = 10;

/** Formats one occurrence of an anomaly as a single line. */
export function formatFinding(
  anomaly: string,
  finding: LogFinding,
  history: readonly HistoryEvent[],
): string {
  const { key, operations, values = [], offsets = [], skipped = [] } = finding;
  const prefix = key === undefined ? "" : `key ${quote(key)}: `;
  const actor = (at: number): string => {
    const position = operations.at(at);
    return position === undefined ? "an unknown process" : formatProcessAt(history, position);
  };
  const message = `message ${quote(values[0])}`;
  const first = offsets[0] ?? "none";
  const second = offsets[1] ?? "none";
  const formatters: Readonly<Record<string, () => string>> = {
    "lost-write": () =>
      `${message} at offset ${first} was sent (${actor(0)}) but never polled, although polls reached offset ${second} (${actor(1)})`,
    unseen: () =>
      `acknowledged but never polled: ${formatValues(values)}; the first was sent by ${actor(0)}`,
    "inconsistent-offsets": () =>
      `offset ${first} has conflicting messages: ${formatValues(values)}`,
    duplicate: () => `${message} appears at multiple offsets: ${formatValues(offsets)}`,
    G1a: () => `${message} was polled (${actor(1)}), but its send failed (${actor(0)})`,
    phantom: () => `${message} was polled (${actor(0)}) but never sent`,
    "precommitted-read": () => `${message} was polled by the operation that sent it (${actor(0)})`,
    "committed-backwards": () =>
      `offset ${first} was ${history[operations[0]!]!.f === "commit_offsets" ? "committed and acknowledged" : "listed as committed"} (${actor(0)}), then the listing showed ${formatOffset(second)} (${actor(1)})`,
    "committed-unsent": () =>
      `offset ${first} was listed as committed (${actor(0)}), but no commit of it had been sent, or every such commit failed`,
    "unassigned-poll": () => `${message} was polled (${actor(0)}), but the key was not assigned`,
    "misplaced-poll": () =>
      `a poll from offset ${first} began with ${message} at offset ${second}${skipped.length > 0 ? ` and skipped ${formatValues(skipped)}` : ""} (${actor(1)})`,
    "stalled-poll": () =>
      `the last final poll, from offset ${first}, was empty (${actor(1)}), although ${message} had been acknowledged (${actor(0)})`,
  };
  const formatter = formatters[anomaly];
  if (formatter !== undefined) return prefix + formatter();
  const step = `${quote(values[0])} at offset ${first} to ${quote(values[1])} at ${second}`;
  if (anomaly.endsWith("skip"))
    return `${prefix}${scopeOf(anomaly)} went from message ${step} and skipped ${formatValues(skipped)} (${actor(-1)})`;
  if (anomaly.includes("nonmonotonic"))
    return `${prefix}${scopeOf(anomaly)} went from message ${step}, so the offset did not increase (${actor(-1)})`;
  if (anomaly === "empty-transaction-graph") return "no dependencies were found between operations";
  const cycle = operations.map((at) => formatProcessAt(history, at)).slice(0, MESSAGES_MAX);
  return `${prefix}cyclic information flow: ${cycle.join(", then ")}`;
}

function scopeOf(anomaly: string): string {
  const operation = anomaly.includes("send") ? "send" : "poll";
  return anomaly.startsWith("int-")
    ? `one ${operation}`
    : `consecutive ${operation}s by one process`;
}

/** Formats a committed offset. The checker uses -1 to indicate that the node returned no offset. */
function formatOffset(offset: JsonNumber | string): string {
  return isNumber(offset) && offset < 0 ? "nothing" : String(offset);
}

function formatValues(values: readonly Json[]): string {
  const quoted = values.slice(0, MESSAGES_MAX).map((value) => quote(value));
  const more = values.length - quoted.length;
  return more > 0 ? `${quoted.join(", ")} and ${more} more` : quoted.join(", ");
}
