/**
 * Returns only the newest messages. Expected anomalies: `forgotten` and `lost`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import broadcast from "../correct/broadcast.ts";

const KEPT = 20;

export default (node: Node): void =>
  broadcast(
    mapResponses(node, "read", (response) => ({
      ...response,
      messages: (response["messages"] as unknown[]).slice(-KEPT),
    })),
  );
