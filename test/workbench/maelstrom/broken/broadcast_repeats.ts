/**
 * Does not deduplicate messages that the network delivers twice. Expected anomaly: `duplicated`.
 * Maelstrom misses this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  const known: unknown[] = [];
  node.on("topology", () => ({ type: "topology_ok" }));
  node.on<{ message: unknown }>("broadcast", ({ body: { message } }) => {
    known.push(message);
    for (const peer of node.peers) node.send(peer, { type: "gossip", message });
    return { type: "broadcast_ok" };
  });
  node.on<{ message: unknown }>("gossip", ({ body }) => void known.push(body.message));
  node.on("read", () => ({ type: "read_ok", messages: known }));
};
