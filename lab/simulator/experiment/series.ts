/**
 * Derives per-seed scenarios from a base scenario.
 *
 * @module
 */
import { type DeploymentOptions, deploymentScenario } from "../deployment/deployment_scenario.ts";
import type { Scenario } from "../robots/scenario.ts";
import { type Adjustable, swarmScenario } from "../robots/swarm.ts";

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
  /** Generates a deployment for each seed. `swarm` then adds only network faults. */
  readonly deployment?: Pick<DeploymentOptions, "nodes" | "faultsMs">;
}

/** Returns the scenario for a seed number. */
export function scenarioOf({ base, seed, swarm, deployment }: Series, number: number): Scenario {
  const runSeed = seed ?? String(number);
  if (deployment !== undefined)
    return deploymentScenario(runSeed, { ...deployment, base, networkFaults: swarm !== undefined });
  return swarm === undefined
    ? { ...base, seed: runSeed }
    : swarmScenario(base, runSeed, swarm.fixed);
}
