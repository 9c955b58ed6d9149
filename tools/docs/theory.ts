/**
 * Predicts the rounds and messages needed to spread one rumor from one of n robots, assuming
 * synchronous rounds with a fanout of 1.
 *
 * {@linkcode leadingRounds} gives the published asymptotic results, up to an additive constant.
 * {@linkcode spread} iterates the expected number of informed robots, which also yields the
 * constant.
 *
 * @module
 */
import type { Exchange } from "../../robots/protocols/anti_entropy.ts";
import {
  lossyProbabilities,
  type TransferProbabilities,
} from "../../ui/recording/expected_spread.ts";

/** Expected spread of a rumor, round by round. */
export interface SpreadPrediction {
  /** Number of informed robots initially and after each round. */
  readonly informed: readonly number[];
  /** Expected number of rounds until all robots are informed. */
  readonly rounds: number;
  /**
   * Average number of rumor messages per robot. Counts only those sent to uninformed robots,
   * whether or not they arrive.
   */
  readonly payloads: number;
}

/** Iteration stops when the expected number of uninformed robots falls below this value. */
const UNINFORMED_END = 1e-9;

/** Iteration limit. Only reached when the transfer probabilities are close to zero. */
const ROUNDS_MAX = 100_000;

/**
 * Returns the transfer probabilities of the textbook protocols. Messages that carry the rumor are
 * dropped with probability `loss`. All other messages are delivered.
 */
export function classicProbabilities(exchange: Exchange, loss: number): TransferProbabilities {
  return {
    pull: exchange === "push" ? 0 : 1 - loss,
    push: exchange === "pull" ? 0 : 1 - loss,
  };
}

/**
 * Returns the leading terms of the expected round count. First the informed set grows by a factor
 * of 1 + pull + push per round. Then the uninformed fraction shrinks by a factor of (1 - pull)
 * e^-push per round, or is squared if pulls never fail.
 *
 * - push: log2 n + ln n (Frieze and Grimmett 1985; up to a constant: Pittel 1987); with success
 *   probability s, log_{1+s} n + ln n / s (Doerr, Huber and Levavi 2009, arXiv 1001.3056)
 * - pull: log2 n + log2 ln n (distribution: Panagiotou and Reisser 2021, arXiv 2110.09044)
 * - push-pull: log3 n + O(ln ln n) (Karp, Schindelhauer, Shenker and Vöcking 2000)
 *
 * The other cases are derived analogously. Doerr and Kostrygin (2017, arXiv 2303.11150) show that
 * these terms are accurate up to a constant, even with failures.
 */
export function leadingRounds(robots: number, { pull, push }: TransferProbabilities): number {
  const growth = Math.log(robots) / Math.log(1 + pull + push);
  if (pull === 1) return growth + Math.log2(Math.log(robots));
  return growth + Math.log(robots) / (push - Math.log(1 - pull));
}

/**
 * Computes the expected spread. Given I informed robots, a robot stays uninformed with probability
 *
 * ```text
 * (1 - pull I / (n - 1)) (1 - push / (n - 1))^I
 * ```
 *
 * The formula is exact. Replacing I with its expectation is a good approximation once I is large
 * (Pittel 1987, for push). The last robots learn almost independently, so with U expected
 * uninformed robots the spread is complete with probability e^-U; `rounds` sums the complementary
 * probabilities. The model ignores variance in the first rounds, and therefore underestimates pull
 * by about 0.4 rounds and lossy protocols by up to one round.
 *
 * @param legs Probabilities that an exchange gets as far as sending the rumor. By default, the
 *   preceding messages are never dropped.
 * @throws RangeError if both transfer probabilities are 0.
 *
 * @example
 * ```ts
 * import { classicProbabilities, spread } from "./theory.ts";
 * console.log(spread(1000, classicProbabilities("push-pull", 0)).rounds.toFixed(1)); // 9.0
 * ```
 */
export function spread(
  robots: number,
  { pull, push }: TransferProbabilities,
  legs: TransferProbabilities = { pull: pull > 0 ? 1 : 0, push: push > 0 ? 1 : 0 },
): SpreadPrediction {
  if (!(pull > 0 || push > 0)) {
    throw new RangeError(
      `at least one transfer probability must be greater than 0, got pull=${pull} and push=${push}`,
    );
  }
  const others = robots - 1;
  const informed = [1];
  let rounds = 0;
  let payloads = 0;
  let missing = robots - 1;
  while (missing > UNINFORMED_END && informed.length <= ROUNDS_MAX) {
    // `missing` is a statistical average, so it can be less than 1. Cap the number of informed
    // peers at the n - 1 peers that a robot has.
    const informedPeers = Math.min(robots - missing, others);
    rounds += -Math.expm1(-missing);
    payloads += ((legs.pull + legs.push) * missing * informedPeers) / others;
    missing *= (1 - (pull * informedPeers) / others) * (1 - push / others) ** informedPeers;
    informed.push(robots - missing);
  }
  return { informed, rounds, payloads: payloads / robots };
}

/** Computes {@linkcode spread} for a network that drops each message with probability `loss`. */
export function spreadLossy(robots: number, exchange: Exchange, loss: number): SpreadPrediction {
  const legs = {
    pull: exchange === "push" ? 0 : 1 - loss,
    push: exchange === "pull" ? 0 : (1 - loss) ** 2,
  };
  return spread(robots, lossyProbabilities(exchange, loss), legs);
}

/**
 * Returns how many times each robot sends the rumor in the textbook protocols. With push, an
 * informed robot sends it in every round, because it cannot tell whether its peer needs it. With
 * push-pull, replies to uninformed robots also count.
 */
export function classicPayloads(robots: number, exchange: Exchange, loss: number): number {
  const prediction = spread(robots, classicProbabilities(exchange, loss));
  if (exchange === "pull") return prediction.payloads;
  let sent = 0;
  for (let round = 0; round < prediction.rounds; round++) {
    const last = Math.min(1, prediction.rounds - round);
    sent += last * prediction.informed[round]!;
  }
  const pulled = exchange === "push-pull" ? prediction.payloads / 2 : 0;
  return sent / robots + pulled;
}
