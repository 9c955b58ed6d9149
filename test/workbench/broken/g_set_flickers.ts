/**
 * Omits an element from every third read until additions stop. Expected anomaly: `forgotten`.
 * Maelstrom treats this as replication lag.
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

/** Time after the last addition at which reads become correct. */
const QUIET_MS = 5000;

export default (node: Node): void => {
  let addedMs = 0;
  let reads = 0;
  const tracked = mapResponses(node, "add", (response) => {
    addedMs = node.now();
    return response;
  });
  gSet(
    mapResponses(tracked, "read", (response) => {
      reads += 1;
      if (reads % 3 !== 0 || node.now() > addedMs + QUIET_MS) return response;
      return { ...response, value: (response["value"] as unknown[]).slice(1) };
    }),
  );
};
