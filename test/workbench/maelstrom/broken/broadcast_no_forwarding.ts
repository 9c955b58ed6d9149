/**
 * Stores client messages but never forwards them. Expected anomaly: `lost`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  const known: unknown[] = [];
  node.on("topology", () => ({ type: "topology_ok" }));
  node.on<{ message: unknown }>("broadcast", ({ body }) => {
    known.push(body.message);
    return { type: "broadcast_ok" };
  });
  node.on("read", () => ({ type: "read_ok", messages: known }));
};
