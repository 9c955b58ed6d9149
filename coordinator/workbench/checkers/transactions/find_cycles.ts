/**
 * The last part of both checks: the cycles among transactions.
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

/** Whether these models require the order in real time, or within a process. */
export function orderAsked(models: readonly ConsistencyModel[]): number {
  return orderNeeded(forbiddenBy(models));
}

/**
 * Adds the edges of time that the models require to those of data, and records the cycles; or
 * `empty-transaction-graph` if there is no edge at all.
 */
export function findCycles(
  transactions: Transactions,
  edges: Edges,
  precedence: readonly number[],
  models: readonly ConsistencyModel[],
  findings: AnomalyFindings,
  draft: (cycle: Cycle) => AnomalyDraft,
): void {
  const order = orderAsked(models);
  if (order === PROCESS) addProcessOrder(transactions, edges);
  if (order === REALTIME) addRealtimeOrder(transactions, edges);
  if (edges.count === 0) {
    findings.add("empty-transaction-graph", () => ({
      sentence: "No transaction depends on any other, so there is nothing to judge by.",
      transactions: [],
    }));
    return;
  }
  for (const cycle of namedCycles(edges.graph(), transactions.places, precedence)) {
    findings.add(cycle.name, () => draft(cycle));
  }
}
