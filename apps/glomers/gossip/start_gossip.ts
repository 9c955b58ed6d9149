/**
 * Replicates a CRDT over the messages of a Maelstrom node.
 *
 * @module
 */
import type { Entries } from "../../../crdt/types/entries.ts";
import type { Node } from "../../../workbench/node/node.ts";
import { DiskJournal } from "../../../lib/storage/disk_journal.ts";
import { ClusterClock } from "./cluster_clock.ts";
import { type Gossip, type GossipOptions, gossipOver } from "../../../crdt/gossip/gossip.ts";
import { NodeTransport, RobotNames } from "./node_transport.ts";

/**
 * Replicates `state` across the cluster that `node` belongs to. No other code may call `watch()` on
 * the state. If the data type identifies writers by name, the node must use a new name after each
 * restart (see generation_name.ts).
 *
 * @throws InvalidValueError if an option is invalid or the strategy does not support this data
 *   type.
 */
export function startGossip(node: Node, state: Entries, options: GossipOptions = {}): Gossip {
  const clock = new ClusterClock(() => node.now());
  const names = new RobotNames(node.ids);
  const environment = {
    transport: new NodeTransport(node, names, clock),
    robots: names.robots,
    nowMs: () => clock.now(),
    random: () => node.random(),
    after: node.after.bind(node),
    every: node.every.bind(node),
    log: node.log.bind(node),
    ...(options.isPersistent && { journal: new DiskJournal(node.disk, "entries") }),
  };
  return gossipOver(environment, state, options);
}
