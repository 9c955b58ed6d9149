/**
 * Finds a reconciliation strategy by name, so that benchmarks and tests can run it on its own.
 *
 * @module
 */
import { CONCRETE_STRATEGIES, createAutoSession } from "../../crdt/reconcile/strategies.ts";
import type { Strategy, StrategyName } from "../../crdt/reconcile/strategy.ts";

export function strategyOf(name: StrategyName): Strategy {
  if (name !== "auto") return CONCRETE_STRATEGIES.find((strategy) => strategy.name === name)!;
  return { name, createSession: (state, limits) => createAutoSession(state, limits, name) };
}
