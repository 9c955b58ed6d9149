/**
 * Proxies requests to the `lin-kv` service, so it is linearizable with any number of nodes.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  for (const type of ["read", "write", "cas"]) {
    node.on(type, async ({ body }) => {
      const { msg_id: _, ...request } = body;
      const { in_reply_to: __, msg_id: ___, ...response } = await node.rpc("lin-kv", request);
      return response;
    });
  }
};
