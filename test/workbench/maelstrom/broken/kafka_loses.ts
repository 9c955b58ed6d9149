/**
 * A deliberately broken log that acknowledges all messages but omits every tenth message from poll
 * results. Expected anomaly: `lost-write`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

type Messages = Record<string, [offset: number, message: number][]>;

export default (node: Node): void =>
  kafka(
    mapResponses(node, "poll", (response) => ({
      ...response,
      msgs: Object.fromEntries(
        Object.entries(response["msgs"] as Messages).map(([key, messages]) => [
          key,
          messages.filter(([offset]) => offset % 10 !== 3),
        ]),
      ),
    })),
  );
