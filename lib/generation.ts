/**
 * Generation numbers. Each start of a node gets a higher number than the previous one, provided
 * that the wall clock does not move backward.
 *
 * @module
 */
import { type Random, randomBelow } from "./random.ts";

/**
 * Size of the generation range for each millisecond. A process picks a random value in the range,
 * so simultaneous starts are unlikely to collide.
 */
const GENERATIONS_PER_MS = 1024;

/**
 * Returns a generation number for a process that starts at `wallMs`.
 *
 * @param supersededBy Exclusive lower bound on the result. A random gap is left above it, because
 *   an earlier run may have used the next number.
 */
export function newGeneration(wallMs: number, random: Random, supersededBy = 0): number {
  const candidate =
    Math.trunc(wallMs) * GENERATIONS_PER_MS + randomBelow(random, GENERATIONS_PER_MS);
  if (candidate > supersededBy) return candidate;
  const next = supersededBy + 1 + randomBelow(random, 1000 * GENERATIONS_PER_MS);
  return Math.min(next, Number.MAX_SAFE_INTEGER);
}

/** Maps a generation to the nonzero 32-bit value used in messages. */
export function wireGenerationOf(generation: number): number {
  return 1 + (generation % (2 ** 32 - 1));
}
