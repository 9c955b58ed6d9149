/**
 * The order of transactions within a process and in real time.
 *
 * @module
 */
import type { ProcessId } from "../history.ts";
import type { Cycle } from "./any_cycle.ts";
import { cycleName } from "./cycle_kinds.ts";
import { PROCESS, REALTIME, RW } from "./graph.ts";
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

/**
 * Replaces each detour in a cycle with a single edge of `order`, unless that changes the cycle's
 * kind. The graph omits transitive edges, so a stale read would otherwise be explained by a chain
 * of unrelated transactions.
 */
export function shortenCycle(
  { outcome, operations }: Transactions,
  cycle: Cycle,
  order: number,
): Cycle {
  const { vertices, relations } = cycle;
  if (!relations.includes(order)) return cycle;
  const precedes = (a: number, b: number): boolean =>
    outcome[a] === OK &&
    operations[a]!.completedAt < operations[b]!.invokedAt &&
    (order === REALTIME || operations[a]!.process === operations[b]!.process);
  const short = { vertices: [] as number[], relations: [] as number[] };
  for (let at = 0; at < vertices.length;) {
    let next = at + 1;
    for (let end = at; end < vertices.length && relations[end] !== RW; end++)
      if (precedes(vertices[at]!, vertices[(end + 1) % vertices.length]!)) next = end + 1;
    short.vertices.push(vertices[at]!);
    short.relations.push(next > at + 1 ? order : relations[at]!);
    at = next;
  }
  return cycleName(short.relations) === cycleName(relations) ? short : cycle;
}
