/**
 * Compares polls with what the consumer asked for: its assigned keys and the offsets at which it
 * started. Jepsen only compares polls with each other.
 *
 * @module
 */
import { greater, type JsonNumber, successor } from "../../../lib/json.ts";
import type { ProcessId } from "../history.ts";
import { LOG_FINDINGS_SHOWN_MAX, type LogFindings } from "./findings.ts";
import type { Log } from "./log.ts";
import type { KafkaRecord, LogOperation } from "./operations.ts";

/** The next offset that a consumer asks for, if the history shows it. */
interface Position {
  readonly offset: JsonNumber | undefined;
  /** History index of the `assign` that set the offset, until a poll returns a message. */
  readonly assignedAt?: number;
}

/**
 * Reports these anomalies:
 * - `unassigned-poll`: a poll returned a message of a key that the process is not assigned.
 * - `misplaced-poll`: the first message after an `assign` is not the first at or after its offset.
 * - `stalled-poll`: a process's last final poll is empty, although it has unread messages.
 */
export function checkPositions(
  logs: ReadonlyMap<string, Log>,
  operations: readonly LogOperation[],
  findings: LogFindings,
): void {
  const consumers = new Map<ProcessId, Map<string, Position>>();
  const lastOperations = new Map(operations.map((operation) => [operation.process, operation]));
  const sends = Map.groupBy(
    operations
      .filter(({ type }) => type === "ok")
      .flatMap(({ sent, at }) =>
        [...sent].flatMap(([key, records]) => records.map((record) => ({ key, at, ...record }))),
      ),
    ({ key }) => key,
  );
  for (const operation of operations) {
    const { process: client, type, at, invokedAt, assigned, starts, polled } = operation;
    const positions = consumers.get(client);
    if (assigned !== undefined && type === "ok") {
      const positionOf = (key: string): Position =>
        starts === undefined
          ? (positions?.get(key) ?? { offset: undefined })
          : { offset: starts.get(key), assignedAt: at };
      consumers.set(client, new Map(assigned.map((key) => [key, positionOf(key)])));
    } else if (operation.losesAssignment) consumers.delete(client);
    if (positions === undefined) continue;
    for (const [key, messages] of polled) {
      const [first] = messages;
      const position = positions.get(key);
      if (first === undefined) continue;
      if (position === undefined) {
        findings.add("unassigned-poll", () => ({ key, operations: [at], values: [first.value] }));
        continue;
      }
      checkStart(logs.get(key)!, key, position, first, at, findings);
      const highest = messages.map(({ offset }) => offset!).reduce(greater);
      if (type === "ok") positions.set(key, { offset: successor(highest) });
    }
    if (!isEmptyFinalPoll(operation) || lastOperations.get(client) !== operation) continue;
    for (const [key, { offset: next = Infinity }] of positions) {
      const unread = sends
        .get(key)
        ?.find(({ offset = -Infinity, at: sentAt }) => sentAt < invokedAt && offset >= next);
      if (unread !== undefined)
        findings.add("stalled-poll", () => ({
          key,
          operations: [unread.at, at],
          values: [unread.value],
          offsets: [next],
        }));
    }
  }
}

function isEmptyFinalPoll({ f, type, final, polled }: LogOperation): boolean {
  return f === "poll" && type === "ok" && final && [...polled.values()].flat().length === 0;
}

function checkStart(
  { entries, first }: Log,
  key: string,
  { offset: start, assignedAt }: Position,
  message: KafkaRecord,
  at: number,
  findings: LogFindings,
): void {
  if (start === undefined || assignedAt === undefined) return;
  const index = first.get(message.identity)!;
  if (message.offset! >= start && (entries[index - 1]?.offset ?? -Infinity) < start) return;
  findings.add("misplaced-poll", () => ({
    key,
    operations: [assignedAt, at],
    values: [message.value],
    offsets: [start, message.offset!],
    skipped: entries
      .slice(0, index)
      .filter(({ offset }) => offset >= start)
      .slice(0, LOG_FINDINGS_SHOWN_MAX)
      .map(({ values }) => values[0]!.value),
  }));
}
