/**
 * Returns polled messages in reverse order. Expected anomaly: `int-nonmonotonic-poll`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void =>
  kafka(
    mapResponses(node, "poll", (response) => ({
      ...response,
      msgs: Object.fromEntries(
        Object.entries(response["msgs"] as Record<string, unknown[]>).map(([key, messages]) => [
          key,
          messages.toReversed(),
        ]),
      ),
    })),
  );
