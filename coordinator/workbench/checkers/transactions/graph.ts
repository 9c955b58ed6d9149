/**
 * Dependencies of transactions: a directed graph over numbered transactions, in flat arrays with
 * room for millions of edges. An edge has one bit for each of its reasons.
 *
 * @module
 */

export const WW = 1;
export const WR = 2;
export const RW = 4;
export const PROCESS = 8;
export const REALTIME = 16;
/** No reason of its own: leads from a hub on to where the edges into the hub lead. */
export const HUB = 32;
/** An anti-dependency that there is only as real time orders the writes of a key. */
export const RW_REALTIME = 64;

/** The anti-dependencies that a search with these reasons may use. */
export function antiReasons(free: number): number {
  return RW | (free & RW_REALTIME);
}

/** Edges that there is room for at first, and by which room grows at most: what is there is never copied. */
const EDGES_AT_FIRST = 1024;
const EDGES_MORE_MAX = 1 << 18;

/** Edges of one vertex that are sorted by insertion; from more on an array sorts faster. */
const FEW_EDGES = 32;
/** Above all reasons: so a target and its reasons fit into one number. */
const REASONS_END = 128;

/**
 * Above this number of edges from all members of one group to all of another, the edges go through
 * hubs. So a system that answers all reads from the same old state does not cause a graph of
 * quadratic size.
 */
const ALL_TO_ALL_MAX = 4096;

/**
 * Collects edges in any order, also repeatedly, between the vertices 0 … `vertices` - 1. Higher
 * numbers are hubs.
 */
export class Edges {
  readonly #vertices: number;
  #hubs = 0;
  #last = new Chunk(EDGES_AT_FIRST);
  readonly #chunks = [this.#last];
  #count = 0;

  constructor(vertices: number) {
    this.#vertices = vertices;
  }

  get count(): number {
    return this.#count;
  }

  /** `to` depends on `from`, unless they are the same. */
  link(from: number, to: number, why: number): void {
    if (from !== to) this.add(from, to, why);
  }

  /** `to` depends on `from`, even if they are the same. */
  add(from: number, to: number, why: number): void {
    const { room, count } = this.#last;
    if (count === room) {
      this.#last = new Chunk(Math.min(room * 2, EDGES_MORE_MAX));
      this.#chunks.push(this.#last);
    }
    this.#last.add(from, to, why);
    this.#count += 1;
  }

  /** Each of `targets` depends on each of `sources`, but none on itself; both without repetition. */
  addAll(sources: readonly number[], targets: readonly number[], why: number): void {
    if (sources.length * targets.length <= ALL_TO_ALL_MAX) {
      for (const from of sources) for (const to of targets) this.link(from, to, why);
      return;
    }
    // Hub i of the first row leads to the targets up to i, of the second to those from i on.
    const upTo = this.#row(targets, -1);
    const fromOn = this.#row(targets, 1);
    const placeOf = new Map(targets.map((target, at) => [target, at]));
    for (const from of sources) {
      const own = placeOf.get(from) ?? targets.length;
      if (own > 0) this.add(from, upTo + own - 1, why);
      if (own < targets.length - 1) this.add(from, fromOn + own + 1, why);
    }
  }

  #row(targets: readonly number[], neighbor: 1 | -1): number {
    const first = this.#vertices + this.#hubs;
    this.#hubs += targets.length;
    for (const [at, target] of targets.entries()) {
      this.add(first + at, target, HUB);
      const next = at + neighbor;
      if (next >= 0 && next < targets.length) this.add(first + at, first + next, HUB);
    }
    return first;
  }

  graph(): Graph {
    const vertices = this.#vertices + this.#hubs;
    // Where the edges of each vertex begin, and while they are filled in, where the next one goes.
    const start = new Int32Array(vertices + 1);
    for (const { from, count } of this.#chunks) {
      for (let i = 0; i < count; i++) start[from[i]! + 1]!++;
    }
    for (let v = 0; v < vertices; v++) start[v + 1]! += start[v]!;
    const to = new Int32Array(this.#count);
    const why = new Uint8Array(this.#count);
    for (const chunk of this.#chunks) {
      for (let i = 0; i < chunk.count; i++) {
        const at = start[chunk.from[i]!]!++;
        to[at] = chunk.to[i]!;
        why[at] = chunk.why[i]!;
      }
    }
    // Now each is the start of the next vertex's edges.
    start.copyWithin(1, 0, vertices);
    start[0] = 0;
    let edges = 0;
    for (let v = 0; v < vertices; v++) {
      const first = start[v]!;
      const end = start[v + 1]!;
      sortByTarget(to, why, first, end);
      start[v] = edges;
      for (let e = first; e < end; e++) {
        if (edges > start[v]! && to[edges - 1] === to[e]) {
          why[edges - 1]! |= why[e]!;
          continue;
        }
        to[edges] = to[e]!;
        why[edges++] = why[e]!;
      }
    }
    start[vertices] = edges;
    return { vertices, start, to: to.subarray(0, edges), why: why.subarray(0, edges) };
  }
}

/** A block of collected edges. */
class Chunk {
  readonly room: number;
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly why: Uint8Array;
  count = 0;

  constructor(room: number) {
    this.room = room;
    this.from = new Int32Array(room);
    this.to = new Int32Array(room);
    this.why = new Uint8Array(room);
  }

  add(from: number, to: number, why: number): void {
    this.from[this.count] = from;
    this.to[this.count] = to;
    this.why[this.count++] = why;
  }
}

/** Sorts the edges from `first` up to, without, `end`. */
function sortByTarget(to: Int32Array, why: Uint8Array, first: number, end: number): void {
  if (end - first > FEW_EDGES) {
    const packed = Float64Array.from({ length: end - first }, (_, i) => {
      return to[first + i]! * REASONS_END + why[first + i]!;
    }).sort();
    for (const [i, edge] of packed.entries()) {
      to[first + i] = Math.floor(edge / REASONS_END);
      why[first + i] = edge % REASONS_END;
    }
    return;
  }
  for (let e = first + 1; e < end; e++) {
    const target = to[e]!;
    const reason = why[e]!;
    let at = e;
    for (; at > first && to[at - 1]! > target; at--) {
      to[at] = to[at - 1]!;
      why[at] = why[at - 1]!;
    }
    to[at] = target;
    why[at] = reason;
  }
}

/** The edges of `v` are those from `start[v]` up to, without, `start[v + 1]`, by ascending target. */
export interface Graph {
  readonly vertices: number;
  readonly start: Int32Array;
  readonly to: Int32Array;
  readonly why: Uint8Array;
}

/** All reasons why `to` depends on `from`; 0 when it does not. */
export function reasons(graph: Graph, from: number, to: number): number {
  let low = graph.start[from]!;
  let high = graph.start[from + 1]!;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (graph.to[middle]! < to) low = middle + 1;
    else high = middle;
  }
  return low < graph.start[from + 1]! && graph.to[low] === to ? graph.why[low]! : 0;
}

/**
 * The graph restricted to `members`, which must ascend; each is numbered by its place in that list.
 * `place` is scratch memory, as long as the graph and filled with -1, and is restored. Needs no
 * more memory than the result.
 */
export function restricted(graph: Graph, members: readonly number[], place: Int32Array): Graph {
  const vertices = members.length;
  for (let at = 0; at < vertices; at++) place[members[at]!] = at;
  const start = new Int32Array(vertices + 1);
  for (let at = 0; at < vertices; at++) {
    let inside = start[at]!;
    for (let e = graph.start[members[at]!]!; e < graph.start[members[at]! + 1]!; e++) {
      if (place[graph.to[e]!]! >= 0) inside++;
    }
    start[at + 1] = inside;
  }
  const to = new Int32Array(start[vertices]!);
  const why = new Uint8Array(start[vertices]!);
  let edges = 0;
  for (const member of members) {
    // Targets keep their order, because members ascend.
    for (let e = graph.start[member]!; e < graph.start[member + 1]!; e++) {
      const target = place[graph.to[e]!]!;
      if (target < 0) continue;
      to[edges] = target;
      why[edges++] = graph.why[e]!;
    }
  }
  for (const member of members) place[member] = -1;
  return { vertices, start, to, why };
}
