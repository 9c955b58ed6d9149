/**
 * Topologies that the broadcast workload suggests to nodes. The graphs match Maelstrom's
 * (src/maelstrom/workload/broadcast.clj in jepsen-io/maelstrom).
 *
 * @module
 */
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
  return GRAPHS[name](nodes);
}

const GRAPHS: Readonly<Record<TopologyName, (nodes: readonly string[]) => Topology>> = {
  grid,
  line,
  tree: (nodes) => tree(nodes, 2),
  tree2: (nodes) => tree(nodes, 2),
  tree3: (nodes) => tree(nodes, 3),
  tree4: (nodes) => tree(nodes, 4),
  total: (nodes) => graph(nodes, (index) => [...nodes.keys()].filter((other) => other !== index)),
};

/**
 * Builds a roughly square grid whose last row may be shorter. Each node's neighbors are listed in
 * this order: below, above, right, left.
 */
function grid(nodes: readonly string[]): Topology {
  const side = Math.ceil(Math.sqrt(nodes.length));
  return graph(nodes, (index) => [
    index + side,
    index - side,
    ...((index + 1) % side === 0 ? [] : [index + 1]),
    ...(index % side === 0 ? [] : [index - 1]),
  ]);
}

/**
 * Builds a topology that connects the nodes in a line. As in Maelstrom, the topology is empty if
 * there is only one node.
 */
function line(nodes: readonly string[]): Topology {
  return nodes.length < 2 ? {} : graph(nodes, (index) => [index - 1, index + 1]);
}

/**
 * Builds a tree, filling it level by level. Each node lists its parent first and then its children.
 */
function tree(nodes: readonly string[], branches: number): Topology {
  return graph(nodes, (index) => [
    ...(index === 0 ? [] : [Math.floor((index - 1) / branches)]),
    ...Array.from({ length: branches }, (_, child) => index * branches + 1 + child),
  ]);
}

/** Builds a topology from neighbor indexes, skipping indexes that are out of range. */
function graph(nodes: readonly string[], neighbors: (index: number) => Iterable<number>): Topology {
  return Object.fromEntries(
    nodes.map((node, index) => [
      node,
      Array.from(neighbors(index), (other) => nodes[other]).filter((other) => other !== undefined),
    ]),
  );
}
