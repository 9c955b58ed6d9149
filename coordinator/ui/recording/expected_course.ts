/**
 * What to expect of gossip between robots that tick at moments of their own, while messages take time. The
 * theory of synchronous rounds is in `theory.ts`: there each of them waits for the slowest.
 *
 * @module
 */
import type { Chances } from "./theory.ts";

export interface Expectation {
  readonly robots: number;
  /** Robots that know a word at the start. */
  readonly copies: number;
  /** Peers that a robot calls at a tick. */
  readonly fanout: number;
  /** What a message takes, in gossip periods. */
  readonly latency: number;
  readonly chances: Chances;
}

/** Parts of a period: smaller ones change nothing that can be seen. */
const STEPS = 20;

/** The messages of a call until the words arrive: summary and update; summary, request and update. */
const PULL_MESSAGES = 2;
const PUSH_MESSAGES = 3;

/**
 * The share of robots that are expected to know a word, {@linkcode EXPECTED_STEP} periods after each other.
 *
 * A robot without the word learns it by calling one that has it, or by being called by one; both happen
 * `fanout` times a period. A call finds what the other side knew one message ago (pull), or began that many
 * messages ago as the words take (push): a logistic curve with a delay. Where there are many words, push alone is
 * a little quicker, because a call for one of them brings all others along.
 *
 * @param periods How far to look.
 *
 * @example
 * ```ts
 * import { expectedShares } from "./expected_course.ts";
 * const chances = { pull: 1, push: 1 };
 * const shares = expectedShares({ robots: 100, copies: 1, fanout: 1, latency: 0, chances }, 4);
 * console.log(shares.at(-1)?.toFixed(2)); // 0.97
 * ```
 */
export function expectedShares(
  { robots, copies, fanout, latency, chances }: Expectation,
  periods: number,
): number[] {
  const informed = [Math.min(copies, robots)];
  const before = (step: number, messages: number): number =>
    informed[Math.floor(step - messages * latency * STEPS)] ?? 0;
  for (let step = 0; step < periods * STEPS; step++) {
    const now = informed[step]!;
    const callers =
      chances.pull * before(step, PULL_MESSAGES - 1) + chances.push * before(step, PUSH_MESSAGES);
    const missing = (robots - now) / Math.max(1, robots - 1);
    informed.push(Math.min(robots, now + (fanout * callers * missing) / STEPS));
  }
  return informed.map((count) => count / robots);
}

/**
 * Gossip periods until not even one robot is expected to lack the word; at most {@linkcode EXPECTED_PERIODS_MAX}.
 */
export function expectedPeriods(expectation: Expectation): number {
  const shares = expectedShares(expectation, EXPECTED_PERIODS_MAX);
  const all = shares.findIndex((share) => (1 - share) * expectation.robots < MISSING_MAX);
  return all < 0 ? EXPECTED_PERIODS_MAX : Math.ceil(all * EXPECTED_STEP);
}

/** So few robots are none. */
const MISSING_MAX = 0.1;

/** With nine messages in ten lost it takes longer, and nobody waits for that. */
export const EXPECTED_PERIODS_MAX = 100;

/** Between two values of {@linkcode expectedShares}, in gossip periods. */
export const EXPECTED_STEP: number = 1 / STEPS;
