import { describe, expect, test } from "vitest";

import { firstDifference, recordRun, type RecordedRun } from "./first_difference.ts";
import { DEFAULT_SCENARIO } from "../../lab/simulator/scenario.ts";
import type { SimulationStep } from "../../lab/simulator/step.ts";
import { simulate } from "../lab/sweep/fake_simulator.ts";

const SCENARIO = { ...DEFAULT_SCENARIO, robots: 3, words: 4, convergenceRoundsMax: 60 };

const STEPS: SimulationStep[] = [
  { kind: "ticked", robot: 0, atMs: 1 },
  { kind: "tick-lost", robot: 1, atMs: 2.5 },
];

function recorded(
  steps: readonly SimulationStep[] = STEPS,
  overrides: Partial<RecordedRun["outcome"]> = {},
): RecordedRun {
  return {
    plan: { rules: [{ kind: "tick-loss", rate: 1 }] },
    steps,
    outcome: { ...simulate(SCENARIO), ...overrides },
  };
}

describe("firstDifference with recorded runs", () => {
  test("returns undefined for equal runs", () => {
    expect(firstDifference(recorded(), recorded(structuredClone(STEPS)))).toBeUndefined();
  });

  test("describes the first differing step as text and JSON", () => {
    const other: SimulationStep[] = [STEPS[0]!, { kind: "tick-lost", robot: 2, atMs: 2.5 }];
    const difference = firstDifference(recorded(), recorded(other));
    expect(difference).toMatch(
      /^step 2 differs: 2.500 ms {2}r2 misses a tick \{.*"robot":1.*\} \| 2.500 ms {2}r3 misses/,
    );
  });

  test("reports 'end of run' if one run is a prefix of the other", () => {
    expect(firstDifference(recorded(), recorded([STEPS[0]!]))).toMatch(
      /^step 2 differs: 2.500 ms {2}r2 misses .* \| end of run$/,
    );
  });

  test("compares the outcomes if all steps are equal", () => {
    expect(firstDifference(recorded(), recorded(STEPS, { traceHash: "0" }))).toMatch(
      /^all steps are equal, but traceHash differs: "[0-9a-f]{16}" \| "0"$/,
    );
  });
});

describe("firstDifference with scenarios", () => {
  test("returns undefined when a scenario is compared with itself", () => {
    expect(firstDifference(SCENARIO, SCENARIO)).toBeUndefined();
    expect(recordRun(SCENARIO).steps.length).toBeGreaterThan(20);
  });

  test("reports the step at which runs with different seeds diverge", () => {
    expect(firstDifference(SCENARIO, { ...SCENARIO, seed: "2" })).toMatch(
      /^step \d+ differs: .* \| /,
    );
  });
});
