/**
 * Finds a short cycle of any kind in linear time. One cycle is enough to prove that a consistency
 * model is violated.
 *
 * @module
 */
import { Workspace, components } from "./components.ts";
import { HUB, RW, relationsBetween } from "./graph.ts";
import type { DependencyGraph } from "./graph.ts";

/**
 * A cycle in the graph. Edge `i` leads from vertex `i` to vertex `i + 1`, and the last edge leads
 * back to the first vertex.
 */
export interface Cycle {
  readonly vertices: readonly number[];
  /** Relation bitmask of each edge. */
  readonly relations: readonly number[];
}

/** Finds a cycle that uses only the dependency types in the bitmask `free`. */
export function anyCycle(
  graph: DependencyGraph,
  free: number,
  workspace: Workspace = new Workspace(),
): Cycle | undefined {
  const smallest = smallestOf(components(graph, free | HUB, true, workspace));
  if (smallest === undefined) return undefined;
  const cycle = cycleThrough(graph, shortestCycle(graph, free | HUB, smallest, workspace));
  return {
    vertices: cycle.vertices,
    relations: cycle.relations.map((relations) => relations & free),
  };
}

/**
 * Finds a cycle that may contain anti-dependency edges, but never two in a row. Snapshot isolation
 * prohibits such cycles (Cerone and Gotsman 2016). See also {@linkcode anyCycle}.
 */
export function anyNonadjacentCycle(
  graph: DependencyGraph,
  free: number,
  workspace: Workspace = new Workspace(),
): Cycle | undefined {
  const cycle = anyCycle(splitVertices(graph, free), free | RW, workspace);
  return cycle && { ...cycle, vertices: cycle.vertices.map((vertex) => vertex >> 1) };
}

/**
 * Builds a graph in which no path has two anti-dependency edges in a row. Each vertex is split into
 * two copies. Anti-dependencies lead to the odd-numbered copy, which has no outgoing
 * anti-dependencies.
 */
function splitVertices(graph: DependencyGraph, allowed: number): DependencyGraph {
  const free = allowed & ~RW;
  const vertices = graph.vertices * 2;
  let edges = 0;
  for (const all of graph.relations) {
    edges +=
      ((all & free) === 0 ? 0 : 2) + ((all & RW) === 0 ? 0 : 1) + ((all & HUB) === 0 ? 0 : 2);
  }
  const start = new Int32Array(vertices + 1);
  const to = new Int32Array(edges);
  const relations = new Uint8Array(edges);
  edges = 0;
  const add = (target: number, kept: number): void => {
    if (kept === 0) return;
    to[edges] = target;
    relations[edges++] = kept;
  };
  for (let vertex = 0; vertex < vertices; vertex++) {
    const isOdd = vertex % 2;
    for (let e = graph.start[vertex >> 1]!; e < graph.start[(vertex >> 1) + 1]!; e++) {
      const target = graph.to[e]! * 2;
      // A hub is a synthetic vertex that only connects other vertices. A path keeps its dependency
      // type when it passes through a hub.
      const hub = graph.relations[e]! & HUB;
      add(target, (graph.relations[e]! & free) | (isOdd ? 0 : hub));
      add(target + 1, isOdd ? hub : graph.relations[e]! & RW);
    }
    start[vertex + 1] = edges;
  }
  return { vertices, start, to, relations };
}

/** Builds a cycle from its vertices by looking up the relations of each edge. */
export function cycleThrough(graph: DependencyGraph, vertices: readonly number[]): Cycle {
  const relations = vertices.map((from, at) =>
    relationsBetween(graph, from, vertices[(at + 1) % vertices.length]!),
  );
  return { vertices, relations };
}

function smallestOf(groups: readonly (readonly number[])[]): readonly number[] | undefined {
  let smallest = groups[0];
  for (const group of groups) if (group.length < (smallest?.length ?? 0)) smallest = group;
  return smallest;
}

/** Uses breadth-first search to find a shortest cycle through a component's first vertex. */
function shortestCycle(
  graph: DependencyGraph,
  free: number,
  component: readonly number[],
  workspace: Workspace,
): number[] {
  const { found: inside, low: parent } = workspace;
  inside.fill(0, 0, graph.vertices);
  parent.fill(UNSEEN, 0, graph.vertices);
  for (const member of component) inside[member] = 1;
  const start = component[0]!;
  const queue = [start];
  for (const vertex of queue) {
    for (let e = graph.start[vertex]!; e < graph.start[vertex + 1]!; e++) {
      const to = graph.to[e]!;
      if ((graph.relations[e]! & free) === 0 || inside[to] === 0) continue;
      if (to === start) return tracePath(parent, start, vertex);
      if (parent[to] !== UNSEEN) continue;
      parent[to] = vertex;
      queue.push(to);
    }
  }
  throw new Error("unreachable: strongly connected component has no cycle");
}

const UNSEEN = -1;

function tracePath(parent: Int32Array, start: number, last: number): number[] {
  const vertices = [last];
  for (let at = last; at !== start;) {
    at = parent[at]!;
    vertices.push(at);
  }
  return vertices.toReversed();
}
