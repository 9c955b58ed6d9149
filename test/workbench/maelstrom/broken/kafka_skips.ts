/**
 * Omits the second message from every third poll. Expected anomaly: `int-poll-skip`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void => {
  let polls = 0;
  kafka(
    mapResponses(node, "poll", (response) => {
      polls += 1;
      if (polls % 3 !== 0) return response;
      const msgs = Object.entries(response["msgs"] as Record<string, unknown[]>);
      return {
        ...response,
        msgs: Object.fromEntries(msgs.map(([key, messages]) => [key, messages.toSpliced(1, 1)])),
      };
    }),
  );
};
