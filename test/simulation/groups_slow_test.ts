/** Compares peer choice in blocks with uniform peer choice, under loss and partitions. */
import { expect, test } from "vitest";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../lab/simulator/scenario.ts";
import { simulate } from "../../lab/simulator/simulate.ts";
import type { Rule } from "../../lib/faults/plan.ts";
import { sum } from "../../tools/statistics.ts";

const SEEDS = 20;

function totalsOf(settings: Partial<RobotScenario>): { rounds: number; events: number } {
  const runs = Array.from({ length: SEEDS }, (_, seed) => {
    const scenario = { ...DEFAULT_SCENARIO, robots: 1000, seed: String(seed), ...settings };
    return simulate(scenario, { checked: false, untilCoverage: 1 });
  });
  return {
    rounds: sum(runs.map(({ rounds }) => rounds ?? NaN)),
    events: sum(runs.map(({ events }) => events)),
  };
}

test.for<Rule>([
  { kind: "loss", rate: 0.1 },
  { kind: "loss", rate: 0.5 },
  { kind: "halves", untilMs: 1000 },
  { kind: "partition", groups: [["r1-r500"], ["r501-r1000"]], untilMs: 1000 },
  { kind: "partition", groups: [["r1-r25"], ["r26-r1000"]], untilMs: 1000 },
])("40 groups need about as many rounds as ungrouped robots with %j", (rule) => {
  const plan = { rules: [rule] };
  const grouped = totalsOf({ plan, robotsPerProcess: 25 });
  const uniform = totalsOf({ plan });
  expect(grouped.events).not.toBe(uniform.events);
  expect(grouped.rounds / uniform.rounds).toBeLessThan(1.15);
});
