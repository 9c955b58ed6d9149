/**
 * Formats processes and event times for problem descriptions.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import type { HistoryEvent, ProcessId } from "../../checkers/history.ts";
import { formatTimestamp } from "../../clock/clock.ts";

/** Maximum number of processes listed. The rest are only counted. */
const NAMES_MAX = 5;

/** Formats an event's time, such as `1.250 s`, or its index if it has no timestamp. */
function formatEventTime(history: readonly HistoryEvent[], at: number): string {
  const timeNs = history[at]?.timeNs;
  return timeNs === undefined ? `event ${at}` : formatTimestamp(timeNs);
}

/** Formats an event's process and time, such as `process 3 at 1.250 s`. */
export function formatProcessAt(history: readonly HistoryEvent[], at: number): string {
  return `process ${history[at]!.process} at ${formatEventTime(history, at)}`;
}

/** Formats a possibly truncated list of processes, such as `processes 0, 2, 4`. */
export function formatProcesses(ids: readonly ProcessId[]): string {
  return `${ids.length === 1 ? "process" : "processes"} ${formatList(ids, NAMES_MAX)}`;
}
