/**
 * Finds what simulates a scenario, in whatever thread.
 *
 * @module
 */
import { withoutChanceNow } from "../world/forbid_nondeterminism.ts";
import { simulate } from "../world/simulate.ts";
import { simulateSystem } from "../world/system/simulate_system.ts";
import type { System, SystemNode } from "../world/system/system.ts";
import type { Simulate } from "./trial.ts";

interface SimulatorModule {
  /** A simulator, such as one with a bug planted in it. */
  readonly simulate?: Simulate;
  readonly default?: System<unknown, unknown, SystemNode<unknown, unknown>>;
}

/** A system has no other time and chance. */
const INSTEAD = "what create() is given: after, nowMs, wallMs, random";

/** @param url A module that exports `simulate`, or by default a system. Absent: the secret's robots. */
export async function loadSimulator(url: string | undefined): Promise<Simulate> {
  if (url === undefined) return simulate;
  const module = (await import(url)) as SimulatorModule;
  if (module.simulate !== undefined) return module.simulate;
  const run = simulateSystem(module.default!);
  return (scenario, options) => withoutChanceNow(INSTEAD, () => run(scenario, options));
}
