/**
 * Returns a message that was never sent. Expected anomaly: `phantom`. Maelstrom's checker throws on
 * this history.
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
        Object.entries(response["msgs"] as Record<string, [number, unknown][]>).map(
          ([key, messages]) => [
            key,
            messages.map(([offset, message]) => [offset, offset === 7 ? -1 : message]),
          ],
        ),
      ),
    })),
  );
