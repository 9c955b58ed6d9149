/**
 * Throws on its tenth request. Expected anomaly: `crash`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  let requests = 0;
  node.on("echo", ({ body }) => {
    requests += 1;
    if (requests === 10) throw new Error("crash on tenth request");
    return { type: "echo_ok", echo: body["echo"] };
  });
};
