/**
 * Derives per-seed scenarios from a base scenario.
 *
 * @module
 */
import type { RobotScenario } from "./scenario.ts";
import { type Adjustable, roundsAllowed, swarmScenario } from "./swarm.ts";
import { type Series, seedOf } from "../../lib/simulation/seeds.ts";
import { formatProtocol, isAntiEntropy } from "../../robots/protocols/choice.ts";

/** A series of runs of the robots. */
export interface RobotSeries extends Series {
  readonly base: RobotScenario;
  /**
   * Enables swarm testing, which picks random faults and settings for each seed. Settings listed in
   * `fixed` keep their values from `base`.
   */
  readonly swarm?: { readonly fixed: readonly Adjustable[] };
  /** The `convergenceRoundsMax` of every run. @default depends on its settings and graph */
  readonly deadlineRounds?: number;
}

/** Returns the robots' scenario for a seed number. */
export function scenarioOf(series: RobotSeries, number: number): RobotScenario {
  const { base, swarm, deadlineRounds } = series;
  const seed = seedOf(series, number);
  const scenario = swarm === undefined ? { ...base, seed } : swarmScenario(base, seed, swarm.fixed);
  if (deadlineRounds !== undefined) return { ...scenario, convergenceRoundsMax: deadlineRounds };
  if (swarm !== undefined || base.topology === undefined) return scenario;
  return { ...scenario, convergenceRoundsMax: roundsAllowed(scenario) };
}

/** Returns the value of `--protocol` for a series, without the parameters that each seed draws. */
export function formatSeriesProtocol({ base: { protocol }, swarm }: RobotSeries): string {
  if (swarm === undefined || !isAntiEntropy(protocol)) return formatProtocol(protocol);
  const fixed = Object.entries(protocol.parameters).filter(([name]) =>
    swarm.fixed.includes(name as Adjustable),
  );
  return formatProtocol({ ...protocol, parameters: Object.fromEntries(fixed) });
}
