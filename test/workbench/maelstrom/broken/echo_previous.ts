/**
 * Returns the previous request's payload. Expected anomaly: `wrong-echo`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  let previous: unknown = "nothing yet";
  node.on("echo", ({ body }) => {
    const echo = previous;
    previous = body["echo"];
    return { type: "echo_ok", echo };
  });
};
