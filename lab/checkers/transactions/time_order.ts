/**
 * The order of transactions within a process and in real time.
 *
 * @module
 */
import type { ProcessId } from "../history.ts";
import { PROCESS, REALTIME } from "./graph.ts";
import type { Edges } from "./graph.ts";
import { OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/** Adds an edge from each successful transaction to the next one in the same process. */
export function addProcessOrder({ count, outcome, operations }: Transactions, edges: Edges): void {
  const last = new Map<ProcessId, number>();
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    const client = operations[t]!.process;
    const before = last.get(client);
    if (before !== undefined) edges.add(before, t, PROCESS);
    last.set(client, t);
  }
}

/**
 * Adds a real-time edge from A to B if transaction A committed before B started. As in Elle,
 * transitive edges are omitted, so a transaction has at most one incoming edge per process.
 */
export function addRealtimeOrder(transactions: Transactions, edges: Edges): void {
  const { count, outcome, operations, completions } = transactions;
  const byCompletion = Array.from({ length: count }, (_, t) => t)
    .filter((t) => outcome[t] === OK)
    .toSorted((a, b) => completions[a]! - completions[b]!);
  let frontier: number[] = [];
  let completed = 0;
  for (let t = 0; t < count; t++) {
    const { invokedAt } = operations[t]!;
    while (completed < byCompletion.length && completions[byCompletion[completed]!]! < invokedAt) {
      const done = byCompletion[completed++]!;
      const doneInvokedAt = operations[done]!.invokedAt;
      frontier = frontier.filter((before) => completions[before]! > doneInvokedAt);
      frontier.push(done);
    }
    for (const before of frontier) edges.add(before, t, REALTIME);
  }
}
