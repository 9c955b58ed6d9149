/**
 * Challenge 4, g-counter, on `seq-kv` as the challenge requires. Each node writes only its own key,
 * so there is no contention, and nodes exchange no messages, so partitions between them have no
 * effect. An addition is acknowledged once it is stored.
 *
 * `seq-kv` may return stale values indefinitely, but a write applies to the latest state and the
 * writer never sees an older state afterward. A node therefore writes a unique value before reading
 * its peers' keys.
 *
 * @module
 */
import { isRpcError } from "../../workbench/node/message.ts";
import type { Node } from "../../workbench/node/node.ts";
import { randomGenerationName } from "./gossip/generation_name.ts";
import { LocalCount, parseStoredCount } from "./local_count.ts";
import { SharedReads } from "./shared_reads.ts";

export default (node: Node): void => {
  const store = node.kv("seq-kv");
  const generation = randomGenerationName(node);
  let tokens = 0;
  const token = (): string => `${generation}-${tokens++}`;
  const refresh = (): Promise<void> => store.write(`fresh ${node.id}`, token());
  const sleep = (ms: number): Promise<void> => node.sleep(ms);
  const local = new LocalCount({ store, key: keyOf(node.id), token, refresh, sleep });
  const started = local.start();

  const others = new SharedReads(async () => {
    await refresh();
    const read = node.peers.map(async (peer) =>
      parseStoredCount(await store.read(keyOf(peer), null)),
    );
    return (await Promise.all(read)).reduce((sum, tally) => sum + (tally?.[0] ?? 0), 0);
  });

  node.on<{ delta: number }>("add", async ({ body: { delta } }) => {
    if (!Number.isSafeInteger(delta) || delta < 0)
      throw node.error("malformed-request", "delta must be a non-negative integer");
    const added = local.add(delta);
    if (added === false) throw node.error("temporarily-unavailable", "too many pending additions");
    await added;
    return { type: "add_ok" };
  });

  node.on("read", async () => {
    await started;
    try {
      const sum = await others.get();
      return { type: "read_ok", value: local.sum! + sum };
    } catch (error) {
      if (!isRpcError(error)) throw error;
      // A read does not change the counter, so any seq-kv error can be reported as a definite
      // failure.
      throw node.error("temporarily-unavailable", `seq-kv: ${error.message}`);
    }
  });
};

function keyOf(node: string): string {
  return `count ${node}`;
}
