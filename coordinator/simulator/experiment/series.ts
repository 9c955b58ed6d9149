/**
 * Derives per-seed scenarios from a base scenario.
 *
 * @module
 */
import type { Scenario } from "../world/scenario.ts";
import { type Adjustable, swarmScenario } from "../world/swarm.ts";

/** A set of runs that differ only in their seed and the values derived from it. */
export interface Series {
  readonly base: Scenario;
  /** If set, every run uses this seed. Otherwise, the run number is used as the seed. */
  readonly seed?: string;
  /**
   * Enables swarm testing, which picks random faults and settings for each seed. Settings listed in
   * `fixed` keep their values from `base`.
   */
  readonly swarm?: { readonly fixed: readonly Adjustable[] };
}

/** Returns the scenario for a seed number. */
export function scenarioOf({ base, seed, swarm }: Series, number: number): Scenario {
  const runSeed = seed ?? String(number);
  return swarm === undefined
    ? { ...base, seed: runSeed }
    : swarmScenario(base, runSeed, swarm.fixed);
}
