/**
 * Proves a list-append history serializable by running its transactions one at a time. The
 * dependency graph only suggests the order. The replay checks every read and the required order
 * itself, so a wrong or missing edge cannot make a history valid.
 *
 * @module
 */
import type { Json } from "../history.ts";
import type { DependencyGraph } from "./graph.ts";
import { LEVELS } from "./levels.ts";
import { isPrefix, type ListOrders } from "./list_orders.ts";
import type { ConsistencyModel } from "./models.ts";
import { INFO, NO_INDEX, OK, type Transactions } from "./transactions.ts";

/**
 * Looks for a serial execution, and returns the consistency models that it satisfies. These are all
 * of {@linkcode LEVELS} if the history is strictly serializable. Other models may hold too.
 */
export function proveByReplay(
  transactions: Transactions,
  { read }: ListOrders,
  graph: DependencyGraph,
): ConsistencyModel[] {
  const { count, outcome, writer } = transactions;
  const isCommitted = outcome.map((code) => Number(code === OK));
  for (const versions of read) {
    for (const version of versions) {
      const t = writer[version] ?? NO_INDEX;
      if (outcome[t] === INFO) isCommitted[t] = 1;
    }
  }
  const serial = topologicalOrder(graph, count).filter((t) => isCommitted[t] === 1);
  if (!explainsReads(transactions, serial)) return [];
  // A serial execution obeys every level's rule about reads, so the levels differ only in order.
  const realtime = respectsOrder(transactions, serial, "realtime");
  const session = realtime || respectsOrder(transactions, serial, "session");
  const respects = { none: true, session, realtime };
  return [...LEVELS].filter(([, { order }]) => respects[order]).map(([model]) => model);
}

/**
 * Sorts the first `count` vertices by depth-first search. Starting from the last invocation delays
 * each transaction only as long as its dependencies require, so the result respects real time if any
 * topological order does. The order within a cycle is arbitrary.
 */
function topologicalOrder({ vertices, start, to }: DependencyGraph, count: number): Int32Array {
  const order = new Int32Array(count);
  const isVisited = new Uint8Array(vertices);
  const nextEdge = start.slice();
  const path: number[] = [];
  const visit = (vertex: number): void => {
    if (isVisited[vertex] === 0) path.push(vertex);
    isVisited[vertex] = 1;
  };
  let remaining = count;
  for (let root = count - 1; root >= 0; root--) {
    visit(root);
    while (path.length > 0) {
      const vertex = path.at(-1)!;
      if (nextEdge[vertex]! < start[vertex + 1]!) {
        visit(to[nextEdge[vertex]!++]!);
        continue;
      }
      path.pop();
      if (vertex < count) order[--remaining] = vertex;
    }
  }
  return order;
}

/** Checks that no transaction runs after one that was invoked when it had already succeeded. */
function respectsOrder(
  { operations }: Transactions,
  serial: Int32Array,
  order: "session" | "realtime",
): boolean {
  const lastInvocations = new Map<Json, number>();
  return serial.every((t) => {
    const { process: client, type, invokedAt, completedAt } = operations[t]!;
    const scope = order === "session" ? client : null;
    const lastInvokedAt = Math.max(invokedAt, lastInvocations.get(scope) ?? 0);
    lastInvocations.set(scope, lastInvokedAt);
    return type !== "ok" || completedAt > lastInvokedAt;
  });
}

/** Runs the transactions, and checks that each read of a successful one returns the whole list. */
function explainsReads(
  { outcome, start, writes, key, keys, version, versions, lists }: Transactions,
  serial: Int32Array,
): boolean {
  const states = keys.map((): Json[] => []);
  return serial.every((t) => {
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const state = states[key[m]!]!;
      if (writes[m] === 1) state.push(versions.values[version[m]!]!);
      else if (outcome[t] === OK) {
        const list = lists[m] ?? [];
        if (list.length !== state.length || !isPrefix(list, state)) return false;
      }
    }
    return true;
  });
}
