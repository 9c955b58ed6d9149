/**
 * Unique names for the generations of a node. A killed node restarts with the same ID but no
 * memory, so names in its data, such as counter entries and generated IDs, must identify the
 * generation.
 *
 * @module
 */
import { randomBelow } from "../engine/random.ts";
import type { Node } from "../node/node.ts";

const RADIX = 36;

/** The collision probability is about 1 in 50,000 for 10,000 generations and 1 in 10^9 for 100. */
const GENERATION_CHARS = 8;

/** Returns a new random generation name, such as `n0.4fzyo82m`. */
export function generationName(node: Pick<Node, "id" | "random">): string {
  const suffix = randomBelow(() => node.random(), RADIX ** GENERATION_CHARS).toString(RADIX);
  return `${node.id}.${suffix.padStart(GENERATION_CHARS, "0")}`;
}
