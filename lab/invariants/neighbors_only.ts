/**
 * Checks that robots send messages only along the edges of the topology.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import type { Graph } from "../../lib/gossip/topology.ts";
import type { SecretMessage, Checker, RobotView } from "./checker.ts";
import { Findings } from "./findings.ts";

export class NeighborsOnly extends Findings implements Checker {
  readonly #graph: Graph;

  constructor(graph: Graph) {
    super("neighbors_only");
    this.#graph = graph;
  }

  sent({ index }: RobotView, to: number, _message: SecretMessage, atMs: number): void {
    const graph = this.#graph;
    // The robots rely on `hasEdge`, so scan instead. Choosing the shorter list keeps hubs cheap.
    const near = graph.degree(to) < graph.degree(index) ? to : index;
    const far = near === to ? index : to;
    for (let k = 0; k < graph.degree(near); k++) if (graph.neighbor(near, k) === far) return;
    const problem = `${robotName(index)} sent a message to ${robotName(to)}, which is not its neighbor`;
    this.report(atMs, index, problem);
  }
}
