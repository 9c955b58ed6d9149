/**
 * A deliberately broken store whose read replica lags behind the primary. A key's first value
 * replicates immediately, and later values take 500 ms. Expected anomaly: `no-serial-order`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

type Step = [f: string, key: number, value: number | null];

export default (node: Node): void => {
  const first = node.ids[0]!;
  const registers = new Map<number, number>();
  const run = (txn: Step[]): Step[] =>
    txn.map(([f, key, value]) => {
      if (f === "w") registers.set(key, value!);
      return [f, key, f === "w" ? value : (registers.get(key) ?? null)];
    });
  const copy = (state: readonly (readonly [number, number])[]): void => {
    for (const peer of node.peers) node.send(peer, { type: "copy", state });
  };
  const lead = (txn: Step[]): Step[] => {
    const isFresh = txn.some(([f, key]) => f === "w" && !registers.has(key));
    const done = run(txn);
    const state = [...registers];
    if (isFresh) copy(state);
    else void node.after(500, () => copy(state));
    return done;
  };
  node.on<{ state: [number, number][] }>("copy", ({ body }) => {
    for (const [key, value] of body.state) registers.set(key, value);
  });
  node.on<{ txn: Step[] }>("lead", ({ body }) => ({ type: "led", txn: lead(body.txn) }));
  node.on<{ txn: Step[] }>("txn", async ({ body: { txn } }) => {
    if (node.id === first) return { type: "txn_ok", txn: lead(txn) };
    if (txn.every(([f]) => f === "r")) return { type: "txn_ok", txn: run(txn) };
    const { txn: done } = await node.rpc(first, { type: "lead", txn });
    return { type: "txn_ok", txn: done };
  });
};
