/**
 * Detects cyclic information flow. A poll depends on the send of each message it reads. `G1c` is a
 * cycle of these write-read edges; `G1c-realtime` also includes real-time edges.
 *
 * @module
 */
import type { CheckMode } from "../history.ts";
import type { LogFindings } from "./findings.ts";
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
  if (mode === "strict") checkIndirectReads(readers, findings);
  const cycle = findCycle(new Map([...readers].filter(([writer]) => isMixed(writer))));
  if (cycle !== undefined)
    for (const name of ["G1c", "PL-2-cycle-exists"])
      findings.add(name, () => ({ operations: cycle.map(({ at }) => at) }));
  if (!hasDependency && operations.length > 0)
    findings.add("empty-transaction-graph", () => ({ operations: [] }));
}

/** Finds polls that completed before a send on which they depend through other transactions. */
function checkIndirectReads(
  readers: ReadonlyMap<LogOperation, readonly LogOperation[]>,
  findings: LogFindings,
): void {
  // Starting from the latest send, each operation is first reached from its latest dependency.
  const reached = new Set<LogOperation>();
  for (const origin of [...readers.keys()].toSorted((a, b) => b.invokedAt - a.invokedAt)) {
    const queue = [origin];
    for (const writer of queue)
      for (const reader of readers.get(writer) ?? []) {
        if (reached.has(reader)) continue;
        reached.add(reader);
        queue.push(reader);
        if (writer !== origin && reader.completedAt < origin.invokedAt)
          findings.add("G1c-realtime", () => ({ operations: [origin.at, writer.at, reader.at] }));
      }
  }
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
