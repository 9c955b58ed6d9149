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
  const { key, sightings = [] } = finding;
  const prefix = key === undefined ? "" : `key ${quote(key)}: `;
  const facts = sightings.map(
    ({ value, offset, at }) =>
      `${formatProcessAt(history, at)} saw ${quote(value)} at offset ${offset}`,
  );
  return prefix + [formatClaim(anomaly, finding, history), ...facts].join("; ");
}

function formatClaim(
  anomaly: string,
  finding: LogFinding,
  history: readonly HistoryEvent[],
): string {
  const { operations, values = [], offsets = [], skipped = [], sightings = [], flow } = finding;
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
  if (formatter !== undefined) return formatter();
  const step = sightings.some(({ offset }) => offsets.includes(offset))
    ? `${quote(values[0])} to ${quote(values[1])} (which the log has at offsets ${first} and ${second})`
    : `${quote(values[0])} at offset ${first} to ${quote(values[1])} at ${second}`;
  if (anomaly.endsWith("skip"))
    return `${scopeOf(anomaly)} went from message ${step} and skipped ${formatValues(skipped)} (${actor(-1)})`;
  if (anomaly.includes("nonmonotonic"))
    return `${scopeOf(anomaly)} went from message ${step}, so the offset did not increase (${actor(-1)})`;
  if (anomaly === "empty-transaction-graph") return "no dependencies were found between operations";
  if (flow === undefined)
    return `cyclic information flow: ${message} was polled (${actor(0)}) before its send began (${actor(1)})`;
  const edges = flow.map(
    ({ key, value }, at) =>
      `${actor(at)} sent ${quote(value)} to key ${quote(key)}, which ${actor((at + 1) % operations.length)} polled`,
  );
  if (flow.length < operations.length)
    edges.push(`${actor(-1)} completed before ${actor(0)} began`);
  return `cyclic information flow: ${edges.join("; ")}`;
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
