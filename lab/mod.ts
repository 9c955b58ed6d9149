/**
 * `hearsay/lab`: runs experiments and checks gossip protocols in the simulator, from a program or
 * a test. See docs/lab/testing.md.
 *
 * @example
 * ```ts
 * import { checkProtocol, runExperiment } from "./mod.ts";
 * const rows = await runExperiment({ protocol: "flood", loss: [0, 1], seeds: 1 });
 * console.log(rows.map(({ status }) => status).join()); // converged,died-out
 * const { runs } = await checkProtocol({ protocol: "anti-entropy", seeds: 5 });
 * console.log(runs); // 5
 * ```
 *
 * @experimental
 * @module
 */
export { InvalidTypeError, InvalidValueError } from "../lib/errors.ts";
export type { FaultPlan } from "../lib/faults/plan.ts";
export type { Caveat, RunVerdict } from "../lib/gossip/result.ts";
export type { Violation } from "../lib/simulation/outcome.ts";
export {
  checkProtocol,
  ProtocolCheckError,
  type ProtocolCheckOptions,
  type ProtocolCheckSummary,
  type ProtocolFailure,
} from "./api/check_protocol.ts";
export type { LabOptions, LabSettings } from "./api/options.ts";
export {
  type CombinationPercentiles,
  type ExperimentRun,
  type LabSettingLists,
  percentilesOf,
  runExperiment,
  type RunExperimentOptions,
} from "./api/run_experiment.ts";
export type { RunPercentiles } from "./charts/summary.ts";
