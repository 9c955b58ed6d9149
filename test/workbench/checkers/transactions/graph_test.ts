import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  anyCycle,
  anyNonadjacentCycle,
} from "../../../../workbench/checkers/transactions/any_cycle.ts";
import { components } from "../../../../workbench/checkers/transactions/components.ts";
import { namedCycles } from "../../../../workbench/checkers/transactions/cycles.ts";
import {
  Edges,
  HUB,
  RW,
  WR,
  WW,
  relationsBetween,
  inducedSubgraph,
} from "../../../../workbench/checkers/transactions/graph.ts";
import type { DependencyGraph } from "../../../../workbench/checkers/transactions/graph.ts";

const EDGES = fc.array(fc.tuple(fc.nat(7), fc.nat(7), fc.constantFrom(WW, WR, RW)), {
  maxLength: 24,
});

function graphOf(edges: readonly (readonly [number, number, number])[]): DependencyGraph {
  const all = new Edges(8);
  for (const [from, to, relation] of edges) all.link(from, to, relation);
  return all.graph();
}

/** Computes the transitive closure with Warshall's algorithm. */
function transitiveClosure(graph: DependencyGraph): boolean[][] {
  const all = Array.from({ length: graph.vertices }, (_, v) => v);
  const reached = all.map((from) => all.map((to) => relationsBetween(graph, from, to) !== 0));
  for (const via of all)
    for (const from of all)
      for (const to of all) reached[from]![to] ||= reached[from]![via]! && reached[via]![to]!;
  return reached;
}

test("combines the dependency types of parallel edges and sorts edges by target", async () => {
  const edge = fc.tuple(fc.nat(3), fc.nat(60), fc.constantFrom(WW, WR, RW));
  await fc.assert(
    fc.property(fc.array(edge, { maxLength: 2000, size: "max" }), (added) => {
      const edges = new Edges(61);
      const expected = new Map<number, number>();
      for (const [from, to, relation] of added) {
        edges.add(from, to, relation);
        expected.set(from * 100 + to, (expected.get(from * 100 + to) ?? 0) | relation);
      }
      const { start, to, relations } = edges.graph();
      const found: [number, number][] = [];
      for (let from = 0; from < 61; from++) {
        for (let e = start[from]!; e < start[from + 1]!; e++) {
          found.push([from * 100 + to[e]!, relations[e]!]);
        }
      }
      expect(found).toEqual([...expected].toSorted(([a], [b]) => a - b));
    }),
    { numRuns: 50 },
  );
});

test("inducedSubgraph keeps only the edges that connect the selected vertices", async () => {
  await fc.assert(
    fc.property(EDGES, fc.uniqueArray(fc.nat(7), { minLength: 1 }), (edges, some) => {
      const members = some.toSorted((a, b) => a - b);
      const graph = graphOf(edges);
      const part = inducedSubgraph(graph, members, new Int32Array(8).fill(-1));
      expect(part.vertices).toBe(members.length);
      for (const [at, from] of members.entries()) {
        for (const [index, to] of members.entries()) {
          expect(relationsBetween(part, at, index)).toBe(relationsBetween(graph, from, to));
        }
      }
    }),
  );
});

test("components() returns the sets of mutually reachable vertices", async () => {
  await fc.assert(
    fc.property(EDGES, (edges) => {
      const graph = graphOf(edges);
      const reached = transitiveClosure(graph);
      const expected = reached
        .map((row, from) =>
          row.flatMap((reachable, to) =>
            from === to || (reachable && reached[to]![from]) ? [to] : [],
          ),
        )
        .filter((group, from) => group.length > 1 && group[0] === from);
      expect(components(graph, WW | WR | RW)).toEqual(expected);
    }),
  );
});

test("detects cyclic graphs and reports only real cycles", async () => {
  await fc.assert(
    fc.property(EDGES, (edges) => {
      const graph = graphOf(edges);
      const cycles = [anyCycle(graph, WW | WR | RW), anyNonadjacentCycle(graph, WW | WR)];
      const named = namedCycles(
        graph,
        Array.from({ length: 8 }, (_, v) => v),
        [WW, WR, RW],
      );
      expect(cycles[0] !== undefined).toBe(components(graph, WW | WR | RW).length > 0);
      expect(named.length > 0).toBe(cycles[0] !== undefined);
      for (const cycle of [...cycles, ...named]) {
        for (const [at, from] of (cycle?.vertices ?? []).entries()) {
          const to = cycle!.vertices[(at + 1) % cycle!.vertices.length]!;
          expect(relationsBetween(graph, from, to) & cycle!.relations[at]!).not.toBe(0);
        }
      }
    }),
  );
});

test("anyNonadjacentCycle finds a cycle that passes through a synthetic hub vertex", () => {
  const hub = 3;
  const edges = new Edges(hub + 1);
  edges.add(0, hub, WR);
  edges.add(hub, 1, HUB);
  edges.add(1, 0, RW);
  const cycle = anyNonadjacentCycle(edges.graph(), WW | WR);
  expect(cycle!.vertices.toSorted((a, b) => a - b)).toEqual([0, 1, hub]);
});

/**
 * Returns the names of the cycles found in a ladder graph of 4,000 transactions. This shape is
 * expensive to search. Each vertex links to both vertices of the next rung, and two
 * anti-dependencies lead from top to bottom.
 */
function cyclesOfLadder(extraEdges: readonly (readonly [from: number, to: number])[]): string[] {
  const top = 4000;
  const edges = new Edges(top + 1);
  for (let from = 0; from < top - 2; from++) {
    const next = from - (from % 2) + 2;
    for (const to of [next, next + 1]) edges.add(from, to, WW | RW);
  }
  for (const from of [top - 2, top - 1]) edges.add(from, top, RW);
  for (const to of [0, 1]) edges.add(top, to, RW);
  for (const [from, to] of extraEdges) edges.add(from, to, RW);
  const completions = Array.from({ length: top + 1 }, (_, index) => index);
  return namedCycles(edges.graph(), completions, [WW, WR, RW]).map(({ name }) => name);
}

test("still finds other kinds of cycle when the search for one kind exceeds its budget", () => {
  expect(cyclesOfLadder([])).toEqual(["PL-2.99-cycle-exists", "G2-item"]);
});

test("finds a short cycle in the middle of a large dependency graph", () => {
  expect(cyclesOfLadder([[1402, 1400]])).toContain("G-single-item");
});

test("preserves reachability when all-to-all edges are routed through hub vertices", () => {
  // Connecting 70 sources to 70 targets takes more than 4,096 edges, so synthetic hub vertices are
  // used. Twenty vertices are in both lists.
  const sources = Array.from({ length: 70 }, (_, at) => at);
  const targets = Array.from({ length: 70 }, (_, at) => at + 50);
  const edges = new Edges(120);
  edges.addAll(sources, targets, RW);
  const graph = edges.graph();
  expect(edges.count).toBeLessThan(600);
  for (const from of sources) {
    const reached = new Set<number>();
    const queue = [...graph.to.subarray(graph.start[from], graph.start[from + 1])];
    for (const at of queue) {
      if (at < 120) reached.add(at);
      else queue.push(...graph.to.subarray(graph.start[at], graph.start[at + 1]));
    }
    expect([...reached].toSorted((a, b) => a - b)).toEqual(targets.filter((to) => to !== from));
  }
});
