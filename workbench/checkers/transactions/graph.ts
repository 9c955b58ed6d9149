/**
 * The transaction dependency graph, stored in flat arrays to scale to millions of edges. Each edge
 * has a bitmask of relations.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";

export const WW = 1;
export const WR = 2;
export const RW = 4;
export const PROCESS = 8;
export const REALTIME = 16;
/**
 * Marks an edge that leaves a hub (a synthetic vertex). A path keeps its dependency type when it
 * passes through a hub.
 */
export const HUB = 32;

/**
 * Capacity of the first chunk of edges. The graph grows by adding chunks, so existing edges are
 * never copied.
 */
const INITIAL_CHUNK_EDGES = 1024;
const CHUNK_EDGES_MAX = 1 << 18;

/**
 * Maximum number of edges to sort with insertion sort. The built-in sort is faster for longer
 * lists.
 */
const INSERTION_SORT_MAX = 32;
/**
 * Exclusive upper bound on an edge's relation bitmask. Used to pack the edge's target vertex and
 * bitmask into one number.
 */
const RELATIONS_END = 64;

/**
 * Maximum number of direct edges between two groups of transactions. Larger groups are connected
 * through synthetic hub vertices, so that the edge count does not grow quadratically. This matters
 * when many transactions read the same stale state.
 */
const ALL_TO_ALL_MAX = 4096;

/**
 * Graph builder that accepts edges in any order and allows duplicates. Synthetic hub vertices are
 * numbered after the regular vertices.
 */
export class Edges {
  readonly #vertices: number;
  #hubs = 0;
  #last = new Chunk(INITIAL_CHUNK_EDGES);
  readonly #chunks = [this.#last];
  #count = 0;

  constructor(vertices: number) {
    this.#vertices = vertices;
  }

  get count(): number {
    return this.#count;
  }

  /** Adds an edge, ignoring self-loops. */
  link(from: number, to: number, relations: number): void {
    if (from !== to) this.add(from, to, relations);
  }

  /** Adds an edge, allowing self-loops. */
  add(from: number, to: number, relations: number): void {
    const { capacity, count } = this.#last;
    if (count === capacity) {
      this.#last = new Chunk(Math.min(capacity * 2, CHUNK_EDGES_MAX));
      this.#chunks.push(this.#last);
    }
    this.#last.add(from, to, relations);
    this.#count += 1;
  }

  /**
   * Adds an edge from every source to every target, except self-loops. Neither list may contain
   * duplicates.
   */
  addAll(sources: readonly number[], targets: readonly number[], relations: number): void {
    if (sources.length * targets.length <= ALL_TO_ALL_MAX) {
      for (const from of sources) for (const to of targets) this.link(from, to, relations);
      return;
    }
    // Build two chains of synthetic vertices. In the first, vertex i leads to targets 0 through i.
    // In the second, it leads to all targets from i onward.
    const upTo = this.#addHubChain(targets, -1);
    const fromOn = this.#addHubChain(targets, 1);
    const indexOf = new Map(targets.map((target, at) => [target, at]));
    for (const from of sources) {
      const own = indexOf.get(from) ?? targets.length;
      if (own > 0) this.add(from, upTo + own - 1, relations);
      if (own < targets.length - 1) this.add(from, fromOn + own + 1, relations);
    }
  }

  #addHubChain(targets: readonly number[], neighbor: 1 | -1): number {
    const first = this.#vertices + this.#hubs;
    this.#hubs += targets.length;
    for (const [at, target] of targets.entries()) {
      this.add(first + at, target, HUB);
      const next = at + neighbor;
      if (next >= 0 && next < targets.length) this.add(first + at, first + next, HUB);
    }
    return first;
  }

  graph(): DependencyGraph {
    const vertices = this.#vertices + this.#hubs;
    // Holds the offset of each vertex's first edge. The offsets also serve as write cursors while
    // the edges are filled in.
    const start = new Int32Array(vertices + 1);
    for (const { from, count } of this.#chunks) {
      for (let i = 0; i < count; i++) start[from[i]! + 1]!++;
    }
    for (let v = 0; v < vertices; v++) start[v + 1]! += start[v]!;
    const to = new Int32Array(this.#count);
    const relations = new Uint8Array(this.#count);
    for (const chunk of this.#chunks) {
      for (let i = 0; i < chunk.count; i++) {
        const at = start[chunk.from[i]!]!++;
        to[at] = chunk.to[i]!;
        relations[at] = chunk.relations[i]!;
      }
    }
    // Each cursor now points to the next vertex's first edge, so shift the array by one to restore
    // the start offsets.
    start.copyWithin(1, 0, vertices);
    start[0] = 0;
    let edges = 0;
    for (let v = 0; v < vertices; v++) {
      const first = start[v]!;
      const end = start[v + 1]!;
      sortByTarget(to, relations, first, end);
      start[v] = edges;
      for (let e = first; e < end; e++) {
        if (edges > start[v]! && to[edges - 1] === to[e]) {
          relations[edges - 1]! |= relations[e]!;
          continue;
        }
        to[edges] = to[e]!;
        relations[edges++] = relations[e]!;
      }
    }
    start[vertices] = edges;
    return { vertices, start, to: to.subarray(0, edges), relations: relations.subarray(0, edges) };
  }
}

/** A block of collected edges. */
class Chunk {
  readonly capacity: number;
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly relations: Uint8Array;
  count = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
    this.from = new Int32Array(capacity);
    this.to = new Int32Array(capacity);
    this.relations = new Uint8Array(capacity);
  }

  add(from: number, to: number, relations: number): void {
    this.from[this.count] = from;
    this.to[this.count] = to;
    this.relations[this.count++] = relations;
  }
}

/** Sorts the edges in `[first, end)` by target. */
function sortByTarget(to: Int32Array, relations: Uint8Array, first: number, end: number): void {
  if (end - first > INSERTION_SORT_MAX) {
    const packed = Float64Array.from({ length: end - first }, (_, i) => {
      return to[first + i]! * RELATIONS_END + relations[first + i]!;
    }).sort();
    for (const [i, edge] of packed.entries()) {
      to[first + i] = Math.floor(edge / RELATIONS_END);
      relations[first + i] = edge % RELATIONS_END;
    }
    return;
  }
  for (let e = first + 1; e < end; e++) {
    const target = to[e]!;
    const mask = relations[e]!;
    let at = e;
    for (; at > first && to[at - 1]! > target; at--) {
      to[at] = to[at - 1]!;
      relations[at] = relations[at - 1]!;
    }
    to[at] = target;
    relations[at] = mask;
  }
}

/**
 * A graph in compressed sparse row format. The edges of `v` are `[start[v], start[v + 1])`, sorted
 * by target.
 */
export interface DependencyGraph {
  readonly vertices: number;
  readonly start: Int32Array;
  readonly to: Int32Array;
  readonly relations: Uint8Array;
}

/** Returns the relation mask of the edge from `from` to `to`, or 0 if there is no edge. */
export function relationsBetween(graph: DependencyGraph, from: number, to: number): number {
  const start = graph.start[from]!;
  const end = graph.start[from + 1]!;
  const edge = start + binarySearch(end - start, (i) => graph.to[start + i]! >= to);
  return edge < end && graph.to[edge] === to ? graph.relations[edge]! : 0;
}

/**
 * Returns the subgraph induced by `members`, which must be sorted. Each vertex is renumbered to its
 * index in `members`. No temporary memory is allocated.
 *
 * @param newIndex Scratch array that must contain -1 for each vertex. It is restored before the
 *   function returns.
 */
export function inducedSubgraph(
  graph: DependencyGraph,
  members: readonly number[],
  newIndex: Int32Array,
): DependencyGraph {
  const vertices = members.length;
  for (let at = 0; at < vertices; at++) newIndex[members[at]!] = at;
  const start = new Int32Array(vertices + 1);
  for (let at = 0; at < vertices; at++) {
    let inside = start[at]!;
    for (let e = graph.start[members[at]!]!; e < graph.start[members[at]! + 1]!; e++) {
      if (newIndex[graph.to[e]!]! >= 0) inside++;
    }
    start[at + 1] = inside;
  }
  const to = new Int32Array(start[vertices]!);
  const relations = new Uint8Array(start[vertices]!);
  let edges = 0;
  for (const member of members) {
    // Each vertex's edges stay sorted by target after renumbering, because `members` is sorted.
    for (let e = graph.start[member]!; e < graph.start[member + 1]!; e++) {
      const target = newIndex[graph.to[e]!]!;
      if (target < 0) continue;
      to[edges] = target;
      relations[edges++] = graph.relations[e]!;
    }
  }
  for (const member of members) newIndex[member] = -1;
  return { vertices, start, to, relations };
}
