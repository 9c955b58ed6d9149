/**
 * Sorts events into a total order that respects causality and is the same on every node.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import { type ChatEvent, signedText } from "./event.ts";
import type { Projection } from "./projection.ts";

export const causalTimeline: Projection<ChatEvent[]> = {
  create: () => [],
  add: (events, event) => insert(events, event, compareEvents),
  copy: (events) => events.slice(),
};

export function compareEvents(a: ChatEvent, b: ChatEvent): number {
  if (a.orderMs !== b.orderMs) return a.orderMs - b.orderMs;
  return a.author === b.author ? compareSeq(a, b) : a.author < b.author ? -1 : 1;
}

/** Orders one author's events. If the author reused a sequence number, the content decides. */
export function compareSeq(a: ChatEvent, b: ChatEvent): number {
  if (a === b || a.seq !== b.seq) return a.seq - b.seq;
  const first = signedText(a);
  const second = signedText(b);
  return first === second ? 0 : first < second ? -1 : 1;
}

/** Inserts an event into a sorted array. Appending is the common case. */
export function insert(
  events: ChatEvent[],
  event: ChatEvent,
  compare: (a: ChatEvent, b: ChatEvent) => number,
): void {
  events.splice(lowerBound(events, event, compare), 0, event);
}

/** Returns the number of events that sort before `event`, using binary search. */
export function lowerBound(
  events: readonly ChatEvent[],
  event: ChatEvent,
  compare: (a: ChatEvent, b: ChatEvent) => number,
): number {
  const last = events.at(-1);
  if (last === undefined || compare(last, event) < 0) return events.length;
  return binarySearch(events.length, (i) => compare(events[i]!, event) >= 0);
}
