/**
 * Challenge 4, g-counter, as a state-based CRDT with one count per node generation. Nodes accept
 * additions and reads even during a partition. See g_counter_seq_kv.ts for the `seq-kv` version.
 *
 * Additions are persisted and pushed to peers before they are acknowledged, and remote counts are
 * persisted before they are read, so a kill loses nothing. Without a persistent `node.disk`, a kill
 * loses additions whose pushes were dropped, because acknowledgments do not wait for peers. Each
 * generation therefore starts a new count instead of continuing one it may have lost.
 *
 * @module
 */
import { GCounter } from "../../crdt/types/g_counter.ts";
import type { Node } from "../../workbench/node/node.ts";
import { startGossip } from "./gossip/start_gossip.ts";
import { gossipOptions } from "./gossip/options.ts";
import { randomGenerationName } from "./gossip/generation_name.ts";

export default (node: Node): void => {
  const counter = new GCounter(randomGenerationName(node));
  const gossip = startGossip(node, counter, { ...gossipOptions(node.args), isPersistent: true });
  node.on<{ delta: number }>("add", ({ body: { delta } }) => {
    if (!Number.isSafeInteger(delta) || delta < 0)
      throw node.error("malformed-request", "delta must be a non-negative integer");
    if (delta > Number.MAX_SAFE_INTEGER - counter.value)
      throw node.error("malformed-request", "delta must not raise the sum above 2^53 - 1");
    counter.increment(delta);
    gossip.push();
    return { type: "add_ok" };
  });
  node.on("read", () => ({ type: "read_ok", value: counter.value }));
};
