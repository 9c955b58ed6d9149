/**
 * Derives IDs from the time, so requests in the same millisecond collide. Expected anomaly:
 * `duplicated`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  node.on("generate", () => ({
    type: "generate_ok",
    id: `${node.id}-${Math.floor(node.now())}`,
  }));
};
