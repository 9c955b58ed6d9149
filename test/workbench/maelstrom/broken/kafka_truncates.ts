/**
 * Returns only the first few messages of each log. Expected anomaly: `unseen`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

const SHOWN = 5;

export default (node: Node): void =>
  kafka(
    mapResponses(node, "poll", (response) => ({
      ...response,
      msgs: Object.fromEntries(
        Object.entries(response["msgs"] as Record<string, [number, unknown][]>).map(
          ([key, messages]) => [key, messages.filter(([offset]) => offset < SHOWN)],
        ),
      ),
    })),
  );
