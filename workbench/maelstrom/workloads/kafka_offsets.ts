/**
 * Tracks the log offsets that clients have observed, for use in generating operations.
 *
 * @module
 */
import { greater, isNumber, type JsonNumber } from "../../../lib/json.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { isList, isRecord } from "../../checkers/json_values.ts";

/** Highest offset per key. */
export type ClientOffsets = ReadonlyMap<string, JsonNumber>;

/** Returns a successful operation's highest written and highest read offsets, by key. */
export function observedOffsets({ type, f, value }: HistoryEvent): {
  sent: ClientOffsets;
  polled: ClientOffsets;
} {
  const sent = new Map<string, JsonNumber>();
  const polled = new Map<string, JsonNumber>();
  if (type === "ok" && (f === "send" || f === "poll") && isList(value))
    for (const step of value) {
      const [kind, subject, message] = isList(step) ? step : [];
      if (kind === "send" && typeof subject === "string") raiseTo(sent, subject, [message]);
      if (kind === "poll" && isRecord(subject))
        for (const [key, messages] of Object.entries(subject))
          raiseTo(polled, key, isList(messages) ? messages : []);
    }
  return { sent, polled };
}

/** Merges `others` into `offsets`, keeping the maximum for each key. */
export function mergeOffsets(offsets: Map<string, JsonNumber>, others: ClientOffsets): void {
  for (const [key, offset] of others) raise(offsets, key, offset);
}

export function raise(offsets: Map<string, JsonNumber>, key: string, offset: JsonNumber): void {
  offsets.set(key, greater(offsets.get(key) ?? -Infinity, offset));
}

function raiseTo(
  offsets: Map<string, JsonNumber>,
  key: string,
  messages: readonly (Json | undefined)[],
): void {
  for (const message of messages) {
    const [offset] = isList(message) ? message : [];
    if (isNumber(offset)) raise(offsets, key, offset);
  }
}
