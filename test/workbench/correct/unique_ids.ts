/**
 * Generates IDs without coordination from the node ID, a random generation ID and a counter.
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";

export default (node: Node): void => {
  // The counter resets on restart, so each generation needs its own prefix.
  const generation = `${node.id}-${node.random()}`;
  let count = 0;
  node.on("generate", () => ({ type: "generate_ok", id: `${generation}-${count++}` }));
};
