/**
 * Checker for strongly consistent counters, modeled on Jepsen's and extended to negative deltas.
 * A read must include every add acknowledged before it began, and may include concurrent adds.
 *
 * @module
 */
import { type HistoryEvent, type Operation, operationsOf } from "./history.ts";

/** A read whose result is outside the inclusive range from `low` to `high`. */
export interface OutOfBoundsRead {
  readonly read: Operation;
  readonly low: number;
  readonly high: number;
}

/** Checks every successful read. All deltas and their sums must be safe integers. */
export function findOutOfBoundsReads(history: readonly HistoryEvent[]): OutOfBoundsRead[] {
  const operations = operationsOf(history).filter(({ type }) => type !== "fail");
  const adds = operations.filter(({ f }) => f === "add");
  const increments = runningTotals(
    adds.filter(({ argument }) => Number(argument) > 0),
    history.length,
  );
  const decrements = runningTotals(
    adds.filter(({ argument }) => Number(argument) < 0),
    history.length,
  );
  return operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .map((read) => ({
      read,
      low: increments.acknowledged[read.invokedAt]! + decrements.invoked[read.completedAt]!,
      high: increments.invoked[read.completedAt]! + decrements.acknowledged[read.invokedAt]!,
    }))
    .filter(({ read, low, high }) => Number(read.value) < low || Number(read.value) > high);
}

/** Sums the deltas that have been invoked and acknowledged up to each history index. */
function runningTotals(
  adds: readonly Operation[],
  eventCount: number,
): Record<"invoked" | "acknowledged", Float64Array> {
  const invoked = new Float64Array(eventCount);
  const acknowledged = new Float64Array(eventCount);
  for (const { type, argument, invokedAt, completedAt } of adds) {
    invoked[invokedAt] = Number(argument);
    if (type === "ok") acknowledged[completedAt] = Number(argument);
  }
  for (let at = 1; at < eventCount; at++) {
    invoked[at]! += invoked[at - 1]!;
    acknowledged[at]! += acknowledged[at - 1]!;
  }
  return { invoked, acknowledged };
}
