/**
 * Names for the incarnations of a node. A node that was killed restarts with the same name and
 * without its memory, so names in its data, such as a counter's entry or an id, must distinguish
 * its incarnations.
 *
 * @module
 */
import { randomBelow } from "../engine/random.ts";
import type { Node } from "../node/node.ts";

const RADIX = 36;

/** Among 10,000 lives of one node two draw the same with a chance of 1 in 50,000; among 100, of 1 in 10^9. */
const GENERATION_CHARS = 8;

/** A name that no other life of any node has, such as `n0.4fzyo82m`. Each call draws another one. */
export function generationName(node: Pick<Node, "id" | "random">): string {
  const drawn = randomBelow(() => node.random(), RADIX ** GENERATION_CHARS).toString(RADIX);
  return `${node.id}.${drawn.padStart(GENERATION_CHARS, "0")}`;
}
