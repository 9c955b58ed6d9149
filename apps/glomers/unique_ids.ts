/**
 * Challenge 2, unique ids. Each id combines the node name, its generation and a counter. No
 * messages or disk are needed, so ids remain available during partitions and unique across
 * restarts.
 *
 * ```text
 * n0.4fzyo82m-2k      the 93rd id of one generation of n0
 * ```
 *
 * @module
 */
import type { Node } from "../../workbench/node/node.ts";
import { randomGenerationName } from "./gossip/generation_name.ts";

/** Base 36 keeps ids short and readable. */
const RADIX = 36;

export default (node: Node): void => {
  const generation = randomGenerationName(node);
  let count = 0;
  node.on("generate", () => ({
    type: "generate_ok",
    id: `${generation}-${(count++).toString(RADIX)}`,
  }));
};
