/**
 * Stops responding to reads after additions stop. Expected anomaly: `no-final-read`. Maelstrom
 * accepts a run without final reads.
 *
 * @module
 */
import type { Node } from "../../../../lab/node/node.ts";
import { interceptRequests } from "../parts/intercept.ts";
import pnCounter from "../correct/pn_counter.ts";

/** The node stops responding to reads once it has received no `add` request for this long. */
const QUIET_MS = 5000;

export default (node: Node): void => {
  let addedMs = 0;
  const tracked = interceptRequests(node, "add", async (request, handle) => {
    addedMs = node.now();
    return handle(request);
  });
  pnCounter(
    interceptRequests(tracked, "read", async (request, handle) =>
      node.now() > addedMs + QUIET_MS ? undefined : handle(request),
    ),
  );
};
