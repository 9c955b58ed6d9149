/**
 * Goal: the dotted line of the player is what really happens on average, also with loss and delays.
 */
import { describe, expect, it } from "vitest";

import {
  EXPECTED_STEP,
  expectedPeriods,
  expectedShares,
} from "../../../../coordinator/ui/recording/expected_course.ts";
import { expectationOf } from "../../../../coordinator/ui/recording/run_facts.ts";
import {
  DEFAULT_SCENARIO,
  type Scenario,
} from "../../../../coordinator/simulator/world/scenario.ts";
import { simulate } from "../../../../coordinator/simulator/world/simulate.ts";
import type { Rule } from "../../../../robots/faults/plan.ts";
import { seeds } from "../../../support/runs.ts";

const PERIODS = 20;

/** What robots know on average after each period. */
function simulated(scenario: Scenario, runs: readonly string[]): number[] {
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

describe("the expected course", () => {
  const delay: Rule = { kind: "delay", delayMs: 20, jitterMs: 20 };
  it.each<[string, Partial<Scenario>]>([
    ["push-pull", {}],
    ["slow messages", { plan: { rules: [delay] } }],
    ["push", { exchange: "push", plan: { rules: [delay] } }],
    ["pull", { exchange: "pull", plan: { rules: [delay] } }],
    ["loss", { plan: { rules: [{ kind: "loss", rate: 0.3 }, delay] } }],
    ["more calls", { fanout: 3, plan: { rules: [delay] } }],
  ])("is what robots do on average: %s", (_, given) => {
    const scenario = {
      ...DEFAULT_SCENARIO,
      robots: 100,
      words: 1,
      // Chance at the beginning, while few know it, is not what is asked here.
      copies: 5,
      faultsMs: 2000,
      convergenceRoundsMax: 200,
      ...given,
    };
    const shares = expectedShares(expectationOf(scenario), PERIODS);
    const real = simulated(scenario, seeds(30, 300));
    const differences = real.map((share, i) => Math.abs(share - shares[i / EXPECTED_STEP]!));
    expect(Math.max(...differences)).toBeLessThan(0.1);
  });

  it("ends, also where nothing arrives", () => {
    const expectation = { robots: 10, copies: 1, fanout: 1, latency: 0 };
    expect(expectedPeriods({ ...expectation, chances: { pull: 1, push: 1 } })).toBeLessThan(10);
    expect(expectedPeriods({ ...expectation, chances: { pull: 0, push: 0 } })).toBe(100);
  });
});
