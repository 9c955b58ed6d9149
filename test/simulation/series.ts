/**
 * Generates random scenarios of several sizes for the mutation and determinism tests. The secret
 * lengths exercise the bitset's 32-bit block boundaries. One secret is too large to fit in a single
 * update.
 *
 * @module
 */
import { DEFAULT_SCENARIO, type RobotScenario } from "../../lab/simulator/scenario.ts";
import { type Adjustable, swarmScenario } from "../../lab/simulator/swarm.ts";

interface Base {
  readonly robots: number;
  readonly words: number;
  /**
   * Number of robots that start with each word. If omitted, it is chosen at random for each seed.
   */
  readonly copies?: number;
}

const BASES: readonly Base[] = [
  { robots: 10, words: 64 },
  { robots: 2, words: 33, copies: 1 },
  { robots: 4, words: 100 },
  { robots: 3, words: 5 },
  { robots: 10, words: 65 },
  { robots: 10, words: 64 },
  { robots: 5, words: 31 },
  { robots: 10, words: 96, copies: 1 },
  { robots: 2, words: 1 },
  { robots: 5, words: 32 },
  { robots: 10, words: 64 },
  { robots: 10, words: 70 },
  { robots: 12, words: 96 },
  { robots: 4, words: 12 },
  { robots: 8, words: 128 },
  { robots: 2, words: 9000, copies: 1 },
];

/** Returns the scenario for a seed. Seeds start at 1. */
export function scenarioOfSeed(seed: number): RobotScenario {
  const { robots, words, copies } = BASES[(seed - 1) % BASES.length]!;
  const fixed: readonly Adjustable[] = copies === undefined ? [] : ["copies"];
  const base = { ...DEFAULT_SCENARIO, robots, words, ...(copies !== undefined && { copies }) };
  return swarmScenario(base, String(seed), fixed);
}
