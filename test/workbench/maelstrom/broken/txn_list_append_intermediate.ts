/**
 * A deliberately broken node that runs write transactions one at a time but lets read-only
 * transactions see uncommitted writes. Expected anomaly: `G1b` (intermediate read).
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

const STEP_MS = 3;

export default (node: Node): void => {
  const lists = new Map<number, unknown[]>();
  let turn: Promise<unknown> = Promise.resolve();
  const perform = async (
    operations: readonly Operation[],
    pauseMs: number,
  ): Promise<Operation[]> => {
    const done: Operation[] = [];
    for (const [f, key, value] of operations) {
      if (pauseMs > 0) await node.sleep(pauseMs);
      const list = lists.get(key) ?? [];
      if (f === "append") lists.set(key, [...list, value]);
      done.push([f, key, f === "r" ? list : value]);
    }
    return done;
  };
  node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
    if (body.txn.every(([f]) => f === "r"))
      return { type: "txn_ok", txn: await perform(body.txn, 0) };
    const result = turn.then(() => perform(body.txn, STEP_MS));
    turn = result;
    return { type: "txn_ok", txn: await result };
  });
};
