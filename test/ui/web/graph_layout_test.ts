/** Tests that graphs are laid out untangled, inside the canvas, and the same way each time. */
import { expect, it } from "vitest";

import {
  buildGraph,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
} from "../../../lib/gossip/topology.ts";
import { topologyMetadata } from "../../../ui/recording/run_metadata.ts";
import {
  fitGraph,
  type GraphLayout,
  layOutGraph,
  OverlayLayout,
} from "../../../ui/web/client/graph_layout.ts";
import type { DrawnGraph } from "../../../ui/web/client/run.ts";

function graphOf(name: GeneratedTopology["name"], robots: number): DrawnGraph {
  const topology = { name, parameters: TOPOLOGY_DEFAULTS[name] };
  return topologyMetadata(topology, buildGraph(topology, robots, "1"), robots)!.graph!;
}

function crossingsOf({ points, edges }: GraphLayout): number {
  const side = (a: number, b: number, c: number): number =>
    (points[b]!.x - points[a]!.x) * (points[c]!.y - points[a]!.y) -
    (points[b]!.y - points[a]!.y) * (points[c]!.x - points[a]!.x);
  return edges.flatMap(([a, b], i) =>
    edges
      .slice(0, i)
      .filter(([c, d]) => side(a, b, c) * side(a, b, d) < 0 && side(c, d, a) * side(c, d, b) < 0),
  ).length;
}

it.each(["line", "ring", "star", "grid", "tree"] as const)(
  "draws a %s without crossings, inside the canvas",
  (name) => {
    for (const robots of [1, 2, 3, 10, 50, 100, 300]) {
      const layout = layOutGraph(graphOf(name, robots));
      expect([robots, crossingsOf(layout)]).toEqual([robots, 0]);
      const { x, y, radius } = fitGraph(layout, 600, 400);
      expect(layout.spacing).toBeGreaterThan(0.01);
      expect(Math.max(...x.map(Math.abs)) + radius).toBeLessThan(300);
      expect(Math.max(...y.map(Math.abs)) + radius).toBeLessThan(200);
    }
  },
);

it.each(["line", "ring", "grid"] as const)(
  "untangles a %s from an edge list with shuffled nodes",
  (name) => {
    for (const robots of [10, 50, 200]) {
      const shuffled = (robot: number): number => (37 * robot + 3) % robots;
      const neighbors: number[][] = [];
      for (const [robot, others] of graphOf(name, robots).neighbors.entries())
        neighbors[shuffled(robot)] = others.map(shuffled);
      expect([robots, crossingsOf(layOutGraph({ name: "file", neighbors }))]).toEqual([robots, 0]);
    }
  },
);

it("lays out a random graph the same way each time", () => {
  const graph = graphOf("scale-free", 50);
  expect(layOutGraph(graph)).toEqual(layOutGraph(graph));
});

it("untangles an overlay that becomes another ring while it plays", () => {
  const overlay = new OverlayLayout();
  overlay.at(
    0,
    31,
    Array.from({ length: 31 }, (_, i) => [i, (i + 1) % 31]),
  );
  const edges = Array.from({ length: 31 }, (_, i) => [i, (i + 7) % 31] as const);
  for (let round = 1; round < 10; round++) overlay.at(round, 31, edges);
  expect(crossingsOf({ ...overlay.at(10, 31, edges), edges })).toBe(0);
});

it("keeps the robots of a split overlay large enough for their names", () => {
  const edges = Array.from({ length: 12 }, (_, i) => [i, i % 6 === 5 ? i - 5 : i + 1] as const);
  const overlay = new OverlayLayout();
  for (let round = 0; round < 50; round++)
    expect(fitGraph(overlay.at(round, 18, edges), 600, 600).radius).toBeGreaterThan(12);
});

it("moves an overlay's robots only a little from one frame to the next", () => {
  const ring = Array.from({ length: 20 }, (_, i) => [i, (i + 1) % 20] as const);
  const overlay = new OverlayLayout();
  const before = structuredClone(overlay.at(0, 20, ring).points);
  const { points } = overlay.at(0.05, 20, [...ring, [0, 10]]);
  const moves = points.map(({ x, y }, i) => Math.hypot(x - before[i]!.x, y - before[i]!.y));
  expect(Math.max(...moves)).toBeGreaterThan(0);
  expect(Math.max(...moves)).toBeLessThan(10);
});
