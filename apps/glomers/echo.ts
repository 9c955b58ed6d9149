/**
 * Challenge 1: echoes each request's payload back to the client.
 *
 * @module
 */
import type { Node } from "../../workbench/node/node.ts";

export default (node: Node): void => {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
};
