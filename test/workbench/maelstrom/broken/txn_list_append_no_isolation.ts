/**
 * Interleaves the steps of concurrent transactions without isolation, which causes `G0` and other
 * anomalies.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const STEP_MS = 20;

export default (node: Node): void => {
  const lists = new Map<number, unknown[]>();
  node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
    const txn: Operation[] = [];
    for (const [f, key, value] of body.txn) {
      await node.sleep(node.random() * STEP_MS);
      const list = lists.get(key) ?? [];
      if (f === "append") lists.set(key, [...list, value]);
      txn.push([f, key, f === "r" ? list : value]);
    }
    return { type: "txn_ok", txn };
  });
};
