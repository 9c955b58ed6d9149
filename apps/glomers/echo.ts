/**
 * Challenge 1, echo: responds to each request with the value that it contains.
 *
 * @module
 */
import type { Node } from "../../robots/node/node.ts";

export default (node: Node): void => {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
};
