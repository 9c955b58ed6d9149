/**
 * What clients have been told of the offsets of a log, as far as the drawing of operations needs it.
 *
 * @module
 */
import { greater, isNumber, type JsonNumber } from "../../../robots/engine/json.ts";
import type { HistoryEvent, Json } from "../checkers/history.ts";
import { isList, isRecord } from "../checkers/json_values.ts";

/** Key -> the greatest offset. */
export type ClientOffsets = ReadonlyMap<string, JsonNumber>;

/** The greatest offsets that an operation that succeeded was told by sends and by polls. */
export function toldOffsets({ type, f, value }: HistoryEvent): {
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

/** Raises `offsets` to those of `others`, where they are greater. */
export function raiseAll(offsets: Map<string, JsonNumber>, others: ClientOffsets): void {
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
