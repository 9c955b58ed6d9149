/**
 * Adds a field that the response schema does not allow. Expected anomaly: `malformed-answer`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"], from: node.id }));
};
