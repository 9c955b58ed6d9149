/**
 * Short faults that strike while an operator follows a procedure.
 *
 * @module
 */
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { Cancel } from "../../../lib/environment.ts";
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { DeployedNode } from "./deployed_node.ts";
import { breakLink } from "./links.ts";

/** Begins a fault, and returns a function that ends it. `nodes` is in random order and not empty. */
type Disturbance = <App>(
  nodes: readonly DeployedNode<App>[],
  cluster: SimulatedCluster,
  random: Random,
) => Cancel;

export const DISTURBANCES: Readonly<Record<string, Disturbance>> = {
  "packet loss": (_, { network }, random) => {
    const rate = 0.05 + 0.3 * random();
    return network.drop(() => random() < rate);
  },
  "broken link": (nodes, cluster, random) =>
    breakLink(cluster, nodes[0]!.host.name, nodes.at(-1)!.host.name, random() < 0.5),
  // Nodes that start during the partition are on the side of the nodes that are not listed.
  partition: (nodes, { network }, random) =>
    network.partition(
      nodes.slice(0, 1 + randomBelow(random, nodes.length)).map(({ host }) => host.name),
    ),
  pause: ([node]) => {
    node!.pause();
    return () => node!.resume();
  },
};

/** From the start of a procedure to the start of its fault. Most steps take less than a second. */
export const DISTURBANCE_DELAYS_MS = [0, 5, 20, 60, 150, 400, 1500];

/** From a blip to longer than the seed timeout and the detection of a failure. */
export const DISTURBANCE_DURATIONS_MS = [300, 2000, 7000, 15_000];
