/**
 * Tests the simulator on a custom system, the example counter. The simulator must find a bug,
 * reduce the failing run to a minimal case and reproduce it.
 */
import { describe, expect, test } from "vitest";

import { shrink } from "../../../../../lab/simulator/experiment/shrink.ts";
import { DEFAULT_SCENARIO, type Scenario } from "../../../../../lab/simulator/world/scenario.ts";
import type { SimulationStep } from "../../../../../lab/simulator/world/step.ts";
import { swarmScenario } from "../../../../../lab/simulator/world/swarm.ts";
import { simulateSystem } from "../../../../../lab/simulator/world/system/simulate_system.ts";
import { counterSystem } from "../../../../../docs/examples/counter.ts";
import { driveSync } from "../../../../support/drive_sync.ts";
import { runs } from "../../../../support/runs.ts";

const SEEDS = runs(60, 5000);

const persistent = simulateSystem(counterSystem(true));
const inMemory = simulateSystem(counterSystem(false));

function scenarioOf(seed: number): Scenario {
  return swarmScenario({ ...DEFAULT_SCENARIO, robots: 2 + (seed % 5) }, String(seed));
}

describe("persistent counter", () => {
  test("loses no increments under random faults", () => {
    let restarts = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const scenario = scenarioOf(seed);
      const { violations, rounds, generations } = persistent(scenario);
      expect(violations, `seed ${seed}`).toEqual([]);
      expect(rounds).toBeLessThanOrEqual(scenario.convergenceRoundsMax);
      restarts += generations - scenario.robots;
    }
    expect(restarts).toBeGreaterThan(SEEDS / 4);
  });

  test("the same seed reproduces a run, and a different seed changes the trace", () => {
    expect(persistent(scenarioOf(3))).toEqual(persistent(scenarioOf(3)));
    expect(persistent({ ...scenarioOf(3), seed: "4" }).traceHash).not.toBe(
      persistent(scenarioOf(3)).traceHash,
    );
  });
});

test("finds, shrinks and replays a scenario in which an in-memory counter loses data", () => {
  const failing = Array.from({ length: SEEDS }, (_, i) => scenarioOf(i + 1)).find(
    (scenario) => inMemory(scenario).violations.length > 0,
  )!;
  const { scenario, violation } = driveSync(shrink(failing), (each) => inMemory(each))!;
  expect(violation.checker).toBe("every_addition_counts");
  expect(scenario.robots).toBeLessThanOrEqual(2);
  expect(scenario.plan.rules).toHaveLength(1);

  const steps: SimulationStep[] = [];
  const again = inMemory(scenario, { recorder: (step) => steps.push(step) });
  expect(again.violations[0]).toEqual(violation);
  expect(steps.filter(({ kind }) => kind === "operated")).toHaveLength(1);
  expect(persistent(scenario).violations).toEqual([]);
});
