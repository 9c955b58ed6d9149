/**
 * Serves read-only transactions from a stale snapshot, which is serializable but not strictly
 * serializable. Expected anomaly: `G-single-item-realtime`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const SNAPSHOT_MS = 200;

export default (node: Node): void => {
  const lists = new Map<number, readonly unknown[]>();
  let snapshot = new Map(lists);
  node.every(SNAPSHOT_MS, () => {
    snapshot = new Map(lists);
  });
  node.on<{ txn: Operation[] }>("txn", ({ body }) => {
    const isReading = body.txn.every(([f]) => f === "r");
    const txn = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      const list = lists.get(key) ?? [];
      if (f === "r") return [f, key, isReading ? (snapshot.get(key) ?? []) : list];
      lists.set(key, [...list, value]);
      return operation;
    });
    return { type: "txn_ok", txn };
  });
};
