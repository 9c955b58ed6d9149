/**
 * Acknowledges offset commits but omits them from `list_committed_offsets`. Expected anomaly:
 * `committed-backwards`. Maelstrom does not check commits.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void =>
  kafka(mapResponses(node, "list_committed_offsets", (response) => ({ ...response, offsets: {} })));
