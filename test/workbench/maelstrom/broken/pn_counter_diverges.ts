/**
 * Applies every tenth addition locally but neither acknowledges nor replicates it. Each node's
 * total is valid on its own, but the nodes disagree. Expected anomaly: `diverged`. Maelstrom misses
 * this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses, interceptRequests } from "../parts/intercept.ts";
import pnCounter from "../correct/pn_counter.ts";

export default (node: Node): void => {
  let requests = 0;
  let localOnly = 0;
  const silent = interceptRequests(node, "add", async (request, handle) => {
    requests += 1;
    if (requests % 10 !== 0) return handle(request);
    localOnly += Number(request.body["delta"]);
    return undefined;
  });
  pnCounter(
    mapResponses(silent, "read", (response) => ({
      ...response,
      value: Number(response["value"]) + localOnly,
    })),
  );
};
