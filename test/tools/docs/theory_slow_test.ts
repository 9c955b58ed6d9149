/**
 * Tests the theoretical predictions against known values and against a Monte Carlo simulation. The
 * simulation implements the textbook gossip protocols without using the engine.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import {
  classicProbabilities,
  classicPayloads,
  leadingRounds,
  spread,
  spreadLossy,
} from "../../../tools/docs/theory.ts";
import { type Exchange, EXCHANGES } from "../../../robots/protocols/anti_entropy.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { singleRumorTrial } from "../../../tools/docs/theory_plan.ts";
import { runOnce } from "../../../tools/docs/theory_trials.ts";
import {
  lossyProbabilities,
  type TransferProbabilities,
} from "../../../ui/recording/expected_spread.ts";
import { runs } from "../../support/runs.ts";

const RUNS = 60;

/**
 * Simulates the spread of one rumor in synchronous rounds. Returns the number of rounds and the
 * number of payload messages per robot.
 */
function simulateRumor(
  robots: number,
  { pull, push }: TransferProbabilities,
  random: Random,
): [number, number] {
  let known = new Set([0]);
  let rounds = 0;
  let useful = 0;
  for (; known.size < robots; rounds++) {
    const next = new Set(known);
    for (let i = 0; i < robots; i++) {
      const other = randomBelow(random, robots - 1);
      const j = other < i ? other : other + 1;
      if (known.has(i) === known.has(j)) continue;
      const probability = known.has(j) ? pull : push;
      if (probability > 0) useful += 1;
      if (random() < probability) next.add(i).add(j);
    }
    known = next;
  }
  return [rounds, useful / robots];
}

function mean(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0) / values.length;
}

function monteCarloMean(
  robots: number,
  probabilities: TransferProbabilities,
): { rounds: number; useful: number } {
  const random = seededRandom(`${robots}:${probabilities.pull}:${probabilities.push}`);
  const results = Array.from({ length: RUNS }, () => simulateRumor(robots, probabilities, random));
  return { rounds: mean(results.map(([r]) => r)), useful: mean(results.map(([, u]) => u)) };
}

describe.each(EXCHANGES)("%s", (exchange) => {
  test.each([0, 0.3])("predictions match a Monte Carlo simulation at loss rate %f", (loss) => {
    for (const robots of [100, 1000]) {
      const probabilities = classicProbabilities(exchange, loss);
      const simulated = monteCarloMean(robots, probabilities);
      const prediction = spread(robots, probabilities);
      // Allow one round of error, because `spread` ignores variance in the first rounds.
      expect(Math.abs(simulated.rounds - prediction.rounds), `${robots}`).toBeLessThan(1);
      expect(prediction.payloads / simulated.useful).toBeCloseTo(1, 1);
    }
  });

  test("matches synchronous robots when any message of an exchange can be dropped", () => {
    const trial = singleRumorTrial("synchronous", 1000, exchange, {
      loss: 0.3,
      lossOf: "messages",
    });
    const results = Array.from({ length: runs(10, 40) }, (_, seed) => runOnce(trial, String(seed)));
    const prediction = spreadLossy(1000, exchange, trial.loss);
    const rounds = mean(results.map((result) => result.rounds));
    const payloads = mean(results.map((result) => result.payloads));
    expect(Math.abs(rounds / prediction.rounds - 1)).toBeLessThan(0.06);
    expect(Math.abs(payloads / prediction.payloads - 1)).toBeLessThan(0.01);
  });

  test("the predicted round count differs from the asymptotic formula by at most a constant", () => {
    for (const probabilities of [
      classicProbabilities(exchange, 0),
      lossyProbabilities(exchange, 0.3),
    ]) {
      const gaps = [1e3, 1e4, 1e5, 1e6].map(
        (robots) => spread(robots, probabilities).rounds - leadingRounds(robots, probabilities),
      );
      expect(Math.max(...gaps) - Math.min(...gaps)).toBeLessThan(0.8);
      expect(Math.max(...gaps.map(Math.abs))).toBeLessThan(2.7);
    }
  });

  test("predicts that message loss slows the rumor but does not stop it", () => {
    let before = 0;
    for (const loss of [0, 0.1, 0.3, 0.6, 0.9]) {
      const { rounds, informed } = spreadLossy(500, exchange, loss);
      expect(rounds).toBeGreaterThan(before);
      expect(informed[0]).toBe(1);
      expect(informed.at(-1)).toBeCloseTo(500, 6);
      before = rounds;
    }
  });
});

function millionRounds(exchange: Exchange, loss: number): number {
  return spread(1e6, classicProbabilities(exchange, loss)).rounds;
}

test("predicted round counts match independent million-robot simulations", () => {
  // Independent simulations of push, pull and push-pull took a median of 34, 24 and 16 rounds
  // without loss, and 47, 39 and 25 rounds with 30% loss.
  expect(millionRounds("push", 0)).toBeCloseTo(34.9, 1);
  expect(millionRounds("pull", 0)).toBeCloseTo(24.1, 1);
  expect(millionRounds("push-pull", 0)).toBeCloseTo(16, 1);
  expect(millionRounds("push", 0.3)).toBeCloseTo(47.2, 1);
  expect(millionRounds("pull", 0.3)).toBeCloseTo(38.9, 1);
  expect(millionRounds("push-pull", 0.3)).toBeCloseTo(24.2, 1);
  expect(leadingRounds(1e6, classicProbabilities("push", 0))).toBeCloseTo(33.75, 2);
});

test("matches reference message counts for the textbook protocols", () => {
  // Independent simulations of push, pull and push-pull sent a median of 14.0, 1.0 and 4.3 messages
  // per robot.
  expect(Math.abs(classicPayloads(1e6, "push", 0) - 14)).toBeLessThan(1);
  expect(classicPayloads(1e6, "pull", 0)).toBeCloseTo(1, 3);
  expect(Math.abs(classicPayloads(1e6, "push-pull", 0) - 4.3)).toBeLessThan(0.5);
});

test("predicts that pull gossip sends the payload 1 / (1 - loss) times per robot", () => {
  expect(spread(1000, classicProbabilities("pull", 0)).payloads).toBeCloseTo(0.999, 6);
  expect(spreadLossy(1000, "pull", 0.3).payloads).toBeCloseTo(0.999 / 0.7, 6);
});

test("throws RangeError when the push and pull probabilities are both zero", () => {
  expect(() => spread(10, { pull: 0, push: 0 })).toThrow(RangeError);
});
