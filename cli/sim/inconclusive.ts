/**
 * Detects simulations that found no violation but must not count as a pass.
 *
 * @module
 */
import { OPERATIONS_COUNTER } from "../../lab/simulator/deployment/workload.ts";
import { Tally } from "../../lab/simulator/experiment/tally.ts";
import type { SimulationOutcome } from "../../lab/simulator/world/outcome.ts";
import type { Scenario } from "../../lab/simulator/world/scenario.ts";
import { pluralize } from "../../lib/format.ts";

/** Returns why a sweep is inconclusive, or `undefined` if it passed or found a violation. */
export function whySweepIsInconclusive({ heal }: Scenario, tally: Tally): string | undefined {
  const { runs, failures, unconverged, counters } = tally;
  if (failures > 0) return undefined;
  if (runs === 0) return "no seed finished";
  if (heal === false && unconverged > 0)
    return `${pluralize(unconverged, "run")} did not converge within --fault-ms`;
  // Use the total, because random faults can keep every node down in an occasional seed.
  if (new Map(counters).get(OPERATIONS_COUNTER) === 0)
    return "no client operation ran; increase --fault-ms";
  return undefined;
}

/** Like {@linkcode whySweepIsInconclusive}, for a single run. */
export function whyRunIsInconclusive(
  scenario: Scenario,
  outcome: SimulationOutcome,
): string | undefined {
  const tally = new Tally();
  tally.add(scenario, outcome);
  return whySweepIsInconclusive(scenario, tally);
}
