/**
 * A deliberately broken node that exposes a transaction's intermediate writes. Expected anomaly:
 * `G1b` (intermediate read).
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const STEP_MS = 10;

export default (node: Node): void => {
  const registers = new Map<number, unknown>();
  node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
    const own = new Map<number, unknown>();
    const txn: Operation[] = [];
    for (const [f, key, value] of body.txn) {
      if (f === "w") {
        own.set(key, value);
        registers.set(key, value);
      }
      txn.push([f, key, own.get(key) ?? registers.get(key) ?? null]);
      await node.sleep(STEP_MS);
    }
    return { type: "txn_ok", txn };
  });
};
