/**
 * Finds strongly connected components in linear time, using an iterative version of Tarjan's
 * algorithm (1972). Every cycle lies within one component.
 *
 * @module
 */
import { relationsBetween } from "./graph.ts";
import type { DependencyGraph } from "./graph.ts";

/** Scratch arrays reused across searches to reduce garbage collection. */
export class Workspace {
  found = new Int32Array(0);
  low = new Int32Array(0);
  next = new Int32Array(0);
  pending = new Int32Array(0);
  path = new Int32Array(0);

  /** Ensures capacity for the given number of vertices. Existing contents may be discarded. */
  reserve(vertices: number): void {
    if (vertices <= this.found.length) return;
    for (const name of ["found", "low", "next", "pending", "path"] as const) {
      this[name] = new Int32Array(vertices);
    }
  }
}

/** Sentinel that replaces a vertex's discovery time once its component is known. */
const DONE = 2 ** 31 - 1;

/**
 * Returns the strongly connected components with more than one vertex, using only edges with a
 * relation in `allowed`. Each component is sorted, and components are ordered by smallest vertex.
 *
 * @param includeSelfLoops Whether to include single vertices with an edge to themselves.
 */
export function components(
  graph: DependencyGraph,
  allowed: number,
  includeSelfLoops = false,
  workspace: Workspace = new Workspace(),
): number[][] {
  const { vertices, start, to, relations } = graph;
  workspace.reserve(vertices);
  const { found, low, next, pending, path } = workspace;
  found.fill(0, 0, vertices);
  const result: number[][] = [];
  let pendingCount = 0;
  let clock = 0;
  for (let root = 0; root < vertices; root++) {
    if (found[root] !== 0) continue;
    let depth = 0;
    path[0] = root;
    while (depth >= 0) {
      const vertex = path[depth]!;
      if (found[vertex] === 0) {
        found[vertex] = low[vertex] = ++clock;
        pending[pendingCount++] = vertex;
        next[vertex] = start[vertex]!;
      }
      let child = -1;
      while (child < 0 && next[vertex]! < start[vertex + 1]!) {
        const edge = next[vertex]!++;
        const target = to[edge]!;
        if ((relations[edge]! & allowed) === 0) continue;
        if (found[target] === 0) child = target;
        else if (found[target]! < low[vertex]!) low[vertex] = found[target]!;
      }
      if (child >= 0) {
        path[++depth] = child;
        continue;
      }
      depth--;
      if (depth >= 0) low[path[depth]!] = Math.min(low[path[depth]!]!, low[vertex]!);
      if (low[vertex] !== found[vertex]) continue;
      const first = pending.lastIndexOf(vertex, pendingCount - 1);
      if (
        pendingCount - first > 1 ||
        (includeSelfLoops && (relationsBetween(graph, vertex, vertex) & allowed) !== 0)
      )
        result.push([...pending.slice(first, pendingCount).sort()]);
      for (; pendingCount > first; pendingCount--) found[pending[pendingCount - 1]!] = DONE;
    }
  }
  return result.toSorted((a, b) => a[0]! - b[0]!);
}
