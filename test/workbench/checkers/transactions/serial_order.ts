/**
 * Brute-force strict serializability checker for small register histories.
 *
 * @module
 */
import {
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
} from "../../../../workbench/checkers/history.ts";

type Micro = readonly [f: string, key: Json, value?: Json];

/** Returns whether some serial order explains the history and respects real time. */
export function hasSerialOrder(history: readonly HistoryEvent[]): boolean {
  const operations = operationsOf(history).filter(({ type }) => type !== "fail");
  const tried = new Set<string>();
  const search = (remaining: readonly Operation[], state: ReadonlyMap<Json, Json>): boolean => {
    const committed = remaining.filter(({ type }) => type === "ok");
    if (committed.length === 0) return true;
    const entries = [...state].map((entry) => JSON.stringify(entry)).toSorted();
    const name = JSON.stringify([remaining.map(({ invokedAt }) => invokedAt), entries]);
    if (tried.has(name)) return false;
    tried.add(name);
    const limit = Math.min(...committed.map(({ completedAt }) => completedAt));
    return remaining.some((operation) => {
      if (operation.invokedAt > limit) return false;
      const next = stateAfter(operation, state);
      const others = remaining.filter((other) => other !== operation);
      return next !== undefined && search(others, next);
    });
  };
  return search(operations, new Map());
}

/** Returns the state after a transaction, or undefined if its reads contradict `state`. */
function stateAfter(
  { type, value, argument }: Operation,
  state: ReadonlyMap<Json, Json>,
): Map<Json, Json> | undefined {
  const next = new Map(state);
  for (const [f, key, given = null] of (type === "ok" ? value : argument) as readonly Micro[]) {
    if (f === "w") next.set(key, given);
    else if (type === "ok" && (next.get(key) ?? null) !== given) return undefined;
  }
  return next;
}
