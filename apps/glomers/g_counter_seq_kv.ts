/**
 * Challenge 4, g-counter, in `seq-kv`, as it requires: every node writes only its own key, so there
 * are no conflicts. Nodes do not exchange messages; partitions between them do not matter. An
 * addition is acknowledged when it is written, so it survives the node.
 *
 * `seq-kv` may return outdated values for ever. But writes apply to its newest state, and a client
 * never sees an older state afterwards: so before a node reads the keys of others, it writes a new
 * value. It knows its own sum.
 *
 * @module
 */
import { isRpcError } from "../../robots/node/message.ts";
import type { Node } from "../../robots/node/node.ts";
import { generationName } from "../../robots/gossip/incarnation_name.ts";
import { OwnTally, tallied } from "./local_count.ts";
import { SharedReads } from "./shared_reads.ts";

export default (node: Node): void => {
  const store = node.kv("seq-kv");
  const generation = generationName(node);
  let tokens = 0;
  const token = (): string => `${generation}-${tokens++}`;
  const refresh = (): Promise<void> => store.write(`fresh ${node.id}`, token());
  const sleep = (ms: number): Promise<void> => node.sleep(ms);
  const own = new OwnTally({ store, key: keyOf(node.id), token, refresh, sleep });
  const started = own.start();

  const others = new SharedReads(async () => {
    await refresh();
    const read = node.peers.map(async (peer) => tallied(await store.read(keyOf(peer), null)));
    return (await Promise.all(read)).reduce((sum, tally) => sum + (tally?.[0] ?? 0), 0);
  });

  node.on<{ delta: number }>("add", async ({ body: { delta } }) => {
    if (!Number.isSafeInteger(delta) || delta < 0)
      throw node.error("malformed-request", "delta must be a whole number >= 0");
    const added = own.add(delta);
    if (added === false) throw node.error("temporarily-unavailable", "too many are waiting");
    await added;
    return { type: "add_ok" };
  });

  node.on("read", async () => {
    await started;
    try {
      const sum = await others.get();
      return { type: "read_ok", value: own.sum! + sum };
    } catch (error) {
      if (!isRpcError(error)) throw error;
      // Whatever the error of seq-kv was, the read did not happen.
      throw node.error("temporarily-unavailable", `seq-kv: ${error.message}`);
    }
  });
};

function keyOf(node: string): string {
  return `count ${node}`;
}
