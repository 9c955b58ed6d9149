/**
 * Simulation limits and resource estimates.
 *
 * @module
 */
import { WHEEL_US_MAX } from "../robots/timing_wheel.ts";
import type { RobotScenario } from "../robots/scenario.ts";

/** Maximum number of robots per simulation. Memory usually runs out first. */
export const ROBOTS_MAX = 10_000_000;

/** Maximum number of words in the secret, the same as in real runs. */
export const WORDS_MAX = 262_144;

/** Estimated bytes per simulated robot, excluding its words of the secret. */
const ROBOT_BYTES = 1200;

/**
 * Estimated bytes per word per robot: a reference to the word, plus one bit in each copy of the
 * bitset.
 */
const WORD_BYTES = 16;

/** Maximum virtual duration of a simulation, in milliseconds. */
export const VIRTUAL_MS_MAX = Math.floor(WHEEL_US_MAX / 1000);

/** Estimates the peak memory use of a simulation, in bytes. */
export function bytesNeeded({
  robots,
  words,
  wordBytes = 0,
}: Pick<RobotScenario, "robots" | "words" | "wordBytes">): number {
  // A robot that is done keeps its own copy of the secret, which matters only for large words.
  return robots * (ROBOT_BYTES + words * Math.max(WORD_BYTES, wordBytes));
}

/** Returns the latest virtual time at which a scenario can end, in milliseconds. */
export function endMsMax({
  faultsMs,
  gossipMs,
  convergenceRoundsMax,
  heal,
}: RobotScenario): number {
  return heal === false ? faultsMs : faultsMs + gossipMs * convergenceRoundsMax;
}
