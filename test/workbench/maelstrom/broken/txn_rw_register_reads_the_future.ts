/**
 * Writes immediately but delays reads. Two read-then-write transactions can each read the other's
 * value, so each version appears to precede the other. Expected anomaly: `cyclic-versions`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const LATER_MS = 100;

export default (node: Node): void => {
  /** All values of each register, in write order. */
  const written = new Map<number, { readonly value: unknown; readonly by: Operation[] }[]>();
  node.on<{ txn: Operation[] }>("txn", async ({ body: { txn: by } }) => {
    for (const [f, key, value] of by)
      if (f === "w") written.set(key, [...(written.get(key) ?? []), { value, by }]);
    await node.sleep(node.random() * LATER_MS);
    const own = new Map<number, unknown>();
    const txn = by.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") {
        const others = written.get(key)?.findLast((write) => write.by !== by);
        return [f, key, own.get(key) ?? others?.value ?? null];
      }
      own.set(key, value);
      return operation;
    });
    return { type: "txn_ok", txn };
  });
};
