/**
 * Starts every third poll past the requested offset. Expected anomaly: `poll-skip`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { interceptRequests } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void => {
  let polls = 0;
  kafka(
    interceptRequests(node, "poll", async (request, handle) => {
      polls += 1;
      if (polls % 3 !== 0) return handle(request);
      const requested = Object.entries(request.body["offsets"] as Record<string, number>);
      const offsets = Object.fromEntries(requested.map(([key, offset]) => [key, offset + 2]));
      return handle({ ...request, body: { ...request.body, offsets } });
    }),
  );
};
