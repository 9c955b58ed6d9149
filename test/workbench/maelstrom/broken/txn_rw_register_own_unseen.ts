/**
 * Serves reads from the initial snapshot, so a transaction does not see its own writes. Expected
 * anomaly: `unseen-own-write`. Maelstrom misses this bug at the read uncommitted and read committed
 * levels.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

export default (node: Node): void => {
  const registers = new Map<number, unknown>();
  node.on<{ txn: Operation[] }>("txn", ({ body }) => {
    const before = new Map(registers);
    const txn = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") return [f, key, before.get(key) ?? null];
      registers.set(key, value);
      return operation;
    });
    return { type: "txn_ok", txn };
  });
};
