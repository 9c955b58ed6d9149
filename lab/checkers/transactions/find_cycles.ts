/**
 * Cycle detection, the final phase of the list-append and rw-register checkers.
 *
 * @module
 */
import type { Cycle } from "./any_cycle.ts";
import { namedCycles, orderNeeded } from "./cycles.ts";
import type { AnomalyDraft, AnomalyFindings } from "./findings.ts";
import { PROCESS, REALTIME } from "./graph.ts";
import type { Edges } from "./graph.ts";
import { forbiddenBy } from "./models.ts";
import type { ConsistencyModel } from "./models.ts";
import { addProcessOrder, addRealtimeOrder } from "./time_order.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Returns the kind of ordering edges needed to check `models`: REALTIME, PROCESS, or 0 if none are
 * needed.
 */
export function requiredOrder(models: readonly ConsistencyModel[]): number {
  return orderNeeded(forbiddenBy(models));
}

/**
 * Adds the process or real-time edges required by the consistency models, then reports cycles.
 * Reports `empty-transaction-graph` if there are no edges.
 */
export function findCycles(
  transactions: Transactions,
  edges: Edges,
  precedence: readonly number[],
  models: readonly ConsistencyModel[],
  findings: AnomalyFindings,
  draft: (cycle: Cycle) => AnomalyDraft,
): void {
  const order = requiredOrder(models);
  if (order === PROCESS) addProcessOrder(transactions, edges);
  if (order === REALTIME) addRealtimeOrder(transactions, edges);
  if (edges.count === 0) {
    findings.add("empty-transaction-graph", () => ({
      sentence: "No transaction depends on any other, so there is nothing to check.",
      transactions: [],
    }));
    return;
  }
  for (const cycle of namedCycles(edges.graph(), transactions.completions, precedence)) {
    findings.add(cycle.name, () => draft(cycle));
  }
}
