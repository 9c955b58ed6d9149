/**
 * The challenge g-set: a set that only grows, as a state-based CRDT on the engine. Every node takes
 * elements and answers reads at any time, even when it is cut off.
 *
 * An element is written to the disk and pushed to the others before it is acknowledged, and
 * elements of other nodes are written before they are shown: a kill loses nothing. Without a disk
 * (node.disk) it loses what no push delivered, because acknowledgements do not wait for other
 * nodes.
 *
 * @module
 */
import { GSet } from "../../robots/crdt/g_set.ts";
import { parseJson, stringifyJson } from "../../robots/engine/json.ts";
import type { Node } from "../../robots/node/node.ts";
import { gossiping } from "../../robots/gossip/gossip.ts";
import { gossipOptions } from "../../robots/gossip/options.ts";

export default (node: Node): void => {
  const set = new GSet();
  const gossip = gossiping(node, set, { ...gossipOptions(node.args), isKept: true });
  node.on("add", ({ body: { element } }) => {
    if (element === undefined) throw node.error("malformed-request", "add must have an element");
    // Elements are any JSON; the set holds texts.
    set.add(stringifyJson(element));
    gossip.push();
    return { type: "add_ok" };
  });
  node.on("read", () => ({
    type: "read_ok",
    value: Array.from(set.elements(), (text): unknown => parseJson(text)),
  }));
};
