/**
 * Numbers of lives: each start of a node has a higher one than those before it, as long as its clock is not put
 * back.
 *
 * @module
 */
import { type Random, randomBelow } from "./random.ts";

/** Lives of one node that begin in the same millisecond differ by chance. */
const GENERATIONS_PER_MS = 1024;

/**
 * The number of a life that begins now.
 *
 * @param outlivedBy A life with a higher number that is known. There may be more of them that are not known, so
 * the next number would perhaps be taken.
 */
export function newGeneration(wallMs: number, random: Random, outlivedBy = 0): number {
  const drawn = Math.trunc(wallMs) * GENERATIONS_PER_MS + randomBelow(random, GENERATIONS_PER_MS);
  if (drawn > outlivedBy) return drawn;
  const next = outlivedBy + 1 + randomBelow(random, 1000 * GENERATIONS_PER_MS);
  return Math.min(next, Number.MAX_SAFE_INTEGER);
}

/** What tells the messages of a life from those of others. */
export function wireGenerationOf(generation: number): number {
  return 1 + (generation % (2 ** 32 - 1));
}
