/**
 * Unique names for the generations (process starts) of a node. A killed node restarts with the same
 * ID but without its state, so counter entries and generated IDs must identify the generation as
 * well as the node.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { Node } from "../../../workbench/node/node.ts";

const RADIX = 36;

/**
 * Length of the random suffix. The probability of a collision is about 1 in 10^9 after 100 restarts
 * and 1 in 50,000 after 10,000.
 */
const SUFFIX_LENGTH = 8;

/** Returns a new random generation name, such as `n0.4fzyo82m`. */
export function randomGenerationName(node: Pick<Node, "id" | "random">): string {
  const suffix = randomBelow(() => node.random(), RADIX ** SUFFIX_LENGTH).toString(RADIX);
  return `${node.id}.${suffix.padStart(SUFFIX_LENGTH, "0")}`;
}
