/**
 * Reports an existing key as missing on every tenth read. Expected anomaly: `nonlinearizable`.
 * Maelstrom misses this bug because it ignores failed operations.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import proxy from "../correct/lin_kv_proxy.ts";

export default (node: Node): void => {
  let reads = 0;
  proxy(
    mapResponses(node, "read", (response) => {
      reads += 1;
      if (reads % 10 === 0) throw node.error("key-does-not-exist");
      return response;
    }),
  );
};
