/**
 * Finds a cycle of a given kind by breadth-first search over (transaction, path state) pairs. Each
 * pair is visited once, so the search scales to large components. It skips paths that repeat a
 * transaction and can therefore miss a cycle. In that case, `any_cycle.ts` still detects the
 * violation.
 *
 * @module
 */
import type { Budget } from "../shrink.ts";
import type { CycleKind } from "./cycle_kinds.ts";
import { HUB, RW } from "./graph.ts";
import type { DependencyGraph } from "./graph.ts";

/**
 * Number of states needed to track a path's anti-dependencies: their count (0, 1 or more), combined
 * with whether the last edge was an anti-dependency.
 */
const ANTI_DEPENDENCY_STATES = 6;
const UNSEEN = -1;
const START = -2;

/**
 * Edge budget per start vertex in the first pass. Most cycles are short, so many shallow searches
 * beat a few exhaustive ones in a large component.
 */
const SHALLOW_STEPS = 1000;

/**
 * Searches for cycles, reusing one buffer across searches. The buffer takes four bytes per (vertex,
 * state) pair.
 */
export class StateSearch {
  /** Parent of each search node. All entries are {@linkcode UNSEEN} between searches. */
  #parent = new Int32Array(0);

  /**
   * Returns the vertices of a short cycle of `kind`, each listed once, or undefined if none is
   * found within the budget.
   */
  find(graph: DependencyGraph, kind: CycleKind, budget: Budget): number[] | undefined {
    const states = ANTI_DEPENDENCY_STATES << kind.required.length;
    if (graph.vertices * states > this.#parent.length) {
      this.#parent = new Int32Array(graph.vertices * states).fill(UNSEEN);
    }
    const half = budget.steps / 2;
    for (const [stepsPerStart, reserve] of [
      [SHALLOW_STEPS, half],
      [Infinity, 0],
    ] as const) {
      let isTruncated = false;
      for (let start = 0; start < graph.vertices && budget.steps > reserve; start++) {
        const allotted = Math.min(stepsPerStart, budget.steps);
        const localBudget = { steps: allotted };
        const found = searchFrom(graph, kind, start, states, this.#parent, localBudget);
        budget.steps -= allotted - localBudget.steps;
        if (found !== undefined) return found;
        isTruncated ||= localBudget.steps <= 0;
      }
      if (!isTruncated && budget.steps > reserve) return undefined;
    }
    return undefined;
  }
}

function searchFrom(
  graph: DependencyGraph,
  kind: CycleKind,
  start: number,
  states: number,
  parent: Int32Array,
  budget: Budget,
): number[] | undefined {
  const { antiDependencies } = kind;
  const needed = antiDependencies === "none" ? 0 : antiDependencies === "one" ? 1 : 2;
  const seen = [start * states];
  parent[start * states] = START;
  let result: number[] | undefined;
  for (let head = 0; head < seen.length && result === undefined; head++) {
    const node = seen[head]!;
    const vertex = Math.trunc(node / states);
    for (let e = graph.start[vertex]!; e < graph.start[vertex + 1]!; e++) {
      budget.steps--;
      for (const state of statesAfter(
        node % states,
        graph.relations[e]!,
        kind,
        head === 0 && needed > 0,
      )) {
        const to = graph.to[e]!;
        if (to === start && isAccepting(state, kind, needed))
          result = simplePath(parent, node, states);
        const next = to * states + state;
        if (parent[next] !== UNSEEN) continue;
        parent[next] = node;
        seen.push(next);
      }
      if (result !== undefined || budget.steps <= 0) break;
    }
    if (budget.steps <= 0) break;
  }
  for (const node of seen) parent[node] = UNSEEN;
  return result;
}

/**
 * Returns the possible search states after following an edge. The edge may count either as an
 * anti-dependency or as another relation.
 */
function statesAfter(
  state: number,
  relations: number,
  kind: CycleKind,
  mustBeAnti: boolean,
): number[] {
  const taken = state % ANTI_DEPENDENCY_STATES;
  const met = Math.trunc(state / ANTI_DEPENDENCY_STATES);
  const count = taken >> 1;
  if ((relations & HUB) !== 0) return [state];
  const after: number[] = [];
  const mayTake =
    kind.antiDependencies === "several" ||
    (kind.antiDependencies === "one" && count === 0) ||
    (kind.antiDependencies === "apart" && (taken & 1) === 0);
  if ((relations & RW) !== 0 && mayTake)
    after.push(met * ANTI_DEPENDENCY_STATES + ((Math.min(2, count + 1) << 1) | 1));
  const free = relations & kind.free & ~RW;
  if (free === 0 || mustBeAnti) return after;
  after.push(metAfter(met, free, kind) * ANTI_DEPENDENCY_STATES + (count << 1));
  return after;
}

/**
 * Returns the bitmask `met` after following one more edge. The mask records which required edge
 * types the path contains.
 */
function metAfter(met: number, relations: number, { required }: CycleKind): number {
  return required.reduce(
    (all, mask, at) => ((relations & mask) === 0 ? all : all | (1 << at)),
    met,
  );
}

function isAccepting(state: number, kind: CycleKind, needed: number): boolean {
  const taken = state % ANTI_DEPENDENCY_STATES;
  const met = Math.trunc(state / ANTI_DEPENDENCY_STATES);
  if (met !== (1 << kind.required.length) - 1 || taken >> 1 < needed) return false;
  return kind.antiDependencies !== "apart" || (taken & 1) === 0;
}

/** Returns the path to `node`, or undefined if it repeats a vertex. */
function simplePath(parent: Int32Array, node: number, states: number): number[] | undefined {
  const vertices: number[] = [];
  for (let at = node; at >= 0; at = parent[at]!) vertices.push(Math.trunc(at / states));
  return new Set(vertices).size === vertices.length ? vertices.toReversed() : undefined;
}
