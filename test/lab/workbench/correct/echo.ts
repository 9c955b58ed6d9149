/**
 * Returns each payload unchanged.
 *
 * @module
 */
import type { Node } from "../../../../lab/node/node.ts";

export default (node: Node): void => {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
};
