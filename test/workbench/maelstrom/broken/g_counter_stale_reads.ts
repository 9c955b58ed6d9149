/**
 * Reads from `seq-kv` without forcing a fresh state, so even final reads may be stale. Expected
 * anomaly: `final-read`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  const store = node.kv("seq-kv");
  const read = async (): Promise<number> => Number(await store.read("counter", 0));
  node.on<{ delta: number }>("add", async ({ body: { delta } }) => {
    let sum = await read();
    while (!(await store.compareAndSet("counter", sum, sum + delta, { create: true })))
      sum = await read();
    return { type: "add_ok" };
  });
  node.on("read", async () => ({ type: "read_ok", value: await read() }));
};
