/**
 * `hearsay/simulation`: deterministic simulation testing for your own distributed systems. Exports
 * the types that define a system and a simulator to call from tests. `hearsay sim --system FILE`
 * needs only the types.
 *
 * @example
 * ```ts
 * import { DEFAULT_SCENARIO, simulateSystem, swarmScenario, type System, type SystemNode } from "./mod.ts";
 * const system: System<number, "write", SystemNode<number, "write"> & { max(): number }> = {
 *   create({ ids, random, after, send }) {
 *     let max = 0;
 *     const broadcast = (): void => {
 *       for (const id of ids) send(id, max);
 *       after(100, broadcast);
 *     };
 *     broadcast();
 *     const merge = (value: number): void => void (max = Math.max(max, value));
 *     return { receive: merge, operate: () => merge(random()), max: () => max };
 *   },
 *   operation: () => "write",
 *   invariants: () => [
 *     { name: "in_range", afterStep: ({ node }) => (node.max() < 1 ? undefined : "too large") },
 *   ],
 *   converged: (nodes) => new Set(nodes.map((node) => node.max())).size === 1,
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
export { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
export type { Disk } from "../../lib/storage/disk_contract.ts";
export type { FaultPlan, Rule } from "../../lib/faults/plan.ts";
export type { Violation } from "./invariants/checker.ts";
export type { SimulationOutcome } from "./world/outcome.ts";
export { DEFAULT_SCENARIO, type Scenario } from "./world/scenario.ts";
export type { SimulateOptions } from "./world/simulate.ts";
export { type Adjustable, swarmScenario } from "./world/swarm.ts";
export { simulateSystem } from "./world/system/simulate_system.ts";
export type {
  Invariant,
  MessageCodec,
  InvariantContext,
  System,
  SystemNode,
  SystemEnvironment,
} from "./world/system/system.ts";
