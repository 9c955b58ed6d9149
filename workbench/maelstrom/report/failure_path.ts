/**
 * Uses the message log to reconstruct how a value propagated between nodes and which messages
 * carrying it were dropped.
 *
 * An unrelated field, such as a sequence number, may equal the value by coincidence. A node cannot
 * forward a value that it has not received yet. If a node appears to do so, the matching field must
 * be unrelated and is ignored in all messages.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Json } from "../../checkers/history.ts";
import { identityOf, isList, isRecord } from "../../checkers/json_values.ts";
import type { EnvelopeLossReason } from "../network/envelope.ts";
import { isClient } from "../record/net_tally.ts";
import type { MessageEvent } from "../record/record.ts";

/** Where and when a node first received the value. */
export interface Receipt {
  readonly node: string;
  readonly from: string;
  readonly atNs: number;
  /** Arrival times of the value at this node, from all senders. */
  readonly arrivalsNs: readonly number[];
}

/** Per-link counts of the messages that carried the traced value. */
export interface LinkTraffic {
  readonly from: string;
  readonly to: string;
  /** Messages sent, including network duplicates. */
  readonly sent: number;
  readonly received: number;
  readonly lost: readonly Loss[];
}

/** A group of messages that were dropped for the same reason. */
export interface Loss {
  readonly reason: EnvelopeLossReason;
  readonly count: number;
  readonly firstNs: number;
}

export interface ValuePath {
  /**
   * When each node or service first received the value, in chronological order. Nodes that received
   * it from a client come first.
   */
  readonly learned: readonly Receipt[];
  readonly legs: readonly LinkTraffic[];
  /** Whether tracing stopped at the event limit. */
  readonly isTruncated: boolean;
}

/**
 * Maximum number of message events to trace. This caps memory use at about 30 MB. A run in which
 * nodes gossip their full state for hours can reach the limit.
 */
const EVENTS_MAX = 200_000;
/** Maximum nesting depth to search in a message body. Real protocols stay far below it. */
const DEPTH_MAX = 32;

/**
 * Traces a value through the network.
 *
 * @param messages Events in time order. Messages without the value are ignored.
 */
export function pathOf(value: Json, messages: Iterable<MessageEvent>): ValuePath {
  const { events, isTruncated } = eventsWith(value, messages);
  const excluded = new Set<string>();
  for (;;) {
    const path = trace(events, excluded);
    if ("learned" in path) return { ...path, isTruncated };
    // Each iteration excludes at least one more message field, so the loop terminates.
    for (const location of path.excluded) excluded.add(location);
  }
}

interface CarrierEvent extends MessageEvent {
  readonly locations: readonly string[];
}

function eventsWith(
  value: Json,
  messages: Iterable<MessageEvent>,
): { events: CarrierEvent[]; isTruncated: boolean } {
  const target = identityOf(value);
  const carriers = new Map<number, readonly string[]>();
  const events: CarrierEvent[] = [];
  for (const message of messages) {
    if (isClient(message.dest)) continue;
    let locations = carriers.get(message.id);
    if (message.event === "sent") {
      locations = findLocations(target, message);
      if (locations.length > 0) carriers.set(message.id, locations);
    }
    if (locations === undefined || locations.length === 0) continue;
    if (events.length === EVENTS_MAX) return { events, isTruncated: true };
    events.push({ ...message, body: null, locations });
  }
  return { events, isTruncated: false };
}

/** Returns whether a message contains a value. */
export function containsValue(value: Json, message: MessageEvent): boolean {
  return findLocations(identityOf(value), message).length > 0;
}

/**
 * Returns the paths of the message fields that contain the value. In a client request, only
 * top-level fields are searched.
 */
function findLocations(target: number | string, { src, body }: MessageEvent): string[] {
  if (!isRecord(body)) return [];
  const { type, msg_id: _id, in_reply_to: _reply, ...fields } = body;
  const kind = typeof type === "string" ? type : "";
  if (isClient(src))
    return Object.values(fields).some((field) => isSame(field, target)) ? [FROM_CLIENT] : [];
  const locations = new Set<string>();
  search(target, fields, kind, 0, locations);
  return [...locations];
}

/**
 * Special field path used for client requests. Unlike a node, a client can send a value without
 * having received it first.
 */
const FROM_CLIENT = "";

function search(
  target: number | string,
  value: Json,
  location: string,
  depth: number,
  found: Set<string>,
): void {
  if (depth > 0 && isSame(value, target)) found.add(location);
  if (depth === DEPTH_MAX) return;
  if (isList(value)) {
    for (const item of value) search(target, item, `${location} []`, depth + 1, found);
  } else if (isRecord(value)) {
    for (const [key, item] of Object.entries(value)) {
      // Also check object keys, because some programs encode a set as the keys of an object.
      const isNumber = NUMBER.test(key);
      if (isNumber && (Number(key) === target || key === target)) found.add(`${location} {}`);
      search(target, item, `${location} ${isNumber ? "{}" : key}`, depth + 1, found);
    }
  }
}

const NUMBER = /^-?\d+$/;

/**
 * Returns whether the canonical form of `value` equals `target`. Avoids serializing arrays and
 * objects when the target is a primitive, because data from nodes may be very deeply nested.
 */
function isSame(value: Json, target: number | string): boolean {
  if (typeof target === "number" || typeof value === "number") return value === target;
  const isNested = isList(value) || isRecord(value);
  return isNested === NESTED.test(target) && identityOf(value) === target;
}

const NESTED = /^[[{]/;

type TraceResult = Omit<ValuePath, "isTruncated"> | { readonly excluded: readonly string[] };

function trace(events: readonly CarrierEvent[], excluded: ReadonlySet<string>): TraceResult {
  const learned = new Map<string, MutableReceipt>();
  const legs = new Map<string, MutableLinkTraffic>();
  for (const { src, dest, event, atNs, reason, locations } of events) {
    const candidates = locations.filter((location) => !excluded.has(location));
    if (candidates.length === 0) continue;
    const senderHasValue = isClient(src) || learned.has(src);
    if (!senderHasValue) return { excluded: candidates };
    if (event === "received") {
      const first = learned.getOrInsert(dest, { node: dest, from: src, atNs, arrivalsNs: [] });
      first.arrivalsNs.push(atNs);
    }
    if (isClient(src)) continue;
    const name = stringifyJson([src, dest]);
    const traffic = legs.getOrInsert(name, { from: src, to: dest, sent: 0, received: 0, lost: [] });
    if (event === "received") traffic.received += 1;
    else if (event !== "lost") traffic.sent += 1;
    else if (reason !== undefined) recordLoss(traffic.lost, reason, atNs);
  }
  return { learned: [...learned.values()], legs: [...legs.values()] };
}

interface MutableReceipt extends Receipt {
  readonly arrivalsNs: number[];
}

interface MutableLinkTraffic extends LinkTraffic {
  sent: number;
  received: number;
  readonly lost: MutableLoss[];
}

interface MutableLoss extends Loss {
  count: number;
}

function recordLoss(lost: MutableLoss[], reason: EnvelopeLossReason, atNs: number): void {
  const known = lost.find((loss) => loss.reason === reason);
  if (known === undefined) lost.push({ reason, count: 1, firstNs: atNs });
  else known.count += 1;
}
