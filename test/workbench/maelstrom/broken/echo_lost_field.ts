/**
 * Omits the `echo` field from its responses. Expected anomaly: `malformed-answer`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  node.on("echo", () => ({ type: "echo_ok" }));
};
