/**
 * Uses a local counter without the node ID. Expected anomaly: `duplicated`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  let count = 0;
  node.on("generate", () => ({ type: "generate_ok", id: count++ }));
};
