/**
 * Writes immediately but delays reads, so two transactions can observe each other's writes.
 * Expected anomaly: `G1c`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const LATER_MS = 20;

export default (node: Node): void => {
  const registers = new Map<number, unknown>();
  node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
    const own = new Map<number, unknown>();
    const early = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") return [f, key, own.get(key) ?? null];
      own.set(key, value);
      registers.set(key, value);
      return operation;
    });
    await node.sleep(node.random() * LATER_MS);
    const txn = early.map(([f, key, value]) => [f, key, value ?? registers.get(key) ?? null]);
    return { type: "txn_ok", txn };
  });
};
