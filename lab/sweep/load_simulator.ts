/**
 * Loads a simulator from a module. Used by both the main thread and the workers.
 *
 * @module
 */
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import type { Series } from "../../lib/simulation/seeds.ts";
import { scenarioOf } from "../simulator/series.ts";
import { simulate, type SimulateOptions } from "../simulator/simulate.ts";

/** The exports of a simulator's module. Each simulator has its own type of scenario and series. */
export interface Simulator {
  /** Returns the scenario for a seed number. */
  scenarioOf(this: void, series: Series, number: number): Scenario;
  simulate(
    this: void,
    scenario: Scenario,
    options?: SimulateOptions,
  ): SimulationOutcome | Promise<SimulationOutcome>;
}

/**
 * Loads a simulator.
 *
 * @param url The simulator's module. `undefined` selects the robots that gossip a secret.
 */
export async function loadSimulator(url: string | undefined): Promise<Simulator> {
  if (url === undefined) return { scenarioOf, simulate };
  return (await import(url)) as Simulator;
}
