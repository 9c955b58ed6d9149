/**
 * Picks random IDs from a range small enough for birthday collisions. Expected anomaly:
 * `duplicated`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

const IDS = 10_000;

export default (node: Node): void => {
  node.on("generate", () => ({ type: "generate_ok", id: Math.floor(node.random() * IDS) }));
};
