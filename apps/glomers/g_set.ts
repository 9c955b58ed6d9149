/**
 * The g-set workload: a grow-only set as a state-based CRDT. Nodes accept additions and reads even
 * during a partition.
 *
 * Elements are persisted and pushed to peers before they are acknowledged, and remote elements are
 * persisted before they are read, so a kill loses nothing. Without a persistent `node.disk`, a kill
 * loses elements whose pushes were dropped, because acknowledgments do not wait for peers.
 *
 * @module
 */
import { GSet } from "../../crdt/types/g_set.ts";
import { parseJson, stringifyJson } from "../../lib/json.ts";
import type { Node } from "../../workbench/node/node.ts";
import { startGossip } from "./gossip/start_gossip.ts";
import { gossipOptions } from "./gossip/options.ts";

export default (node: Node): void => {
  const set = new GSet();
  const gossip = startGossip(node, set, { ...gossipOptions(node.args), isPersistent: true });
  node.on("add", ({ body: { element } }) => {
    if (element === undefined)
      throw node.error("malformed-request", 'add request must have an "element" field');
    // `GSet` stores strings, so serialize the element.
    set.add(stringifyJson(element));
    gossip.push();
    return { type: "add_ok" };
  });
  node.on("read", () => ({
    type: "read_ok",
    value: Array.from(set.elements(), (text): unknown => parseJson(text)),
  }));
};
