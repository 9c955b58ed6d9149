/**
 * Loads the simulation function from a module. Used by both the main thread and the workers.
 *
 * @module
 */
import { runDeterministically } from "../world/forbid_nondeterminism.ts";
import { simulate } from "../world/simulate.ts";
import { simulateSystem } from "../world/system/simulate_system.ts";
import type { System, SystemNode } from "../world/system/system.ts";
import type { SimulateAsync } from "./trial.ts";

interface SimulatorModule {
  /** A custom simulator, such as a deployment runner or one with an injected bug. */
  readonly simulate?: SimulateAsync;
  readonly default?: System<unknown, unknown, SystemNode<unknown, unknown>>;
}

/** Error message hint that lists the deterministic alternatives to real clocks and randomness. */
const REPLACEMENT_HINT =
  "the environment passed to create(), which provides after(), nowMs(), wallMs() and random()";

/**
 * Loads the simulator for a module.
 *
 * @param url A module that exports `simulate` or has a system as its default export. `undefined`
 *   selects the built-in simulation of robots that gossip a secret.
 */
export async function loadSimulator(url: string | undefined): Promise<SimulateAsync> {
  if (url === undefined) return simulate;
  const module = (await import(url)) as SimulatorModule;
  if (module.default === undefined) return module.simulate!;
  const run = simulateSystem(module.default);
  return (scenario, options) =>
    runDeterministically(REPLACEMENT_HINT, () => run(scenario, options));
}
