/** Tests that shrinking a scenario preserves the original failure. */
import { describe, expect, test } from "vitest";
import { ROBOT_SHRINKER } from "../../../lab/replay/shrinker.ts";
import { shrink } from "../../../lib/simulation/shrink.ts";
import { driveAsync } from "../../../lib/simulation/shrinking.ts";
import { type Simulate, trialAsync } from "../../../lab/sweep/trial.ts";
import { NO_EXCEPTION } from "../../../lib/simulation/exceptions.ts";
import type { Violation, SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../sweep/fake_simulator.ts";

const SCENARIO: RobotScenario = { ...DEFAULT_SCENARIO, faultsMs: 1000, convergenceRoundsMax: 50 };

/** Returns the time at which a run that never converges is stopped. */
function deadlineMs({ faultsMs, convergenceRoundsMax, gossipMs }: RobotScenario): number {
  return faultsMs + Math.max(1, convergenceRoundsMax) * gossipMs;
}

function violations(...checkers: string[]): Violation[] {
  return checkers.map((checker) => ({ checker, atMs: 700, robot: 0, what: "bad" }));
}

function shrinkWith(run: Simulate) {
  return driveAsync(shrink(ROBOT_SHRINKER, SCENARIO), (scenario) => trialAsync(scenario, run));
}

/** Returns `run` unchanged. Exists only to infer the parameter types of an inline function. */
function simulator(run: Simulate): Simulate {
  return run;
}

function outcomeOf(
  scenario: RobotScenario,
  overrides: Partial<SimulationOutcome>,
): SimulationOutcome {
  return { ...simulate(scenario), virtualMs: 700, violations: [], ...overrides };
}

describe("shrinking a safety violation", () => {
  test("reports the original violation even if the shrunk scenario also fails another checker", async () => {
    const run = simulator((scenario) => {
      const checkers = scenario.robots > 3 ? ["a"] : scenario.robots > 2 ? ["b", "a"] : ["b"];
      return outcomeOf(scenario, { violations: violations(...checkers) });
    });
    const { scenario, violation } = (await shrinkWith(run))!;
    expect(scenario.robots).toBe(3);
    expect(violation.checker).toBe("a");
  });

  test("truncates the run without turning the failure into a timeout", async () => {
    const run = simulator((scenario) => {
      const inTime = scenario.words > 8;
      return outcomeOf(scenario, {
        virtualMs: inTime ? 700 : deadlineMs(scenario),
        violations: violations("a"),
      });
    });
    const { scenario } = (await shrinkWith(run))!;
    expect(scenario).toMatchObject({ words: 9, robots: 1, convergenceRoundsMax: 0 });
  });
});

test("keeps the convergence deadline when shrinking a liveness violation", async () => {
  const run = simulator((scenario) =>
    outcomeOf(scenario, {
      virtualMs: deadlineMs(scenario),
      violations: scenario.robots > 1 ? violations("convergence") : [],
    }),
  );
  const { scenario } = (await shrinkWith(run))!;
  expect(scenario).toMatchObject({ robots: 2, words: 1, convergenceRoundsMax: 50 });
});

test("shrinks a scenario that throws an exception", async () => {
  const run = simulator((scenario) => {
    if (scenario.words > 2) throw new TypeError("no");
    return outcomeOf(scenario, {});
  });
  const { scenario, violation } = (await shrinkWith(run))!;
  expect(scenario).toMatchObject({ words: 3, robots: 1 });
  expect(violation).toMatchObject({
    checker: NO_EXCEPTION,
    what: expect.stringContaining("TypeError: no"),
  });
});

test("returns undefined for a passing scenario", async () => {
  const run = simulator((scenario) => outcomeOf(scenario, {}));
  expect(await shrinkWith(run)).toBeUndefined();
});
