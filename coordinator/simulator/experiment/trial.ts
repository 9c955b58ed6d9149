/**
 * Runs one scenario and reports any exception as a violation, so that the failing run can be
 * reduced and replayed like any other.
 *
 * @module
 */
import type { SimulationOutcome } from "../world/outcome.ts";
import type { Scenario } from "../world/scenario.ts";
import { simulate, type SimulateOptions } from "../world/simulate.ts";

/** A simulator: {@linkcode simulate}, or a variant such as one with an injected bug. */
export type Simulate = (scenario: Scenario, options?: SimulateOptions) => SimulationOutcome;

/** Checker name used when an exception is reported as an invariant violation. */
export const NO_EXCEPTION = "no_exception";

/** Placeholder trace hash for a run that threw. */
const NO_TRACE = "0".repeat(16);

/** Runs `scenario`, converting any exception to a violation. */
export function trial(
  scenario: Scenario,
  run: Simulate = simulate,
  options: SimulateOptions = {},
): SimulationOutcome {
  try {
    return run(scenario, options);
  } catch (error) {
    const what = `uncaught exception: ${describe(error)}`;
    return {
      traceHash: NO_TRACE,
      events: 0,
      virtualMs: 0,
      rounds: undefined,
      messages: 0,
      payloads: 0,
      generations: 0,
      fired: scenario.plan.rules.map(() => 0),
      earlyDone: 0,
      done: 0,
      violations: [{ checker: NO_EXCEPTION, atMs: 0, robot: -1, what }],
    };
  }
}

/** Returns the first line of an error's message, followed by its source location. */
function describe(error: unknown): string {
  const [message] = String(error).split("\n", 1);
  const frames = (error instanceof Error ? error.stack : undefined)?.split("\n") ?? [];
  const location = frames
    .map((frame) => /^ +at .*?([^/\\(]+:\d+):\d+\)?$/.exec(frame)?.[1])
    .find(Boolean);
  return location === undefined ? message! : `${message} (${location})`;
}
