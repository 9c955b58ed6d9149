/**
 * Resets its ID counter on restart. The bug appears only when nodes are killed. Expected anomaly:
 * `duplicated`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  let count = 0;
  node.on("generate", () => ({ type: "generate_ok", id: `${node.id}-${count++}` }));
};
