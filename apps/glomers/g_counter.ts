/**
 * Challenge 4, g-counter, as a state-based CRDT on the engine: each incarnation of a node has its
 * own count. Every node counts and answers reads at any time, even when it is cut off. For the
 * counter in `seq-kv` see g_counter_seq_kv.ts.
 *
 * Additions are written to the disk and pushed to the others before they are acknowledged, and
 * counts of other nodes are written before they are shown: a kill loses nothing. Without a disk
 * (node.disk) it loses what no push delivered, because acknowledgements do not wait for other
 * nodes. So an incarnation counts under a new name, and never continues a count that it may have
 * forgotten.
 *
 * @module
 */
import { GCounter } from "../../robots/crdt/g_counter.ts";
import type { Node } from "../../robots/node/node.ts";
import { gossiping } from "../../robots/gossip/gossip.ts";
import { gossipOptions } from "../../robots/gossip/options.ts";
import { generationName } from "../../robots/gossip/incarnation_name.ts";

export default (node: Node): void => {
  const counter = new GCounter(generationName(node));
  const gossip = gossiping(node, counter, { ...gossipOptions(node.args), isKept: true });
  node.on<{ delta: number }>("add", ({ body: { delta } }) => {
    if (!Number.isSafeInteger(delta) || delta < 0)
      throw node.error("malformed-request", "delta must be a whole number >= 0");
    if (delta > Number.MAX_SAFE_INTEGER - counter.value)
      throw node.error("malformed-request", "delta must leave the sum at most 2^53 - 1");
    counter.increment(delta);
    gossip.push();
    return { type: "add_ok" };
  });
  node.on("read", () => ({ type: "read_ok", value: counter.value }));
};
