/**
 * A deliberately broken set that omits an element from every third read while clients are still
 * adding elements. Expected anomaly: `forgotten`. Maelstrom mistakes this bug for replication lag.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

/** How long reads stay incorrect after the last addition. */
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
