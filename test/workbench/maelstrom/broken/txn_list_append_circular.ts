/**
 * Appends immediately but delays reads, so two transactions can observe each other's appends.
 * Expected anomaly: `G1c`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const LATER_MS = 20;

export default (node: Node): void => {
  const lists = new Map<number, unknown[]>();
  node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
    const own = new Map<number, unknown[]>();
    const early = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") return [f, key, own.get(key) ?? null];
      own.set(key, [...(lists.get(key) ?? []), value]);
      lists.set(key, own.get(key)!);
      return operation;
    });
    await node.sleep(node.random() * LATER_MS);
    const txn = early.map(([f, key, value]) => [f, key, value ?? lists.get(key) ?? []]);
    return { type: "txn_ok", txn };
  });
};
