/**
 * Topologies that the broadcast workload suggests to nodes. The graphs match Maelstrom's
 * (src/maelstrom/workload/broadcast.clj in jepsen-io/maelstrom).
 *
 * @module
 */
import { gridNeighbors, lineNeighbors, treeNeighbors } from "../../../lib/gossip/topology.ts";
import type { TopologyName } from "../plan.ts";

/** Neighbors of each node. */
export type Topology = { readonly [node: string]: readonly string[] };

/**
 * Builds the named topology. Neighbors are listed in Maelstrom's order because some programs rely
 * on the first entry.
 *
 * @example
 * ```ts
 * import { topologyOf } from "./topology.ts";
 * console.log(topologyOf("line", ["n0", "n1", "n2"])); // { n0: [ 'n1' ], n1: [ 'n0', 'n2' ], n2: [ 'n1' ] }
 * ```
 */
export function topologyOf(name: TopologyName, nodes: readonly string[]): Topology {
  // Maelstrom omits the only node of a line.
  if (name === "line" && nodes.length < 2) return {};
  return Object.fromEntries(
    nodes.map((node, index) => [node, NEIGHBORS[name](index, nodes.length).map((i) => nodes[i]!)]),
  );
}

const NEIGHBORS: Readonly<Record<TopologyName, (node: number, size: number) => number[]>> = {
  grid: gridNeighbors,
  line: lineNeighbors,
  tree: (node, size) => treeNeighbors(node, size, 2),
  tree2: (node, size) => treeNeighbors(node, size, 2),
  tree3: (node, size) => treeNeighbors(node, size, 3),
  tree4: (node, size) => treeNeighbors(node, size, 4),
  total: (node, size) => Array.from({ length: size - 1 }, (_, i) => (i < node ? i : i + 1)),
};
