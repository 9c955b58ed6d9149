/** Tests that the player's predicted curve matches simulations, including with loss and delay. */
import { describe, expect, it } from "vitest";

import { EXPECTED_STEP, expectedShares } from "../../../ui/recording/expected_spread.ts";
import { expectationOf } from "../../../ui/recording/run_metadata.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { seeds } from "../../support/runs.ts";
import { antiEntropy } from "../../support/protocols.ts";

const PERIODS = 20;

/** Returns the mean fraction of words known after each gossip period. */
function simulateMeanShares(scenario: RobotScenario, runs: readonly string[]): number[] {
  const sums = Array.from({ length: PERIODS }, () => 0);
  for (const seed of runs) {
    const known = new Map<number, number>();
    let sum = 0;
    let period = 0;
    simulate(
      { ...scenario, seed },
      {
        checked: false,
        recorder: (step) => {
          for (; period < PERIODS && step.atMs > period * scenario.gossipMs; period++) {
            sums[period]! += sum;
          }
          if (!("knows" in step) || step.knows === undefined) return;
          sum += step.knows.length - (known.get(step.robot) ?? 0);
          known.set(step.robot, step.knows.length);
        },
      },
    );
    for (; period < PERIODS; period++) sums[period]! += sum;
  }
  return sums.map((sum) => sum / (runs.length * scenario.robots * scenario.words));
}

describe("asynchronous spread model", () => {
  const delay: Rule = { kind: "delay", delayMs: 20, jitterMs: 20 };
  it.each<[string, Partial<RobotScenario>]>([
    ["push-pull", {}],
    ["loss", { plan: { rules: [{ kind: "loss", rate: 0.3 }, delay] } }],
    ["delay", { plan: { rules: [delay] } }],
    ["push", { protocol: antiEntropy({ exchange: "push" }), plan: { rules: [delay] } }],
    ["pull", { protocol: antiEntropy({ exchange: "pull" }), plan: { rules: [delay] } }],
    ["fanout 3", { protocol: antiEntropy({ fanout: 3 }), plan: { rules: [delay] } }],
  ])("predicts the simulated fraction of known words to within 0.1: %s", (_, overrides) => {
    const scenario = {
      ...DEFAULT_SCENARIO,
      robots: 100,
      words: 1,
      // Start with several copies of each word, because the model ignores random variation in the
      // first rounds.
      copies: 5,
      faultsMs: 2000,
      convergenceRoundsMax: 200,
      ...overrides,
    };
    const shares = expectedShares(expectationOf(scenario), PERIODS);
    const real = simulateMeanShares(scenario, seeds(30, 300));
    const differences = real.map((share, i) => Math.abs(share - shares[i / EXPECTED_STEP]!));
    expect(Math.max(...differences)).toBeLessThan(0.1);
  });
});
