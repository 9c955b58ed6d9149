/**
 * Searches for a cycle of a given kind as Elle does: breadth-first over simple paths, starting from
 * each transaction in Elle's order. The number of paths can grow exponentially, so the search has a
 * step budget and is used only for small components.
 *
 * @module
 */
import type { Budget } from "../shrink.ts";
import type { CycleKind } from "./cycle_kinds.ts";
import { PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import type { DependencyGraph } from "./graph.ts";
import { trieOrder } from "./visiting_order.ts";

interface Neighbor {
  readonly to: number;
  readonly relations: number;
}

/** The subgraph being searched. */
interface Subgraph {
  readonly order: readonly number[];
  readonly out: ReadonlyMap<number, readonly Neighbor[]>;
}

/** A path, stored as a linked list from its last vertex. */
interface Path {
  readonly vertex: number;
  readonly before: Path | undefined;
  readonly length: number;
  /** Bitmask of the required relations that the path does not contain yet. */
  readonly unmet: number;
  /**
   * Number of anti-dependency edges that the path still needs to form the requested kind of cycle.
   */
  readonly rwNeeded: number;
  readonly rule: "free" | "spent" | "one" | "apart" | "just-taken";
}

const SINGLE_RELATIONS = [WW, WR, RW, PROCESS, REALTIME];

/**
 * Returns the vertices of a cycle of `kind`, each listed once, or undefined if there is none or the
 * budget runs out. `hashes` holds each vertex's {@linkcode indexHash}.
 */
export function searchCycle(
  graph: DependencyGraph,
  hashes: ArrayLike<number>,
  kind: CycleKind,
  budget: Budget,
): number[] | undefined {
  const taken = kind.required.reduce((all, relations) => all | relations, kind.free);
  const mask = kind.antiDependencies === "none" ? taken : taken | RW;
  const vertices = Array.from({ length: graph.vertices }, (_, vertex) => vertex);
  const subgraph = subgraphOf(graph, hashes, vertices, mask);
  for (const start of subgraph.order) {
    const found = searchFrom(subgraph, hashes, start, kind, budget);
    if (found !== undefined) return found;
    if (budget.steps <= 0) return undefined;
  }
  return undefined;
}

function searchFrom(
  subgraph: Subgraph,
  hashes: ArrayLike<number>,
  start: number,
  kind: CycleKind,
  budget: Budget,
): number[] | undefined {
  let paths: Path[] = [firstPath(start, kind)];
  while (paths.length > 0 && budget.steps > 0) {
    const longer: Path[] = [];
    for (const path of paths) {
      const loopStart = firstVisit(path);
      if (loopStart === undefined) {
        for (const next of subgraph.out.get(path.vertex) ?? []) {
          budget.steps--;
          extend(path, next, kind, longer);
        }
        continue;
      }
      if (path.unmet !== 0 || path.rwNeeded !== 0 || path.rule === "just-taken") continue;
      const loop = verticesAfter(path, loopStart);
      if (loopStart.before === undefined) return loop;
      const found = searchLoop(subgraph, hashes, loop, kind, budget);
      if (found !== undefined) return found;
    }
    paths = longer;
  }
  return undefined;
}

function firstPath(vertex: number, kind: CycleKind): Path {
  const { antiDependencies, required } = kind;
  return {
    vertex,
    before: undefined,
    length: 1,
    unmet: (1 << required.length) - 1,
    rwNeeded: antiDependencies === "none" ? 0 : antiDependencies === "one" ? 1 : 2,
    rule: antiDependencies === "one" ? "one" : antiDependencies === "apart" ? "apart" : "free",
  };
}

/**
 * Detects a loop in `path`. Returns the path up to the previous visit to its last vertex, if any.
 */
function firstVisit(path: Path): Path | undefined {
  for (let at = path.before; at !== undefined; at = at.before) {
    if (at.vertex === path.vertex) return at;
  }
  return undefined;
}

/** Returns the vertices of the loop that starts and ends at `loopStart`. */
function verticesAfter(path: Path, loopStart: Path): number[] {
  const vertices: number[] = [];
  for (let at = path.before; at !== undefined; at = at.before) {
    vertices.push(at.vertex);
    if (at === loopStart) break;
  }
  return vertices.toReversed();
}

/**
 * Searches for a cycle of the given kind among the vertices in `loop`. Called when the search path
 * revisits a vertex other than its starting vertex.
 */
function searchLoop(
  subgraph: Subgraph,
  hashes: ArrayLike<number>,
  loop: readonly number[],
  kind: CycleKind,
  budget: Budget,
): number[] | undefined {
  const members = new Set(loop);
  const out = new Map<number, readonly Neighbor[]>();
  for (const vertex of loop) {
    const inside = (subgraph.out.get(vertex) ?? []).filter(({ to }) => members.has(to));
    out.set(
      vertex,
      trieOrder(inside, ({ to }) => hashes[to]!),
    );
  }
  // Try each starting vertex once. Elle tries the first vertex twice, which does not affect the
  // result.
  for (const start of loop) {
    const found = searchFrom({ order: loop, out }, hashes, start, kind, budget);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Extends `path` by one edge and appends the new paths to `longer`. There may be several, because
 * the edge can count as an anti-dependency, a required relation or an unrestricted relation.
 */
function extend(path: Path, { to, relations }: Neighbor, kind: CycleKind, longer: Path[]): void {
  const { unmet, rwNeeded, rule } = path;
  const antiDependency = rwNeeded > 0 || rule === "one" || rule === "apart" ? RW : 0;
  let required = 0;
  for (const [at, mask] of kind.required.entries()) if ((unmet & (1 << at)) !== 0) required |= mask;
  required &= ~antiDependency;
  if ((relations & antiDependency) !== 0) take(path, to, RW, kind, longer);
  if (rwNeeded > 0 && path.length === 1) return;
  for (const relation of SINGLE_RELATIONS) {
    if ((relations & required & relation) !== 0) take(path, to, relation, kind, longer);
  }
  if (unmet !== 0 && path.length === 1) return;
  const free = relations & kind.free & ~antiDependency & ~required;
  const relation = SINGLE_RELATIONS.find((candidate) => (free & candidate) !== 0);
  if (relation !== undefined) take(path, to, relation, kind, longer);
}

function take(path: Path, to: number, relation: number, kind: CycleKind, longer: Path[]): void {
  let { rwNeeded, rule } = path;
  if ((kind.free & relation) !== 0) {
    if (relation === RW && rwNeeded > 0) rwNeeded--;
    if (rule === "just-taken") rule = "apart";
  } else {
    if (rule !== "one" && rule !== "apart") return;
    rwNeeded = Math.max(0, rwNeeded - 1);
    rule = rule === "one" ? "spent" : "just-taken";
  }
  const settled = kind.required.findIndex(
    (mask, at) => (path.unmet & (1 << at)) !== 0 && (mask & relation) !== 0,
  );
  const unmet = settled < 0 ? path.unmet : path.unmet & ~(1 << settled);
  longer.push({ vertex: to, before: path, length: path.length + 1, unmet, rwNeeded, rule });
}

/** Returns the subgraph of edges with a relation in `mask`, in Elle's traversal order. */
function subgraphOf(
  graph: DependencyGraph,
  hashes: ArrayLike<number>,
  vertices: readonly number[],
  mask: number,
): Subgraph {
  const touched = new Set<number>();
  const out = new Map<number, readonly Neighbor[]>();
  for (const vertex of vertices) {
    const next: Neighbor[] = [];
    for (let e = graph.start[vertex]!; e < graph.start[vertex + 1]!; e++) {
      const relations = graph.relations[e]! & mask;
      if (relations === 0) continue;
      next.push({ to: graph.to[e]!, relations });
      touched.add(graph.to[e]!);
    }
    if (next.length === 0) continue;
    touched.add(vertex);
    out.set(
      vertex,
      trieOrder(next, ({ to }) => hashes[to]!),
    );
  }
  return { order: trieOrder([...touched], (vertex) => hashes[vertex]!), out };
}
