/**
 * Whether transactions over registers fit one order in real time, by trying all: for small histories.
 *
 * @module
 */
import {
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
} from "../../../../../coordinator/workbench/checkers/history.ts";

type Micro = readonly [f: string, key: Json, value?: Json];

/** Whether the history is strict-serializable, by definition. */
export function hasSerialOrder(history: readonly HistoryEvent[]): boolean {
  const operations = operationsOf(history).filter(({ type }) => type !== "fail");
  const tried = new Set<string>();
  const goOn = (left: readonly Operation[], state: ReadonlyMap<Json, Json>): boolean => {
    const owed = left.filter(({ type }) => type === "ok");
    if (owed.length === 0) return true;
    const held = [...state].map((entry) => JSON.stringify(entry)).toSorted();
    const name = JSON.stringify([left.map(({ invokedAt }) => invokedAt), held]);
    if (tried.has(name)) return false;
    tried.add(name);
    const limit = Math.min(...owed.map(({ completedAt }) => completedAt));
    return left.some((operation) => {
      if (operation.invokedAt > limit) return false;
      const next = stateAfter(operation, state);
      const others = left.filter((other) => other !== operation);
      return next !== undefined && goOn(others, next);
    });
  };
  return goOn(operations, new Map());
}

/** Undefined when it has read something else. */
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
