/** Compares peer choice in blocks with uniform peer choice, under loss and partitions. */
import { expect, test } from "vitest";
import { DEFAULT_SCENARIO, type Scenario } from "../../lab/simulator/world/scenario.ts";
import { simulate } from "../../lab/simulator/world/simulate.ts";
import type { Rule } from "../../lib/faults/plan.ts";
import { sum } from "../../tools/statistics.ts";

const SEEDS = 20;

function roundsBySeed(settings: Partial<Scenario>): number[] {
  return Array.from({ length: SEEDS }, (_, seed) => {
    const scenario = { ...DEFAULT_SCENARIO, robots: 1000, seed: String(seed), ...settings };
    return simulate(scenario, { checked: false, untilConverged: true }).rounds ?? NaN;
  });
}

test.for<Rule>([
  { kind: "loss", rate: 0.1 },
  { kind: "loss", rate: 0.5 },
  { kind: "halves", untilMs: 1000 },
  { kind: "partition", groups: [["r1-r500"], ["r501-r1000"]], untilMs: 1000 },
  { kind: "partition", groups: [["r1-r25"], ["r26-r1000"]], untilMs: 1000 },
])("40 groups need about as many rounds as ungrouped robots with %j", (rule) => {
  const plan = { rules: [rule] };
  const [grouped, uniform] = [roundsBySeed({ plan, robotsPerProcess: 25 }), roundsBySeed({ plan })];
  expect(grouped).not.toEqual(uniform);
  expect(sum(grouped) / sum(uniform)).toBeLessThan(1.15);
});
