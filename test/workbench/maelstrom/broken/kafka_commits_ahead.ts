/**
 * Reports committed offsets beyond the end of the log. Expected anomaly: `committed-unsent`.
 * Maelstrom does not check commits.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void =>
  kafka(
    mapResponses(node, "list_committed_offsets", (response) => ({
      ...response,
      offsets: Object.fromEntries(
        Object.entries(response["offsets"] as Record<string, number>).map(([key, offset]) => [
          key,
          offset + 1000,
        ]),
      ),
    })),
  );
