/**
 * Distributes the words of a secret among robots.
 *
 * @module
 */
import type { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { numberOf } from "../../lib/ids.ts";
import { type Random, randomBelow, seededRandom, shuffle } from "../../lib/random.ts";
import { namedSources, RobotRanges } from "../../lib/robot_list.ts";

/** The settings that decide which robots start with which words. */
export interface DealSettings {
  readonly robots: number;
  /** Number of robots that get each word, if there are that many sources. */
  readonly copies: number;
  readonly seed: string;
  /** The robots that may get words: a count, or names. @default all survivors */
  readonly sources?: string | undefined;
}

/**
 * Returns how many robots start with each word by default. A second copy lets the secret
 * survive the loss of a robot, but two robots would then have nothing to exchange.
 */
export function defaultCopies(robots: number): number {
  return robots > 2 ? 2 : 1;
}

/**
 * Assigns each word to `copies` distinct survivors. The sources take turns, in a random order, until
 * every word has a source and every source has a word. The remaining copies go to random sources.
 *
 * @returns The word indexes, in ascending order, by the index of each robot that has any.
 */
export function assignWords(
  wordCount: number,
  settings: DealSettings,
  crashes: PermanentCrashes,
): Map<number, number[]> {
  const random = seededRandom(`${settings.seed}:deal`);
  const sources = chooseSources(settings, crashes, wordCount * settings.copies, random);
  const copies = Math.min(settings.copies, sources.length);
  const shares = new Map(sources.map((robot) => [robot, [] as number[]]));
  const order = shuffle(
    Array.from({ length: wordCount }, (_, index) => index),
    random,
  );
  for (const [turn, index] of order.entries()) {
    const holders = new Set<number>();
    for (let i = turn % sources.length; i < sources.length; i += wordCount)
      holders.add(sources[i]!);
    while (holders.size < copies) holders.add(sources[randomBelow(random, sources.length)]!);
    for (const robot of holders) shares.get(robot)!.push(index);
  }
  for (const share of shares.values()) share.sort((a, b) => a - b);
  return shares;
}

/** Returns the indexes of at most `countMax` robots that may get words, in a random order. */
function chooseSources(
  { robots, sources }: DealSettings,
  crashes: PermanentCrashes,
  countMax: number,
  random: Random,
): number[] {
  const names = namedSources(sources);
  const named = names && new RobotRanges(names);
  const pool = named?.length ?? robots;
  const count = Math.min(countMax, named ? pool : Number(sources ?? pool));
  const chosen: number[] = [];
  // This Fisher-Yates shuffle stores only the entries that it moves, because a large run needs few.
  const moved = new Map<number, number>();
  for (let i = 0; i < pool && chosen.length < count; i++) {
    const position = i + randomBelow(random, pool - i);
    const drawn = moved.get(position) ?? position;
    moved.set(position, moved.get(i) ?? i);
    const robot = named ? numberOf(named.at(drawn)!) - 1 : drawn;
    if (crashes.survives(robot)) chosen.push(robot);
  }
  return chosen;
}
