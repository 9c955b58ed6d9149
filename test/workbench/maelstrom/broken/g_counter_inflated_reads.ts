/**
 * A deliberately broken counter that returns inflated values while clients are still incrementing
 * it. Expected anomaly: `impossible-read`. Maelstrom misses this bug because it checks only final
 * reads.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import gCounter from "../correct/g_counter.ts";

/** How long reads stay inflated after each addition. */
const QUIET_MS = 5000;

export default (node: Node): void => {
  let addedMs = 0;
  const tracked = mapResponses(node, "add", (response) => {
    addedMs = node.now();
    return response;
  });
  gCounter(
    mapResponses(tracked, "read", (response) => {
      const isQuiet = node.now() > addedMs + QUIET_MS;
      return { ...response, value: Number(response["value"]) + (isQuiet ? 0 : 1000) };
    }),
  );
};
