/**
 * Ignores the requested offset and always polls from 0. Expected anomaly: `nonmonotonic-poll`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { interceptRequests } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void =>
  kafka(
    interceptRequests(node, "poll", async (request, handle) => {
      const keys = Object.keys(request.body["offsets"] as Record<string, number>);
      const offsets = Object.fromEntries(keys.map((key) => [key, 0]));
      return handle({ ...request, body: { ...request.body, offsets } });
    }),
  );
