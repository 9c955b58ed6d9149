/**
 * Generates IDs without coordination. Each ID combines the node ID, a counter and a random number
 * chosen at startup.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  // The counter resets on restart, so the node needs a new prefix each time it starts.
  const generation = `${node.id}-${node.random()}`;
  let count = 0;
  node.on("generate", () => ({ type: "generate_ok", id: `${generation}-${count++}` }));
};
