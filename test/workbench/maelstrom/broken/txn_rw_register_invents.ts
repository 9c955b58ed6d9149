/**
 * A deliberately broken node that occasionally returns a value that was never written. Expected
 * anomaly: `unwritten-value`. Maelstrom does not detect this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import txnRwRegister from "../correct/txn_rw_register_available.ts";
import type { Operation } from "../parts/transactions.ts";

export default (node: Node): void => {
  let requests = 0;
  txnRwRegister(
    mapResponses(node, "txn", (response, { body }) => {
      const [first] = body["txn"] as Operation[];
      requests += 1;
      if (requests % 10 !== 0 || first?.[0] !== "r") return response;
      const [, ...others] = response["txn"] as Operation[];
      return { ...response, txn: [["r", first[1], -requests], ...others] };
    }),
  );
};
