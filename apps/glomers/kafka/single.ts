/**
 * Kafka on one node (challenge 5a). Logs are kept in memory, and offsets are consecutive.
 *
 * @module
 */
import type { Node } from "../../../workbench/node/node.ts";
import { KeyLogs } from "./logs.ts";
import { commitPastEndError, serveLogs } from "./requests.ts";

export default (node: Node): void => {
  const logs = new KeyLogs();
  serveLogs(node, {
    send: (key, message) => logs.append(key, message),
    poll: (offsets) => logs.poll(offsets),
    commit(offsets) {
      if (!logs.commitAll(offsets)) throw commitPastEndError(node);
    },
    committed: (keys) => logs.committedOf(keys),
  });
};
