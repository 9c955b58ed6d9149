/**
 * Reconstructs each key's log from all polls and all committed sends. Gaps between offsets are
 * allowed, but it is an anomaly if two messages share an offset or one message appears at two
 * offsets.
 *
 * @module
 */
import type { JsonNumber } from "../../../lib/json.ts";
import type { CheckMode, Json } from "../history.ts";
import type { LogFindings, Sighting } from "./findings.ts";
import { LOG_FINDINGS_SHOWN_MAX } from "./findings.ts";
import type { LogOperation, KafkaRecord } from "./operations.ts";

type Identity = number | string;

/**
 * The messages observed at one offset. A correct log has only one; if there are several, their
 * order is ambiguous.
 */
export interface KafkaLogEntry {
  readonly offset: JsonNumber;
  readonly values: readonly LoggedMessage[];
}

interface LoggedMessage extends Sighting {
  readonly identity: Identity;
}

/** The log of one key. Indexes start at 0 and, unlike offsets, have no gaps. */
export interface Log {
  readonly entries: readonly KafkaLogEntry[];
  /** Returns a message's index in the log, or `undefined` if it is unknown. */
  indexOf(identity: Identity): number | undefined;
  /** The first index at which each message appears. */
  readonly first: ReadonlyMap<Identity, number>;
  /** The last index at which each message appears. */
  readonly last: ReadonlyMap<Identity, number>;
}

/** Maps each log key to a set of message identifiers. */
export type MessageSets = ReadonlyMap<string, ReadonlySet<Identity>>;

/**
 * Collects the messages returned by successful polls. A key whose polls were all empty maps to an
 * empty set.
 */
export function polledMessages(operations: readonly LogOperation[]): MessageSets {
  const read = new Map<string, Set<Identity>>();
  for (const { type, polled } of operations) {
    if (type !== "ok") continue;
    for (const [key, messages] of polled) {
      const set = read.get(key) ?? new Set();
      for (const { identity } of messages) set.add(identity);
      read.set(key, set);
    }
  }
  return read;
}

/**
 * Returns whether an operation's sends definitely took effect: either it succeeded, or its outcome
 * is unknown but a poll returned one of its messages.
 */
export function mustHaveCommitted({ type, sent }: LogOperation, read: MessageSets): boolean {
  if (type !== "info") return type === "ok";
  for (const [key, messages] of sent)
    if (messages.some(({ identity }) => read.get(key)?.has(identity))) return true;
  return false;
}

export function logsOf(
  operations: readonly LogOperation[],
  read: MessageSets,
  mode: CheckMode,
): Map<string, Log> {
  const observed = new Map<string, Map<JsonNumber, Map<Identity, LoggedMessage>>>();
  const record = (key: string, { offset, identity, value }: KafkaRecord, at: number) => {
    // Jepsen ignores negative offsets.
    if (offset === undefined || (mode === "compat" && offset < 0)) return;
    const values = observed
      .getOrInsertComputed(key, () => new Map())
      .getOrInsertComputed(offset, () => new Map());
    if (!values.has(identity)) values.set(identity, { identity, value, offset, at });
  };
  for (const operation of operations) {
    if (mustHaveCommitted(operation, read))
      for (const [key, messages] of operation.sent)
        for (const message of messages) record(key, message, operation.at);
    for (const [key, messages] of operation.polled)
      for (const message of messages) record(key, message, operation.at);
  }
  return new Map([...observed].map(([key, offsets]) => [key, logOf(offsets)]));
}

function logOf(observed: ReadonlyMap<JsonNumber, ReadonlyMap<Identity, LoggedMessage>>): Log {
  const entries = [...observed]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([offset, values]) => ({
      offset,
      values: [...values.values()].toSorted((a, b) => hashOrder(a.value) - hashOrder(b.value)),
    }));
  const indexes = new Map<Identity, number>();
  const first = new Map<Identity, number>();
  const last = new Map<Identity, number>();
  for (const [index, { values }] of entries.entries()) {
    indexes.set(values[0]!.identity, index);
    for (const { identity } of values) {
      if (!first.has(identity)) first.set(identity, index);
      last.set(identity, index);
    }
  }
  return { entries, first, last, indexOf: (identity) => indexes.get(identity) };
}

/** Reports `inconsistent-offsets` once per offset and `duplicate` once per message. */
export function checkLogs(
  logs: ReadonlyMap<string, Log>,
  operations: readonly LogOperation[],
  findings: LogFindings,
): void {
  for (const [key, { entries, first, last }] of logs) {
    for (const { offset, values } of entries) {
      if (values.length < 2) continue;
      findings.add("inconsistent-offsets", () => ({
        key,
        values: values.slice(0, LOG_FINDINGS_SHOWN_MAX).map(({ value }) => value),
        offsets: [offset],
        operations: witnesses(operations, key, (message) => message.offset === offset),
        sightings: values.slice(0, 2),
      }));
    }
    for (const [identity, index] of first) {
      if (last.get(identity) === index) continue;
      const containsMessage = ({ values }: KafkaLogEntry) =>
        values.some((message) => message.identity === identity);
      findings.add("duplicate", () => ({
        key,
        values: entries[index]!.values.filter((message) => message.identity === identity).map(
          (message) => message.value,
        ),
        offsets: entries
          .filter(containsMessage)
          .slice(0, LOG_FINDINGS_SHOWN_MAX)
          .map(({ offset }) => offset),
        operations: witnesses(operations, key, (message) => message.identity === identity),
        sightings: [index, last.get(identity)!].map((at) =>
          entries[at]!.values.find((message) => message.identity === identity)!,
        ),
      }));
    }
  }
}

/**
 * Returns the history indexes of the operations that sent or polled a matching message. The list is
 * truncated to keep the report short.
 */
function witnesses(
  operations: readonly LogOperation[],
  key: string,
  matches: (message: KafkaRecord) => boolean,
): number[] {
  const found: number[] = [];
  for (const { sent, polled, at } of operations) {
    if (found.length === LOG_FINDINGS_SHOWN_MAX) break;
    if (sent.get(key)?.some(matches) || polled.get(key)?.some(matches)) found.push(at);
  }
  return found;
}

/**
 * Returns a sort key for messages that share an offset. Their order affects which other anomalies
 * are reported, so it must match Jepsen's. Jepsen uses the iteration order of a Clojure hash set,
 * which compares the Murmur3 hashes of 64-bit integers five bits at a time, starting with the low
 * bits. Non-integers sort last, in order of appearance.
 */
function hashOrder(value: Json): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value)) return LAST;
  const low = value | 0;
  const high = Math.floor(value / 2 ** 32) | 0;
  if (value === 0) return 0;
  let hash = mix(mix(0, low), high) ^ BYTES_OF_LONG;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  hash = (hash ^ (hash >>> 16)) >>> 0;
  let order = 0;
  for (let shift = 0; shift < 32; shift += 5) order = order * 32 + ((hash >>> shift) & 31);
  return order;
}

function mix(hash: number, word: number): number {
  const scrambled = Math.imul(word, 0xcc9e2d51);
  const rotated = Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593);
  const next = hash ^ rotated;
  return (Math.imul((next << 13) | (next >>> 19), 5) + 0xe6546b64) | 0;
}

const BYTES_OF_LONG = 8;

const LAST = 2 ** 36;
