/**
 * A deliberately broken node that returns a message that was never broadcast. Expected anomaly:
 * `phantom`. Maelstrom does not detect this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import broadcast from "../correct/broadcast.ts";

export default (node: Node): void =>
  broadcast(
    mapResponses(node, "read", (response) => ({
      ...response,
      messages: [...(response["messages"] as unknown[]), -1],
    })),
  );
