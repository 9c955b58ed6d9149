/**
 * A faulty g-set node that returns the first element twice in every read. Expected anomaly:
 * `duplicated`. Maelstrom misses this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

export default (node: Node): void =>
  gSet(
    mapResponses(node, "read", (response) => {
      const value = response["value"] as unknown[];
      return { ...response, value: [...value.slice(0, 1), ...value] };
    }),
  );
