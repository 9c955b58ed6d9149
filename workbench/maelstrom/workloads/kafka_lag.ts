/**
 * Measures consumer lag: the age of a client's oldest unread message after each poll. Lag is
 * reported but does not affect the verdict.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import type { JsonNumber } from "../../../lib/json.ts";
import type { HistoryEvent, Json, ProcessId } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { mergeOffsets, observedOffsets } from "./kafka_offsets.ts";

export interface Lag {
  readonly process: ProcessId;
  readonly key: string;
  /** Invocation time of the poll. */
  readonly timeNs: number;
  readonly lagNs: number;
}

/** The time at which a log was first known to reach an offset. */
interface Watermark {
  readonly offset: JsonNumber;
  readonly atNs: number;
}

/** Returns the largest consumer lag in the history. Ties go to the earliest poll. */
export function worstLag(history: readonly HistoryEvent[]): Lag | undefined {
  const watermarks = watermarksOf(history);
  const assignments = new Map<ProcessId, Map<string, JsonNumber>>();
  const invocationTimes = new Map<ProcessId, number>();
  let worst: Lag | undefined;
  for (const event of history) {
    const { process: client, type, f, value, timeNs = 0 } = event;
    if (type === "invoke") invocationTimes.set(client, timeNs);
    if (type !== "ok") continue;
    const offsets = assignments.get(client) ?? new Map<string, JsonNumber>();
    if (f === "assign") assignments.set(client, reassign(value, offsets));
    if (f !== "poll") continue;
    assignments.set(client, offsets);
    mergeOffsets(offsets, observedOffsets(event).polled);
    const invokedNs = invocationTimes.get(client) ?? timeNs;
    for (const [key, offset] of offsets) {
      const lagNs = Math.max(0, invokedNs - passedNs(watermarks.get(key) ?? [], offset));
      if (worst === undefined || lagNs > worst.lagNs)
        worst = { process: client, key, timeNs: invokedNs, lagNs };
    }
  }
  return worst;
}

function reassign(value: Json, before: ReadonlyMap<string, JsonNumber>): Map<string, JsonNumber> {
  const keys = isList(value)
    ? value.filter((key) => typeof key === "string")
    : Object.keys(value ?? {});
  return new Map(keys.map((key) => [key, before.get(key) ?? -1]));
}

function watermarksOf(history: readonly HistoryEvent[]): ReadonlyMap<string, readonly Watermark[]> {
  const watermarks = new Map<string, Watermark[]>();
  for (const event of history) {
    const { sent, polled } = observedOffsets(event);
    for (const [key, offset] of [...sent, ...polled]) {
      const entries = watermarks.getOrInsert(key, []);
      if (offset > (entries.at(-1)?.offset ?? -1))
        entries.push({ offset, atNs: event.timeNs ?? 0 });
    }
  }
  return watermarks;
}

/** Returns when the log was first seen to extend past `offset`. */
function passedNs(watermarks: readonly Watermark[], offset: JsonNumber): number {
  const index = binarySearch(watermarks.length, (i) => watermarks[i]!.offset > offset);
  return watermarks[index]?.atNs ?? Infinity;
}
