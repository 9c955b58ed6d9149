/**
 * Serves requests from local state and replicates writes asynchronously. Expected anomaly:
 * `nonlinearizable`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import linKv from "../correct/lin_kv.ts";

export default (node: Node): void =>
  linKv(
    mapResponses(node, "write", (response, { src, body }) => {
      const { key, value } = body;
      if (!node.peers.includes(src))
        for (const peer of node.peers) node.send(peer, { type: "write", key, value });
      return response;
    }),
  );
