/**
 * Detects cyclic information flow. A poll depends on the send of each message it reads. `G1c` is a
 * cycle of these write-read edges; `G1c-realtime` also includes real-time edges.
 *
 * @module
 */
import type { CheckMode } from "../history.ts";
import type { LogFinding, LogFindings } from "./findings.ts";
import type { Writers } from "./delivery.ts";
import { isTransaction } from "./operations.ts";
import type { LogOperation } from "./operations.ts";

/**
 * Reports `G1c` and `G1c-realtime` cycles, along with Elle's names for the isolation levels they
 * violate.
 *
 * Every real-time cycle contains a poll that returned a message before it was sent or, in strict
 * mode, before a message on which its transaction depends was sent. A history without dependencies is reported as
 * `empty-transaction-graph`, which Jepsen treats as a failure.
 */
export function checkCycles(
  operations: readonly LogOperation[],
  writers: Writers,
  mode: CheckMode,
  findings: LogFindings,
): void {
  const transactions = operations.filter(isTransaction);
  /** Maps each operation to the operations that read its messages. */
  const readers = new Map<LogOperation, LogOperation[]>();
  let hasDependency = hasRealtimeEdge(transactions);
  for (const reader of transactions)
    for (const [key, messages] of reader.polled)
      for (const { identity, value } of messages) {
        const writer = writers.get(key)?.get(identity);
        if (writer === undefined || writer === reader) continue;
        hasDependency = true;
        if ((reader.type === "ok" || mode === "strict") && reader.completedAt < writer.invokedAt)
          for (const name of ["G1c-realtime", "strong-PL-2-cycle-exists"])
            findings.add(name, () => ({
              key,
              operations: [reader.at, writer.at],
              values: [value],
            }));
        readers.getOrInsert(writer, []).push(reader);
      }
  if (mode === "strict") checkIndirectReads(readers, writers, findings);
  const cycle = findCycle(new Map([...readers].filter(([writer]) => isMixed(writer))));
  if (cycle !== undefined)
    for (const name of ["G1c", "PL-2-cycle-exists"])
      findings.add(name, () => ({
        operations: cycle.map(({ at }) => at),
        flow: flowAlong([...cycle, cycle[0]!], writers),
      }));
  if (!hasDependency && operations.length > 0)
    findings.add("empty-transaction-graph", () => ({ operations: [] }));
}

/** Finds polls that completed before a send on which they depend through other transactions. */
function checkIndirectReads(
  readers: ReadonlyMap<LogOperation, readonly LogOperation[]>,
  writers: Writers,
  findings: LogFindings,
): void {
  // Starting from the latest send, each operation is first reached from its latest dependency.
  const reachedFrom = new Map<LogOperation, LogOperation>();
  for (const origin of [...readers.keys()].toSorted((a, b) => b.invokedAt - a.invokedAt)) {
    const queue = [origin];
    for (const writer of queue)
      for (const reader of readers.get(writer) ?? []) {
        if (reachedFrom.has(reader)) continue;
        reachedFrom.set(reader, writer);
        queue.push(reader);
        if (writer === origin || reader.completedAt > origin.invokedAt) continue;
        findings.add("G1c-realtime", () => {
          const path = [reader];
          while (path[0] !== origin) path.unshift(reachedFrom.get(path[0]!)!);
          return { operations: path.map(({ at }) => at), flow: flowAlong(path, writers) };
        });
      }
  }
}

/** Returns, for each operation after the first, a message that it polled from the one before it. */
function flowAlong(
  path: readonly LogOperation[],
  writers: Writers,
): NonNullable<LogFinding["flow"]> {
  return path.slice(1).map(({ polled }, at) => {
    const { key, value } = [...polled]
      .flatMap(([name, messages]) => messages.map((message) => ({ key: name, ...message })))
      .find((message) => writers.get(message.key)?.get(message.identity) === path[at])!;
    return { key, value };
  });
}

function isMixed({ sent, polled }: LogOperation): boolean {
  return sent.size > 0 && polled.size > 0;
}

/**
 * Returns whether the history has a real-time dependency, meaning that one operation succeeded
 * before another began. Operations that never completed are ignored.
 */
function hasRealtimeEdge(transactions: readonly LogOperation[]): boolean {
  const first = transactions.find(({ type }) => type === "ok");
  if (first === undefined) return false;
  return transactions.some(
    ({ invokedAt, completedAt }) => invokedAt > first.completedAt && completedAt !== Infinity,
  );
}

/** Finds a cycle by iterative depth-first search. */
function findCycle(
  readers: ReadonlyMap<LogOperation, readonly LogOperation[]>,
): LogOperation[] | undefined {
  const finished = new Set<LogOperation>();
  for (const start of readers.keys()) {
    const path = finished.has(start) ? [] : [{ operation: start, tried: 0 }];
    const onPath = new Set(path.map(({ operation }) => operation));
    while (path.length > 0) {
      const frame = path.at(-1)!;
      const next = readers.get(frame.operation)?.[frame.tried++];
      if (next === undefined) {
        finished.add(frame.operation);
        onPath.delete(frame.operation);
        path.pop();
      } else if (onPath.has(next)) {
        const all = path.map(({ operation }) => operation);
        return all.slice(all.indexOf(next));
      } else if (!finished.has(next)) {
        onPath.add(next);
        path.push({ operation: next, tried: 0 });
      }
    }
  }
  return undefined;
}
