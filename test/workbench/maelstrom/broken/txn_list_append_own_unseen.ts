/**
 * Serves reads from the initial snapshot, so a transaction does not see its own appends. Expected
 * anomaly: `internal`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

export default (node: Node): void => {
  const lists = new Map<number, unknown[]>();
  node.on<{ txn: Operation[] }>("txn", ({ body }) => {
    const before = new Map(lists);
    const txn = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") return [f, key, before.get(key) ?? []];
      lists.set(key, [...(lists.get(key) ?? []), value]);
      return operation;
    });
    return { type: "txn_ok", txn };
  });
};
