/**
 * Compares two runs step by step and describes the first difference.
 *
 * @module
 */
import type { FaultPlan } from "../../lib/faults/plan.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { simulate } from "../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../lab/simulator/step.ts";
import { narrate } from "../../lab/replay/narrate.ts";
import type { Simulate } from "../../lab/sweep/trial.ts";

/** The steps and outcome of a run. */
export interface RecordedRun {
  readonly plan: FaultPlan;
  readonly steps: readonly SimulationStep[];
  readonly outcome: SimulationOutcome;
}

/** Runs a scenario and records every step. */
export function recordRun(scenario: RobotScenario, run: Simulate = simulate): RecordedRun {
  const steps: SimulationStep[] = [];
  const outcome = run(scenario, { recorder: (step) => steps.push(step) });
  return { plan: scenario.plan, steps, outcome };
}

/**
 * Describes the first difference between two runs in one line, or returns `undefined` if they are
 * identical. Each argument is either a recorded run or a scenario, which is simulated first.
 */
export function firstDifference(
  a: RobotScenario | RecordedRun,
  b: RobotScenario | RecordedRun,
): string | undefined {
  const one = toRecordedRun(a);
  const other = toRecordedRun(b);
  const length = Math.max(one.steps.length, other.steps.length);
  for (let i = 0; i < length; i++) {
    const step = one.steps[i];
    const otherStep = other.steps[i];
    if (JSON.stringify(step) === JSON.stringify(otherStep)) continue;
    return `step ${i + 1} differs: ${formatStep(step, one.plan)} | ${formatStep(otherStep, other.plan)}`;
  }
  return outcomeDifference(one.outcome, other.outcome);
}

function toRecordedRun(run: RobotScenario | RecordedRun): RecordedRun {
  return "steps" in run ? run : recordRun(run);
}

/** Formats a step as both text and JSON, because the text omits some fields. */
function formatStep(step: SimulationStep | undefined, plan: FaultPlan): string {
  return step === undefined
    ? "end of run"
    : `${narrate(step, plan).trim()} ${JSON.stringify(step)}`;
}

function outcomeDifference(a: SimulationOutcome, b: SimulationOutcome): string | undefined {
  for (const name of Object.keys(a) as (keyof SimulationOutcome)[]) {
    const one = JSON.stringify(a[name]);
    const other = JSON.stringify(b[name]);
    if (one !== other) return `all steps are equal, but ${name} differs: ${one} | ${other}`;
  }
  return undefined;
}
