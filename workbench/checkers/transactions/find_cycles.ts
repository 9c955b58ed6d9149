/**
 * Cycle detection, the final phase of the list-append and rw-register checkers.
 *
 * @module
 */
import type { CheckMode } from "../history.ts";
import type { Cycle } from "./any_cycle.ts";
import { namedCycles, orderNeeded } from "./cycles.ts";
import type { AnomalyDraft, AnomalyFindings } from "./findings.ts";
import { PROCESS, REALTIME } from "./graph.ts";
import type { Edges } from "./graph.ts";
import { addProcessOrder, addRealtimeOrder, shortenCycle } from "./time_order.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Adds the process or real-time edges required by the consistency models, then reports cycles.
 * Compat mode reports `empty-transaction-graph` if there are no edges.
 */
export function findCycles(
  transactions: Transactions,
  edges: Edges,
  precedence: readonly number[],
  mode: CheckMode,
  findings: AnomalyFindings,
  draft: (cycle: Cycle) => AnomalyDraft,
): void {
  const order = orderNeeded(findings.forbidden);
  if (order === PROCESS) addProcessOrder(transactions, edges);
  if (order === REALTIME) addRealtimeOrder(transactions, edges);
  if (edges.count === 0 && mode === "compat") {
    findings.add("empty-transaction-graph", () => ({
      sentence: "No transaction depends on any other, so there is nothing to check.",
      transactions: [],
    }));
    return;
  }
  for (const cycle of namedCycles(edges.graph(), transactions.completions, precedence)) {
    findings.add(cycle.name, () =>
      draft(mode === "strict" ? shortenCycle(transactions, cycle, order) : cycle),
    );
  }
}
