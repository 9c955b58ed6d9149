/**
 * A directed acyclic graph that keeps its vertices in topological order while edges are inserted
 * and removed (Pearce and Kelly, "A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs",
 * 2006). Work is confined to the vertices between the two ends of a new edge.
 *
 * @module
 */
import type { ProcessId } from "../history.ts";
import type { CommittedTransaction } from "./committed.ts";
import type { Budget } from "../shrink.ts";
import type { IsolationLevel } from "./levels.ts";

/** A requirement that vertex `from` precedes vertex `to`. */
export interface OrderEdge<Label> {
  readonly from: number;
  readonly to: number;
  readonly label: Label | undefined;
}

const UNVISITED = -1;
const VISITING = -2;

export class OrderGraph<Label = never> {
  /** The position of each vertex in the topological order. Set by {@linkcode sort}. */
  position = new Int32Array(0);
  readonly incoming: OrderEdge<Label>[][] = [];
  readonly #outgoing: OrderEdge<Label>[][] = [];
  readonly #hints: number[] = [];

  /** Adds a vertex and returns its number. {@linkcode sort} prefers the order of the hints. */
  addVertex(hint: number): number {
    this.incoming.push([]);
    this.#outgoing.push([]);
    return this.#hints.push(hint) - 1;
  }

  /** Adds an edge without updating the order. */
  link(from: number, to: number, label?: Label): OrderEdge<Label> {
    const edge = { from, to, label };
    this.#outgoing[from]!.push(edge);
    this.incoming[to]!.push(edge);
    return edge;
  }

  /** Removes an edge. The order remains topological. */
  unlink(edge: OrderEdge<Label>): void {
    for (const edges of [this.#outgoing[edge.from]!, this.incoming[edge.to]!])
      edges.splice(edges.lastIndexOf(edge), 1);
  }

  /**
   * Orders the vertices by their hints, except that a vertex moves ahead if an earlier one depends
   * on it. Returns the vertices in order, or undefined if the graph has a cycle.
   */
  sort(): number[] | undefined {
    const hints = this.#hints;
    const position = new Int32Array(hints.length).fill(UNVISITED);
    const nextEdge = new Int32Array(hints.length);
    const order: number[] = [];
    for (const root of [...hints.keys()].sort((a, b) => hints[a]! - hints[b]!)) {
      const path = position[root] === UNVISITED ? [root] : [];
      while (path.length > 0) {
        const vertex = path.at(-1)!;
        position[vertex] = VISITING;
        const edge = this.incoming[vertex]![nextEdge[vertex]!++];
        if (edge === undefined) position[vertex] = order.push(path.pop()!) - 1;
        else if (position[edge.from] === VISITING) return undefined;
        else if (position[edge.from] === UNVISITED) path.push(edge.from);
      }
    }
    this.position = position;
    return order;
  }

  /**
   * Finds a path with as few labeled edges as possible. Returns their labels, or undefined if there
   * is no path.
   */
  labelsOnPath(from: number, to: number, budget: Budget): Label[] | undefined {
    const { position } = this;
    if (position[from]! > position[to]!) return undefined;
    const reachedBy = new Map<number, OrderEdge<Label>>();
    const start = { from, to: from, label: undefined };
    for (let edges: OrderEdge<Label>[] = [start]; edges.length > 0 && !reachedBy.has(to);) {
      const labeled: OrderEdge<Label>[] = [];
      for (const edge of edges) {
        if (reachedBy.has(edge.to)) continue;
        reachedBy.set(edge.to, edge);
        if (edge.to === to) break;
        budget.steps -= this.#outgoing[edge.to]!.length;
        for (const next of this.#outgoing[edge.to]!) {
          if (position[next.to]! > position[to]!) continue;
          (next.label === undefined ? edges : labeled).push(next);
        }
      }
      edges = labeled;
    }
    if (!reachedBy.has(to)) return undefined;
    const labels: Label[] = [];
    for (let edge = reachedBy.get(to)!; edge !== start; edge = reachedBy.get(edge.from)!)
      if (edge.label !== undefined) labels.push(edge.label);
    return labels;
  }

  /**
   * Updates the order so that `from` precedes `to`, and returns the vertices that moved. There must
   * be no path from `to` to `from`.
   */
  reorder(from: number, to: number, budget: Budget): number[] {
    const { position } = this;
    const low = position[to]!;
    const high = position[from]!;
    if (low > high) return [];
    const reach = (root: number, edges: OrderEdge<Label>[][], end: "from" | "to"): number[] => {
      const reached = new Set([root]);
      for (const vertex of reached) {
        budget.steps -= edges[vertex]!.length;
        for (const { [end]: next } of edges[vertex]!)
          if (position[next]! > low && position[next]! < high) reached.add(next);
      }
      return [...reached].sort((a, b) => position[a]! - position[b]!);
    };
    const moved = [...reach(from, this.incoming, "from"), ...reach(to, this.#outgoing, "to")];
    const slots = moved.map((vertex) => position[vertex]!).sort((a, b) => a - b);
    for (const [at, vertex] of moved.entries()) position[vertex] = slots[at]!;
    return moved;
  }
}

/**
 * Creates a graph in which vertex `t` is the commit of transaction `t`, and links the transactions
 * in session order or real-time order.
 *
 * @param startOffset Transaction `t` takes its snapshot at vertex `t + startOffset`. Either 0 or
 *   the number of transactions.
 * @param hints The estimated time of each commit, by default the time of completion.
 */
export function transactionGraph<Label = never>(
  transactions: readonly CommittedTransaction[],
  order: IsolationLevel["order"],
  startOffset = 0,
  hints: readonly number[] = transactions.map(({ completedAt }) => completedAt),
): OrderGraph<Label> {
  const graph = new OrderGraph<Label>();
  for (const hint of hints) graph.addVertex(Math.min(hint, LAST));
  for (let t = 0; t < startOffset; t++) graph.link(graph.addVertex(LAST), t);
  if (order === "session") {
    const previous = new Map<ProcessId, number>();
    for (const [t, { process: client, completedAt }] of transactions.entries()) {
      if (previous.has(client)) graph.link(previous.get(client)!, t + startOffset);
      // An indeterminate transaction may commit after the later ones of its session.
      if (completedAt !== Infinity) previous.set(client, t);
    }
  }
  if (order === "realtime") {
    // A chain of vertices stands for moments in time, which keeps the number of edges linear.
    const endOf = (t: number): number => Math.min(transactions[t]!.completedAt, LAST);
    const pending = [...transactions.keys()].sort((a, b) => endOf(b) - endOf(a));
    let now: number | undefined;
    for (const [t, { invokedAt }] of transactions.entries()) {
      if (endOf(pending.at(-1)!) < invokedAt) {
        const before = now;
        now = graph.addVertex(invokedAt);
        if (before !== undefined) graph.link(before, now);
        while (endOf(pending.at(-1)!) < invokedAt) graph.link(pending.pop()!, now);
      }
      if (now !== undefined) graph.link(now, t + startOffset);
    }
  }
  return graph;
}

/** Hint for a vertex that is placed just before the first vertex that depends on it. */
const LAST = Number.MAX_SAFE_INTEGER;
