/**
 * Implements the pn-counter workload as a state-based CRDT. Each node keeps separate increment and
 * decrement totals and starts a new pair after every restart. Availability and durability are the
 * same as in g_counter.ts.
 *
 * @module
 */
import { PnCounter } from "../../crdt/types/pn_counter.ts";
import type { Node } from "../../workbench/node/node.ts";
import { startGossip } from "./gossip/start_gossip.ts";
import { gossipOptions } from "./gossip/options.ts";
import { randomGenerationName } from "./gossip/generation_name.ts";

export default (node: Node): void => {
  const counter = new PnCounter(randomGenerationName(node));
  const gossip = startGossip(node, counter, { ...gossipOptions(node.args), isPersistent: true });
  node.on<{ delta: number }>("add", ({ body: { delta } }) => {
    if (!Number.isSafeInteger(delta))
      throw node.error("malformed-request", "delta must be an integer");
    addTo(counter, delta, node);
    gossip.push();
    return { type: "add_ok" };
  });
  node.on("read", () => ({ type: "read_ok", value: counter.value }));
};

/** Adds `delta`, converting overflow to a request error. The counter is unchanged on overflow. */
function addTo(counter: PnCounter, delta: number, node: Node): void {
  try {
    counter.add(delta);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const limit = "2^52 - 1 per node or 2^53 - 1 overall";
    throw node.error(
      "malformed-request",
      `delta must not raise the total increments or decrements above ${limit}`,
    );
  }
}
