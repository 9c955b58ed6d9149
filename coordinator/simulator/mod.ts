/**
 * What programs import that simulate systems of their own, as `hearsay/simulation`: the types of a system,
 * and its simulator for tests. `hearsay sim --system FILE` needs only the types.
 *
 * @example
 * ```ts
 * import { DEFAULT_SCENARIO, simulateSystem, swarmScenario, type System } from "./mod.ts";
 * const system: System<number, "write"> = {
 *   create({ ids, random, after, send }) {
 *     let held = 0;
 *     const tell = (): void => {
 *       for (const id of ids) send(id, held);
 *       after(100, tell);
 *     };
 *     tell();
 *     const take = (theirs: number): void => void (held = Math.max(held, theirs));
 *     return { receive: take, operate: () => take(random()), held: () => held };
 *   },
 *   operation: () => "write",
 *   invariants: () => [],
 *   converged: () => true,
 * };
 * const simulate = simulateSystem(system);
 * const base = { ...DEFAULT_SCENARIO, system: "maximum" };
 * for (const seed of ["1", "2", "3"]) {
 *   const { violations } = simulate(swarmScenario(base, seed));
 *   console.log(violations.length); // 0 0 0
 * }
 * ```
 *
 * @module
 */
export type { Disk } from "../../robots/storage/disk_contract.ts";
export type { FaultPlan, Rule } from "../../robots/faults/plan.ts";
export type { Violation } from "./invariants/checker.ts";
export type { SimulationOutcome } from "./world/outcome.ts";
export { DEFAULT_SCENARIO, type Scenario } from "./world/scenario.ts";
export type { SimulateOptions } from "./world/simulate.ts";
export { type Adjustable, swarmScenario } from "./world/swarm.ts";
export { simulateSystem } from "./world/system/simulate_system.ts";
export type {
  Invariant,
  MessageCodec,
  Occasion,
  System,
  SystemNode,
  SystemEnvironment,
} from "./world/system/system.ts";
