/**
 * Sends each element to its peers only once and never retransmits it. Expected anomaly: `lost`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  const elements = new Set<unknown>();
  node.on<{ element: unknown }>("add", ({ body: { element } }) => {
    elements.add(element);
    for (const peer of node.peers) node.send(peer, { type: "learn", element });
    return { type: "add_ok" };
  });
  node.on<{ element: unknown }>("learn", ({ body }) => void elements.add(body.element));
  node.on("read", () => ({ type: "read_ok", value: [...elements] }));
};
