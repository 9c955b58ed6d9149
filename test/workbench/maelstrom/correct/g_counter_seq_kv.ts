/**
 * Counter stored in `seq-kv`. Because the store may return stale values, the node writes a unique
 * value before each read, which forces the store to serve its latest state.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

const KEY = "counter";

export default (node: Node): void => {
  const store = node.kv("seq-kv");
  // The random suffix keeps writes unique across restarts.
  const generation = `${node.id}-${node.random()}`;
  let writes = 0;

  const read = async (): Promise<number> => {
    await store.write(`fresh-${node.id}`, `${generation}-${writes++}`);
    return Number(await store.read(KEY, 0));
  };
  node.on<{ delta: number }>("add", async ({ body: { delta } }) => {
    let sum = await read();
    // A compare-and-set fails only when another one succeeds, so the system always makes progress.
    while (!(await store.compareAndSet(KEY, sum, sum + delta, { create: true })))
      sum = await read();
    return { type: "add_ok" };
  });
  node.on("read", async () => ({ type: "read_ok", value: await read() }));
};
