/** Tests that graphs are laid out untangled, inside the canvas, and the same way each time. */
import { expect, it } from "vitest";

import {
  buildGraph,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
} from "../../../lib/gossip/topology.ts";
import { topologyMetadata } from "../../../ui/recording/run_metadata.ts";
import { fitGraph, type GraphLayout, layOutGraph } from "../../../ui/web/client/graph_layout.ts";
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
