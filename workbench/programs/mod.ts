/**
 * `hearsay/simulation`: runs unmodified Node.js programs on simulated hosts, in virtual time and
 * under faults that a seed determines. See docs/workbench/programs.md.
 *
 * @example
 * ```ts
 * import assert from "node:assert/strict";
 * import { simulate } from "./mod.ts";
 * const error = await simulate({ seeds: 100, out: false }, async (sim) => {
 *   // Most tests also start their servers: await sim.host("bank", "./bank.js");
 *   const holder = sim.client("holder", async () => {
 *     const leaseEndMs = Date.now() + 3000;
 *     await new Promise((resolve) => setTimeout(resolve, 2000));
 *     assert.ok(Date.now() < leaseEndMs, "the lease has expired");
 *   });
 *   await Promise.all([holder, sim.injectFaults({ durationMs: 10_000, kinds: ["pause"] })]);
 * }).catch((failure) => failure);
 * console.log(error.code, error.cause.message); // ERR_SIMULATION_FAILED the lease has expired
 * ```
 *
 * @experimental
 * @module
 */
export { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
export type { FaultPlan, Rule, RuleKind } from "../../lib/faults/plan.ts";
export type { FaultCounts, RequestCounts } from "../../lib/simulation/outcome.ts";
export type { InjectFaultsOptions } from "./faults.ts";
export {
  simulate,
  SimulationError,
  type SimulationOptions,
  type SimulationSummary,
} from "./simulate.ts";
export type { ProgramHostOptions } from "./program_host.ts";
export type { RedisHostOptions } from "./redis/redis_host.ts";
export type { HostProcess, Simulation, SimulationTest } from "./simulation.ts";
