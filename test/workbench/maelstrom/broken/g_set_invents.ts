/**
 * Returns an element that has not been added yet. Expected anomaly: `phantom`. Maelstrom misses
 * this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

export default (node: Node): void =>
  gSet(
    mapResponses(node, "read", (response) => {
      const value = response["value"] as number[];
      return { ...response, value: [...value, Math.max(0, ...value) + 10] };
    }),
  );
