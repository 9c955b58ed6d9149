/**
 * Models asynchronous gossip, in which robots tick independently and messages have latency. See
 * `lab/experiment/theory.ts` for synchronous rounds.
 *
 * @module
 */
import type { Exchange } from "../../robots/protocols/anti_entropy.ts";

/**
 * Probabilities that an exchange between an informed and an uninformed robot transfers the rumor.
 */
export interface TransferProbabilities {
  /** Probability that the initiator learns the rumor from its peer. */
  readonly pull: number;
  /** Probability that the peer learns the rumor from the initiator. */
  readonly push: number;
}

export interface SpreadParameters {
  readonly robots: number;
  /** Number of robots that initially know each word. */
  readonly copies: number;
  /** Number of peers contacted per tick. */
  readonly fanout: number;
  /** One-way message latency, in gossip periods. */
  readonly latency: number;
  readonly probabilities: TransferProbabilities;
}

/**
 * Number of numerical integration steps per gossip period. More steps would not visibly change the
 * curve.
 */
const STEPS_PER_PERIOD = 20;

/** Number of messages in a pull exchange: a summary and an update. */
const PULL_MESSAGES = 2;
/** Number of messages in a push exchange: a summary, a request and an update. */
const PUSH_MESSAGES = 3;

/**
 * Returns the transfer probabilities when every message is dropped with probability `loss`. A pull
 * takes two messages (summary, update) and a push three (summary, request, update).
 */
export function lossyProbabilities(exchange: Exchange, loss: number): TransferProbabilities {
  return {
    pull: exchange === "push" ? 0 : (1 - loss) ** 2,
    push: exchange === "pull" ? 0 : (1 - loss) ** 3,
  };
}

/**
 * Returns the expected fraction of robots that know a word, sampled every {@linkcode EXPECTED_STEP}
 * periods.
 *
 * An uninformed robot learns the word by contacting an informed peer (pull) or being contacted by
 * one (push); each happens `fanout` times per period. A pull acts on state that is one message
 * latency old, and a push on state that is three latencies old. The result is a delayed logistic
 * curve. With many words, pure push is slightly faster than predicted, because an exchange
 * triggered by one word also transfers the others.
 *
 * @param periods Number of gossip periods to model.
 *
 * @example
 * ```ts
 * import { expectedShares } from "./expected_spread.ts";
 * const probabilities = { pull: 1, push: 1 };
 * const shares = expectedShares({ robots: 100, copies: 1, fanout: 1, latency: 0, probabilities }, 4);
 * console.log(shares.at(-1)?.toFixed(2)); // 0.97
 * ```
 */
export function expectedShares(
  { robots, copies, fanout, latency, probabilities }: SpreadParameters,
  periods: number,
): number[] {
  const informed = [Math.min(copies, robots)];
  const before = (step: number, messages: number): number =>
    informed[Math.floor(step - messages * latency * STEPS_PER_PERIOD)] ?? 0;
  for (let step = 0; step < periods * STEPS_PER_PERIOD; step++) {
    const now = informed[step]!;
    const callers =
      probabilities.pull * before(step, PULL_MESSAGES - 1) +
      probabilities.push * before(step, PUSH_MESSAGES);
    const missing = (robots - now) / Math.max(1, robots - 1);
    informed.push(Math.min(robots, now + (fanout * callers * missing) / STEPS_PER_PERIOD));
  }
  return informed.map((count) => count / robots);
}

/**
 * Maximum number of gossip periods to predict. Convergence takes longer than this only at extreme
 * loss rates, such as 90%.
 */
export const EXPECTED_PERIODS_MAX = 100;

/** Sampling interval of {@linkcode expectedShares}, in gossip periods. */
export const EXPECTED_STEP: number = 1 / STEPS_PER_PERIOD;
