/**
 * Detects delivery anomalies. Every acknowledged message must eventually be polled, and polls must
 * return only messages that were sent and committed.
 *
 * @module
 */
import type { CheckMode } from "../history.ts";
import type { LogFindings } from "./findings.ts";
import { mustHaveCommitted } from "./log.ts";
import type { Log, MessageSets } from "./log.ts";
import type { LogOperation, KafkaRecord } from "./operations.ts";

type Identity = number | string;

/** The last operation that tried to send each message, indexed by key and then by message. */
export type Writers = ReadonlyMap<string, ReadonlyMap<Identity, LogOperation>>;

/** Indexes send operations by key and message. */
export function writersOf(operations: readonly LogOperation[]): Writers {
  const writers = new Map<string, Map<Identity, LogOperation>>();
  for (const operation of operations)
    for (const [key, messages] of operation.sent) {
      const byIdentity = writers.get(key) ?? new Map<Identity, LogOperation>();
      for (const { identity } of messages) byIdentity.set(identity, operation);
      writers.set(key, byIdentity);
    }
  return writers;
}

/**
 * Reports these anomalies:
 * - `lost-write`: a message was never polled, although a later message in the log was.
 * - `unseen`: acknowledged messages that no successful poll returned. Reported once per key.
 *   In strict mode, this includes the rest of an indeterminate transaction that was partly polled.
 * - `unpolled` (strict): like `unseen`, but no successful poll began after the acknowledgment.
 * - `G1a` (aborted read): a poll returned a message whose send failed. Compat mode considers
 *   only successful polls.
 * - `precommitted-read`: an operation polled a message that it sent itself.
 * - `phantom`: a poll returned a message that was never sent. Jepsen throws in this case.
 */
export function checkDelivery(
  logs: ReadonlyMap<string, Log>,
  operations: readonly LogOperation[],
  read: MessageSets,
  mode: CheckMode,
  findings: LogFindings,
): void {
  const writers = writersOf(operations);
  checkLostWrites(logs, operations, read, writers, findings);
  const acknowledged = operations.filter(({ type }) => type === "ok");
  if (mode === "compat") reportUnread("unseen", acknowledged, read, findings);
  else {
    const lastPollAt = acknowledged.reduce(
      (last, { hasPoll, invokedAt }) => (hasPoll ? Math.max(last, invokedAt) : last),
      -1,
    );
    const { unseen = [], unpolled = [] } = Object.groupBy(
      operations.filter((operation) => mustHaveCommitted(operation, read)),
      ({ type, at, invokedAt }) =>
        (type === "ok" ? at : invokedAt) < lastPollAt ? "unseen" : "unpolled",
    );
    reportUnread("unseen", unseen, read, findings);
    reportUnread("unpolled", unpolled, read, findings);
  }
  const failed = new Map<string, Map<Identity, number>>();
  for (const { type, sent, at } of operations)
    if (type === "fail")
      for (const [key, messages] of sent)
        for (const { identity } of messages)
          failed.set(key, (failed.get(key) ?? new Map<Identity, number>()).set(identity, at));
  for (const { type, at, sent, polled } of operations) {
    for (const [key, messages] of polled) {
      for (const { identity, value } of messages) {
        const failedAt =
          type === "ok" || mode === "strict" ? failed.get(key)?.get(identity) : undefined;
        if (failedAt !== undefined)
          findings.add("G1a", () => ({ key, operations: [failedAt, at], values: [value] }));
        if (writers.get(key)?.has(identity) !== true)
          findings.add("phantom", () => ({ key, operations: [at], values: [value] }));
      }
      const own = sent.get(key)?.find((message) => contains(messages, message));
      if (own !== undefined)
        findings.add("precommitted-read", () => ({ key, operations: [at], values: [own.value] }));
    }
  }
}

function checkLostWrites(
  logs: ReadonlyMap<string, Log>,
  operations: readonly LogOperation[],
  read: MessageSets,
  writers: Writers,
  findings: LogFindings,
): void {
  for (const [key, seen] of read) {
    const log = logs.get(key);
    if (log === undefined) continue;
    // Find the furthest position in the log that any poll reached. For a duplicated message, use
    // its first position.
    let bound = -1;
    for (const identity of seen) bound = Math.max(bound, log.first.get(identity) ?? -1);
    for (let index = 0; index <= bound; index++) {
      const { offset, values } = log.entries[index]!;
      for (const { identity, value } of values) {
        if (log.last.get(identity) !== index || seen.has(identity)) continue;
        const writer = writers.get(key)?.get(identity);
        if (writer === undefined || !mustHaveCommitted(writer, read)) continue;
        const furthest = log.entries[bound]!;
        findings.add("lost-write", () => {
          const reader = operations.find(
            ({ type, polled }) =>
              type === "ok" &&
              polled
                .get(key)
                ?.some(
                  (message) =>
                    (message.offset ?? Infinity) >= furthest.offset &&
                    contains(furthest.values, message),
                ),
          );
          return {
            key,
            operations: reader === undefined ? [writer.at] : [writer.at, reader.at],
            values: [value],
            offsets: [offset, furthest.offset],
          };
        });
      }
    }
  }
}

function reportUnread(
  anomaly: string,
  operations: readonly LogOperation[],
  read: MessageSets,
  findings: LogFindings,
): void {
  const missing = new Map<string, Map<Identity, { message: KafkaRecord; at: number }>>();
  for (const { sent, at } of operations) {
    for (const [key, messages] of sent)
      for (const message of messages) {
        if (read.get(key)?.has(message.identity) === true) continue;
        const byIdentity =
          missing.get(key) ?? new Map<Identity, { message: KafkaRecord; at: number }>();
        missing.set(key, byIdentity.set(message.identity, { message, at }));
      }
  }
  for (const [key, messages] of missing)
    findings.add(anomaly, () => {
      const examples = [...messages.values()].slice(0, UNSEEN_SHOWN_MAX);
      return {
        key,
        operations: examples.map(({ at }) => at),
        values: examples.map(({ message }) => message.value),
      };
    });
}

/** Maximum number of never-polled messages to list per key. Jepsen uses the same limit. */
const UNSEEN_SHOWN_MAX = 32;

function contains(
  messages: readonly { readonly identity: Identity }[],
  { identity }: { readonly identity: Identity },
): boolean {
  return messages.some((message) => message.identity === identity);
}
