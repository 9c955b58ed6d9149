/**
 * Loads the simulation function from a module. Used by both the main thread and the workers.
 *
 * @module
 */
import { simulate } from "../robots/simulate.ts";
import type { SimulateAsync } from "./trial.ts";

/**
 * Loads the simulator for a module.
 *
 * @param url A module that exports `simulate`, such as a deployment runner. `undefined` selects the
 *   built-in simulation of robots that gossip a secret.
 */
export async function loadSimulator(url: string | undefined): Promise<SimulateAsync> {
  if (url === undefined) return simulate;
  return ((await import(url)) as { readonly simulate: SimulateAsync }).simulate;
}
