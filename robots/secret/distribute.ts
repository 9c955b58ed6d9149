/**
 * Distributes the words of a secret among robots.
 *
 * @module
 */
import { type Random, randomBelow, shuffle } from "../../lib/random.ts";

/**
 * Returns how many robots start with each word by default. A second copy lets the secret survive the
 * loss of a robot, but two robots would then have nothing to exchange.
 */
export function defaultCopies(robots: number): number {
  return robots > 2 ? 2 : 1;
}

/**
 * Assigns each word to `copies` distinct robots for redundancy. The first copy of each word is
 * assigned round-robin, and any further copies go to random robots.
 *
 * @param copies Number of robots that receive each word, from 1 to `robots`.
 * @returns The word indexes, in ascending order, by the index of each robot that has any.
 */
export function assignWords(
  wordCount: number,
  robots: number,
  copies: number,
  random: Random,
): Map<number, number[]> {
  const shares = new Map<number, number[]>();
  const order = shuffle(
    Array.from({ length: wordCount }, (_, index) => index),
    random,
  );
  for (const [turn, index] of order.entries()) {
    const first = turn % robots;
    for (const robot of [first, ...sampleExcept(robots, first, copies - 1, random)]) {
      if (!shares.has(robot)) shares.set(robot, []);
      shares.get(robot)!.push(index);
    }
  }
  for (const share of shares.values()) share.sort((a, b) => a - b);
  return shares;
}

/** Like {@linkcode assignWords}, but returns a share, which may be empty, for every robot. */
export function distributeShares(
  wordCount: number,
  robots: number,
  copies: number,
  random: Random,
): number[][] {
  const shares = assignWords(wordCount, robots, copies, random);
  return Array.from({ length: robots }, (_, robot) => shares.get(robot) ?? []);
}

/** Samples `count` distinct integers from [0, `bound`), excluding `except`. */
function sampleExcept(bound: number, except: number, count: number, random: Random): Set<number> {
  const chosen = new Set<number>();
  // Sample from `bound - 1` values with Floyd's algorithm. Then skip `except` by adding 1 to each
  // result >= `except`.
  for (let top = bound - 1 - count; top < bound - 1; top++) {
    const candidate = randomBelow(random, top + 1);
    chosen.add(chosen.has(candidate) ? top : candidate);
  }
  return new Set([...chosen].map((other) => (other >= except ? other + 1 : other)));
}
