/**
 * Challenge 2, unique ids: the node, its incarnation, and a count. This needs no messages and no
 * disk, so a node continues when it is cut off, and starts a new count after it was killed.
 *
 * ```text
 * n0.4fzyo82m-2k      the 93rd id of an incarnation of n0
 * ```
 *
 * @module
 */
import type { Node } from "../../robots/node/node.ts";
import { generationName } from "../../robots/gossip/incarnation_name.ts";

/** Digits and letters: short and readable. */
const RADIX = 36;

export default (node: Node): void => {
  const generation = generationName(node);
  let count = 0;
  node.on("generate", () => ({
    type: "generate_ok",
    id: `${generation}-${(count++).toString(RADIX)}`,
  }));
};
