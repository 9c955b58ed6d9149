/**
 * Values and moments in words, for complaints.
 *
 * @module
 */
import { listed } from "../../../robots/engine/format.ts";
import type { HistoryEvent } from "../checkers/history.ts";
import { secondsOf } from "../clock/clock.ts";

/** Names in a list; the others are counted. */
const NAMES_MAX = 5;

/** When an event of a history happened: `1.250 s`, or its position if it has no time. */
export function moment(history: readonly HistoryEvent[], at: number): string {
  const timeNs = history[at]?.timeNs;
  return timeNs === undefined ? `event ${at}` : secondsOf(timeNs);
}

/** `process 3 at 1.250 s`. */
export function whoAndWhen(history: readonly HistoryEvent[], at: number): string {
  return `process ${history[at]!.process} at ${moment(history, at)}`;
}

/** `processes 0, 2, 4`, and how many more. */
export function processes(named: readonly number[]): string {
  return `${named.length === 1 ? "process" : "processes"} ${listed(named, NAMES_MAX)}`;
}
