/**
 * Parses the history of a Kafka-like log into sends, polls, and changes of assigned keys.
 *
 * @module
 */
import { isNumber, type JsonNumber } from "../../../lib/json.ts";
import { InvalidHistoryError, operationsOf, type ProcessId } from "../history.ts";
import type { CompletionType, HistoryEvent, Json } from "../history.ts";
import { identityOf, isList, isRecord } from "../json_values.ts";

export interface KafkaRecord {
  /** The offset in the key's log, or `undefined` if unknown. */
  readonly offset: JsonNumber | undefined;
  readonly value: Json;
  /** Canonical form of the value, used for comparisons and as a Map key. @see identityOf */
  readonly identity: number | string;
}

/** A parsed Kafka operation and its outcome. */
export interface LogOperation {
  readonly process: ProcessId;
  readonly f: string;
  readonly type: CompletionType;
  /** Whether the operation ran after all faults had healed. */
  readonly final: boolean;
  /** Index of the invocation in the history. */
  readonly invokedAt: number;
  /** Index of the completion in the history, or Infinity if the operation never completed. */
  readonly completedAt: number;
  /**
   * History index that identifies the operation in reports. It points to the completion if there is
   * one, and otherwise to the invocation.
   */
  readonly at: number;
  /** The messages sent to each key, in order. */
  readonly sent: ReadonlyMap<string, readonly KafkaRecord[]>;
  /** The messages polled from each key, in order. A list may be empty. */
  readonly polled: ReadonlyMap<string, readonly KafkaRecord[]>;
  /** Whether the operation includes a poll, even one that returned no keys. */
  readonly hasPoll: boolean;
  /** The client's new set of keys, for `assign` and `subscribe`. */
  readonly assigned: readonly string[] | undefined;
  /** The offset at which polling starts for each assigned key, if the history records it. */
  readonly starts: ReadonlyMap<string, JsonNumber> | undefined;
  /** Whether the client's keys or positions are unknown afterward, as after a crash. */
  readonly losesAssignment: boolean;
  /** The offset committed for each key by a `commit_offsets` operation. */
  readonly committed: ReadonlyMap<string, JsonNumber> | undefined;
  /** The offset returned for each key by a `list_committed_offsets` operation. */
  readonly listed: ReadonlyMap<string, JsonNumber> | undefined;
  readonly listedKeys: readonly string[];
}

/** Returns whether the operation is a `send`, `poll` or `txn`. */
export function isTransaction({ sent, polled }: LogOperation): boolean {
  return sent !== NO_MESSAGES || polled !== NO_MESSAGES;
}

/**
 * Parses a history into operations in completion order, with incomplete operations last.
 *
 * @throws RangeError if the history is malformed or a value is not in Maelstrom's format:
 *   `[["send", key, [offset, message]]]`, `[["poll", {key: [[offset, message]]}]]`, `[key]` for
 *   assign and subscribe, `{key: offset}` for commit_offsets and list_committed_offsets. An assign
 *   may also complete with `{key: offset}`, the offsets at which polling starts.
 */
export function logOperationsOf(history: readonly HistoryEvent[]): LogOperation[] {
  return operationsOf(history)
    .toSorted((a, b) => (a.completedAt === b.completedAt ? 0 : a.completedAt - b.completedAt))
    .map(({ process: client, f, type, invokedAt, completedAt, argument, value, final }) => {
      const at = completedAt === Infinity ? invokedAt : completedAt;
      const base = { process: client, f, type, final, invokedAt, completedAt, at, ...DEFAULTS };
      switch (f) {
        case "send":
        case "poll":
        case "txn": {
          const parts = parseMicroOps(f, value, at);
          // An indeterminate poll may have moved the consumer by any number of messages.
          return { ...base, ...parts, losesAssignment: parts.hasPoll && type === "info" };
        }
        case "assign":
        case "subscribe":
          return {
            ...base,
            assigned: isRecord(value) ? Object.keys(value) : parseKeys(value, at),
            starts: isRecord(value) ? parseOffsets(value, at) : undefined,
            losesAssignment: type === "info",
          };
        case "crash":
          return { ...base, losesAssignment: type !== "fail" };
        case "commit_offsets":
          return { ...base, committed: parseOffsets(argument, at) };
        case "list_committed_offsets":
          return {
            ...base,
            listedKeys: parseKeys(argument, at),
            listed: type === "ok" ? parseOffsets(value, at) : undefined,
          };
        default:
          return base;
      }
    });
}

const NO_MESSAGES: ReadonlyMap<string, readonly KafkaRecord[]> = new Map();

const DEFAULTS = {
  sent: NO_MESSAGES,
  polled: NO_MESSAGES,
  hasPoll: false,
  assigned: undefined,
  starts: undefined,
  losesAssignment: false,
  committed: undefined,
  listed: undefined,
  listedKeys: [],
};

type Parts = Pick<LogOperation, "sent" | "polled" | "hasPoll">;

function parseMicroOps(f: string, value: Json, at: number): Parts {
  if (!isList(value)) throw invalidHistory(at, "an array of micro-operations");
  const sent = new Map<string, KafkaRecord[]>();
  const polled = new Map<string, KafkaRecord[]>();
  for (const step of value) {
    if (!isList(step)) throw invalidHistory(at, "an array for each micro-operation");
    const [kind, subject, message] = step;
    if (kind === "send" && typeof subject === "string" && message !== undefined) {
      sent.getOrInsert(subject, []).push(parseRecord(message, at));
    } else if (kind === "poll") {
      if (subject === undefined || subject === null) continue;
      if (!isRecord(subject)) throw invalidHistory(at, "an object of messages by key");
      for (const [key, messages] of Object.entries(subject)) {
        if (!isList(messages)) throw invalidHistory(at, "an array of messages for each key");
        const records = messages.map((pair) => {
          if (!isList(pair)) throw invalidHistory(at, "[offset, message] pairs");
          return parseRecord(pair, at);
        });
        const all = polled.getOrInsert(key, []);
        for (const record of records) all.push(record);
      }
    } else {
      throw invalidHistory(at, "send or poll micro-operations");
    }
  }
  const hasPoll = value.some((step) => isList(step) && step[0] === "poll");
  return {
    hasPoll,
    sent: f === "poll" ? NO_MESSAGES : sent,
    polled: f === "send" ? NO_MESSAGES : polled,
  };
}

/** Parses an `[offset, message]` pair, or a bare message whose offset is unknown. */
function parseRecord(raw: Json, at: number): KafkaRecord {
  if (!isList(raw)) return { offset: undefined, value: raw, identity: identityOf(raw) };
  const [offset, value] = raw;
  if (value === undefined || (!isNumber(offset) && offset !== null))
    throw invalidHistory(at, "[offset, message] pairs");
  return { offset: offset ?? undefined, value, identity: identityOf(value) };
}

function parseKeys(value: Json, at: number): string[] {
  if (!isList(value)) throw invalidHistory(at, "an array of keys");
  return value.map((key) => {
    if (typeof key !== "string") throw invalidHistory(at, "string keys");
    return key;
  });
}

function parseOffsets(value: Json, at: number): Map<string, JsonNumber> {
  if (!isRecord(value)) throw invalidHistory(at, "an object of offsets by key");
  const offsets = new Map<string, JsonNumber>();
  for (const [key, offset] of Object.entries(value)) {
    if (!isNumber(offset)) throw invalidHistory(at, "numeric offsets");
    offsets.set(key, offset);
  }
  return offsets;
}

function invalidHistory(at: number, expected: string): RangeError {
  return new InvalidHistoryError(at, `expected ${expected}`);
}
