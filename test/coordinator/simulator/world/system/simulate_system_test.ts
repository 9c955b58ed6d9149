/**
 * Goal: any system lives in the simulated world with all its faults; what is wrong with one is found,
 * shrunk to little, and comes again from its scenario.
 */
import { describe, expect, test } from "vitest";

import { shrink } from "../../../../../coordinator/simulator/experiment/shrink.ts";
import { answered } from "../../../../../coordinator/simulator/experiment/shrinking.ts";
import {
  DEFAULT_SCENARIO,
  type Scenario,
} from "../../../../../coordinator/simulator/world/scenario.ts";
import type { SimulationStep } from "../../../../../coordinator/simulator/world/step.ts";
import { swarmScenario } from "../../../../../coordinator/simulator/world/swarm.ts";
import { simulateSystem } from "../../../../../coordinator/simulator/world/system/simulate_system.ts";
import { counterSystem } from "../../../../../docs/examples/counter.ts";
import { runs } from "../../../../support/runs.ts";

const SEEDS = runs(200, 5000);

const sound = simulateSystem(counterSystem(true));
const forgetful = simulateSystem(counterSystem(false));

function scenarioOf(seed: number): Scenario {
  return swarmScenario({ ...DEFAULT_SCENARIO, robots: 2 + (seed % 5) }, String(seed));
}

describe("a sound counter", () => {
  test("loses no addition, whatever faults strike", () => {
    let deaths = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const scenario = scenarioOf(seed);
      const { violations, rounds, generations } = sound(scenario);
      expect(violations, `seed ${seed}`).toEqual([]);
      expect(rounds).toBeLessThanOrEqual(scenario.convergenceRoundsMax);
      deaths += generations - scenario.robots;
    }
    expect(deaths).toBeGreaterThan(SEEDS / 4);
  });

  test("takes the same steps for the same seed, and others for another", () => {
    expect(sound(scenarioOf(3))).toEqual(sound(scenarioOf(3)));
    expect(sound({ ...scenarioOf(3), seed: "4" }).traceHash).not.toBe(
      sound(scenarioOf(3)).traceHash,
    );
  });
});

test("a counter that forgets when it dies is found, shrunk and replayed", () => {
  const failing = Array.from({ length: SEEDS }, (_, i) => scenarioOf(i + 1)).find(
    (scenario) => forgetful(scenario).violations.length > 0,
  )!;
  const { scenario, violation } = answered(shrink(failing), (each) => forgetful(each))!;
  expect(violation.checker).toBe("every_addition_counts");
  expect(scenario.robots).toBeLessThanOrEqual(2);
  expect(scenario.plan.rules).toHaveLength(1);

  const steps: SimulationStep[] = [];
  const again = forgetful(scenario, { recorder: (step) => steps.push(step) });
  expect(again.violations[0]).toEqual(violation);
  expect(steps.filter(({ kind }) => kind === "operated")).toHaveLength(1);
  expect(sound(scenario).violations).toEqual([]);
});
