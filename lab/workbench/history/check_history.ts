/**
 * Checks a recorded history against a model.
 *
 * @module
 */
import { type HistoryEvent, operationsOf, type Verdict } from "../../checkers/history.ts";
import type { Anomaly } from "../workload.ts";
import { explainAnomalies } from "./explanation.ts";
import type { HistoryModel, ModelResult, ModelSettings } from "./model.ts";
import { type CheckOptions, resolveOptions } from "./options.ts";
import { requireJsonValues, validateHistory } from "./validate.ts";

export { InvalidHistoryError } from "../../checkers/history.ts";
export type { Anomaly, HistoryEvent, Verdict };

/** The result of {@linkcode checkHistory}. */
export interface HistoryVerdict {
  /** `true`, `false` or `"unknown"`. Compare it with `true`, because `"unknown"` is truthy. */
  readonly valid: Verdict;
  /** Number of invocations in the history. */
  readonly operationCount: number;
  /** The violations found, or the reasons for an `unknown` verdict. */
  readonly anomalies: readonly Anomaly[];
  /** A plain-text description of the anomalies. Empty if the history is valid. */
  readonly explanation: string;
  /** Reasons why a valid history would not pass with the `strict` option. */
  readonly warnings: readonly string[];
}

/**
 * Checks a history whose events are in real-time order. An invocation without a completion may or
 * may not have taken effect. An empty history is `unknown`. So is a history without a successful
 * operation, unless the model has a `strict` option and it is off.
 *
 * @throws InvalidValueError if an option is invalid or does not apply to the model.
 * @throws InvalidTypeError if a user-defined model has a malformed hook or state.
 * @throws InvalidHistoryError if the history is malformed or belongs to another model.
 *
 * @example
 * ```ts
 * import { checkHistory } from "./check_history.ts";
 * const { valid, anomalies } = checkHistory(
 *   [
 *     { process: 0, type: "invoke", f: "read", value: null },
 *     { process: 0, type: "ok", f: "read", value: 2 },
 *   ],
 *   { model: "cas-register", initialValue: 1 },
 * );
 * console.log(valid, anomalies[0]?.anomaly); // false nonlinearizable
 * ```
 */
export function checkHistory<State>(
  history: readonly HistoryEvent[],
  options: CheckOptions<State>,
): HistoryVerdict {
  const { model, settings } = resolveOptions(options);
  validateHistory(history, model.operations);
  if (typeof options.model === "string") requireJsonValues(history);
  const operations = operationsOf(history);
  const { valid, problems } = runModel(history, model, settings);
  return {
    valid,
    operationCount: operations.length,
    anomalies: problems,
    explanation: explainAnomalies(problems, operations).join("\n"),
    warnings: valid === true ? strictWarnings(history, model, settings) : [],
  };
}

const NO_EVIDENCE: ModelResult = {
  valid: "unknown",
  problems: [{ anomaly: "never-ok", what: "the history has no successful operation", events: [] }],
};

function runModel(
  history: readonly HistoryEvent[],
  model: HistoryModel,
  settings: ModelSettings,
): ModelResult {
  const result = model.check(history, settings);
  // Knossos accepts a history in which every operation failed.
  const hasEvidence = followsJepsen(model, settings)
    ? history.length > 0
    : history.some(({ type }) => type === "ok");
  return hasEvidence ? result : NO_EVIDENCE;
}

/** Returns whether the model has a strict mode that is turned off. */
function followsJepsen({ options }: HistoryModel, { mode }: ModelSettings): boolean {
  return mode === "compat" && options.includes("strict");
}

function strictWarnings(
  history: readonly HistoryEvent[],
  model: HistoryModel,
  settings: ModelSettings,
): string[] {
  if (!followsJepsen(model, settings)) return [];
  const { problems } = runModel(history, model, { ...settings, mode: "strict" });
  return problems.slice(0, 1).map(({ anomaly, what }) => `strict mode reports ${anomaly}: ${what}`);
}
