/**
 * Adds a fabricated element to the reads of every tenth transaction. Expected anomaly:
 * `unwritten-value`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import txnListAppend from "../correct/txn_list_append.ts";
import type { Operation } from "../parts/transactions.ts";

export default (node: Node): void => {
  let requests = 0;
  txnListAppend(
    mapResponses(node, "txn", (response) => {
      requests += 1;
      if (requests % 10 !== 0) return response;
      const txn = (response["txn"] as Operation[]).map(([f, key, value]) => [
        f,
        key,
        f === "r" && Array.isArray(value) ? [...value, -requests] : value,
      ]);
      return { ...response, txn };
    }),
  );
};
