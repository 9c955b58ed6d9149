/**
 * Small scenarios and what happens in them, for tests.
 *
 * @module
 */
import type { SimulationOutcome } from "../../../../coordinator/simulator/world/outcome.ts";
import {
  DEFAULT_SCENARIO,
  type Scenario,
} from "../../../../coordinator/simulator/world/scenario.ts";
import { simulate } from "../../../../coordinator/simulator/world/simulate.ts";
import type { SimulationStep } from "../../../../coordinator/simulator/world/step.ts";
import { roundsAllowed } from "../../../../coordinator/simulator/world/swarm.ts";
import type { Rule } from "../../../../robots/faults/plan.ts";

export type StepOf<Kind extends SimulationStep["kind"]> = Extract<
  SimulationStep,
  { readonly kind: Kind }
>;

export interface Played {
  readonly scenario: Scenario;
  readonly steps: readonly SimulationStep[];
  readonly outcome: SimulationOutcome;
}

/** Three robots and six words with these rules, for a second unless something else is said. */
export function scenarioWith(rules: readonly Rule[], changed: Partial<Scenario> = {}): Scenario {
  const scenario = {
    ...DEFAULT_SCENARIO,
    robots: 3,
    words: 6,
    faultsMs: rules.length > 0 ? 1000 : 0,
    plan: { rules },
    ...changed,
  };
  return {
    ...scenario,
    convergenceRoundsMax: changed.convergenceRoundsMax ?? roundsAllowed(scenario),
  };
}

/** Plays a scenario and keeps every step. */
export function play(rules: readonly Rule[], changed: Partial<Scenario> = {}): Played {
  const scenario = scenarioWith(rules, changed);
  const steps: SimulationStep[] = [];
  const outcome = simulate(scenario, { recorder: (step) => steps.push(step) });
  return { scenario, steps, outcome };
}

/** The steps of one kind. */
export function stepsOf<Kind extends SimulationStep["kind"]>(
  { steps }: Pick<Played, "steps">,
  kind: Kind,
): StepOf<Kind>[] {
  return steps.filter((step): step is StepOf<Kind> => step.kind === kind);
}
