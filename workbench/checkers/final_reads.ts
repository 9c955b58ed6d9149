/**
 * Final reads of an eventually consistent set or counter. They are the only evidence that the
 * replicas converged, so a history in which they are missing or failed proves too little.
 *
 * Every operation other than `read` counts as an update.
 *
 * @module
 */
import { type HistoryEvent, type Operation, operationsOf } from "./history.ts";

/**
 * The reason why convergence was not checked:
 * - `no-final-read`: no successful final read began after the last acknowledged update.
 * - `failed-final-read`: the last final read of some process did not succeed.
 */
export type FinalReadGap =
  | { readonly kind: "no-final-read" }
  | { readonly kind: "failed-final-read"; readonly read: Operation };

/** Returns why the final reads prove too little, or `undefined` if they are sufficient. */
export function findFinalReadGap(operations: readonly Operation[]): FinalReadGap | undefined {
  const finals = operations.filter(({ f, final }) => f === "read" && final);
  const acknowledgedAt = lastUpdateAt(operations.filter(({ type }) => type === "ok"));
  if (!finals.some(({ type, invokedAt }) => type === "ok" && invokedAt > acknowledgedAt))
    return { kind: "no-final-read" };
  const lastOfProcess = new Map(finals.map((read) => [read.process, read]));
  const read = [...lastOfProcess.values()].find(({ type }) => type !== "ok");
  return read === undefined ? undefined : { kind: "failed-final-read", read };
}

/** Returns the successful final reads that began after every update had ended. They must agree. */
export function settledFinalReads(operations: readonly Operation[]): Operation[] {
  const quietSince = lastUpdateAt(operations.filter(({ type }) => type !== "fail"));
  return operations.filter(
    ({ f, type, final, invokedAt }) =>
      f === "read" && type === "ok" && final && invokedAt > quietSince,
  );
}

/**
 * Marks the final reads of a history that has no marks, such as Maelstrom's g-set. The last
 * operation of a process counts as final if it is a read that began after all updates had completed.
 */
export function markFinalReads(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (history.some(({ final }) => final === true)) return history;
  const operations = operationsOf(history);
  const quietSince = lastUpdateAt(operations.filter(({ completedAt }) => completedAt < Infinity));
  const marked = [...history];
  for (const { f, invokedAt } of new Map(operations.map((each) => [each.process, each])).values())
    if (f === "read" && invokedAt > quietSince)
      marked[invokedAt] = { ...history[invokedAt]!, final: true };
  return marked;
}

function lastUpdateAt(operations: readonly Operation[]): number {
  return operations.reduce(
    (last, { f, completedAt }) => (f === "read" ? last : Math.max(last, completedAt)),
    -1,
  );
}
