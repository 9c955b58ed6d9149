/**
 * Test helpers that run small scenarios and record their steps.
 *
 * @module
 */
import type { SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { roundsAllowed } from "../../../lab/simulator/swarm.ts";
import type { Rule } from "../../../lib/faults/plan.ts";

export type StepOf<Kind extends SimulationStep["kind"]> = Extract<
  SimulationStep,
  { readonly kind: Kind }
>;

export interface Recording {
  readonly scenario: RobotScenario;
  readonly steps: readonly SimulationStep[];
  readonly outcome: SimulationOutcome;
}

/**
 * Builds a scenario with three robots and six words. If any fault rules are given, they are active
 * for one second.
 */
export function scenarioWith(
  rules: readonly Rule[],
  overrides: Partial<RobotScenario> = {},
): RobotScenario {
  const scenario = {
    ...DEFAULT_SCENARIO,
    robots: 3,
    words: 6,
    faultsMs: rules.length > 0 ? 1000 : 0,
    plan: { rules },
    ...overrides,
  };
  return {
    ...scenario,
    convergenceRoundsMax: overrides.convergenceRoundsMax ?? roundsAllowed(scenario),
  };
}

/** Runs a scenario and records every step. */
export function runScenario(
  rules: readonly Rule[],
  overrides: Partial<RobotScenario> = {},
): Recording {
  const scenario = scenarioWith(rules, overrides);
  const steps: SimulationStep[] = [];
  const outcome = simulate(scenario, { recorder: (step) => steps.push(step) });
  return { scenario, steps, outcome };
}

/** Filters recorded steps by kind. */
export function stepsOf<Kind extends SimulationStep["kind"]>(
  { steps }: Pick<Recording, "steps">,
  kind: Kind,
): StepOf<Kind>[] {
  return steps.filter((step): step is StepOf<Kind> => step.kind === kind);
}
