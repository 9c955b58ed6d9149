/**
 * `hearsay/testing`: records and checks histories, and tests nodes under faults, from any test
 * runner. See docs/workbench/check.md.
 *
 * @example
 * ```ts
 * import { checkHistory, HistoryRecorder, type Model } from "./mod.ts";
 * const counter: Model<number> = {
 *   init: () => 0,
 *   step: (count, { output }) => [output === undefined || output === count + 1, count + 1],
 * };
 * const recorder = new HistoryRecorder();
 * await recorder.record("increment", null, () => 1);
 * await recorder.record("increment", null, () => 1);
 * console.log(checkHistory(recorder.history, { model: counter }).valid); // false
 * ```
 *
 * @module
 */
export { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
export type { ReportedOperation, ValidPrefix } from "../checkers/linearizability/report.ts";
export type { Model, ModelOperation } from "../checkers/linearizability/user_model.ts";
export {
  type Anomaly,
  checkHistory,
  type HistoryEvent,
  type HistoryVerdict,
  InvalidHistoryError,
  type OperationEvidence,
  type RecordedEvent,
  type Verdict,
} from "../maelstrom/history/check_history.ts";
export type { CheckOptions, ModelName } from "../maelstrom/history/options.ts";
export type { FaultEvidence, RunEvidence } from "../maelstrom/record/record.ts";
export {
  HistoryRecorder,
  type HistoryRecorderOptions,
  type RecordingClient,
  type RecordOptions,
} from "./history_recorder.ts";
export type { TestNodeOptions } from "./node_options.ts";
export { testNode, type TestNodeResult } from "./test_node.ts";
