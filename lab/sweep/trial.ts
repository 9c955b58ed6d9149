/**
 * Runs one scenario and reports any exception as a violation, so that the failing run can be
 * reduced and replayed like any other.
 *
 * @module
 */
import { ProtocolError } from "../../robots/protocols/runner.ts";
import {
  describeException,
  NO_EXCEPTION,
  PROTOCOL_ERROR,
} from "../../lib/simulation/exceptions.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import type { SimulateOptions } from "../simulator/simulate.ts";

/** The robots' simulator: `simulate`, or a variant such as one with an injected bug. */
export type Simulate = (scenario: RobotScenario, options?: SimulateOptions) => SimulationOutcome;

/** A simulator that may be asynchronous, because the code under test uses promises. */
export type SimulateAsync<S extends Scenario> = (
  scenario: S,
  options?: SimulateOptions,
) => SimulationOutcome | Promise<SimulationOutcome>;

/** Placeholder trace hash for a run that threw. */
const NO_TRACE = "0".repeat(16);

/** Runs `scenario`, converting any exception to a violation. */
export async function trialAsync<S extends Scenario>(
  scenario: S,
  run: SimulateAsync<S>,
  options: SimulateOptions = {},
): Promise<SimulationOutcome> {
  try {
    return await run(scenario, options);
  } catch (error) {
    return exceptionOutcome(scenario, error);
  }
}

function exceptionOutcome(scenario: Scenario, error: unknown): SimulationOutcome {
  const cause =
    error instanceof ProtocolError
      ? { checker: PROTOCOL_ERROR, what: error.message }
      : { checker: NO_EXCEPTION, what: describeException(error) };
  return {
    traceHash: NO_TRACE,
    events: 0,
    virtualMs: 0,
    fired: scenario.plan?.rules.map(() => 0) ?? [],
    violations: [{ ...cause, atMs: 0, robot: -1 }],
  };
}
