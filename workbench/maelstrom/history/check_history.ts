/**
 * Checks a recorded history against a model, for `hearsay check` and `checkHistory`. This directory
 * parses and validates the history, maps the model's name to one of the checkers in workbench/checkers/,
 * which `hearsay test` uses too, and renders the report.
 *
 * @module
 */
import { runInNewContext } from "node:vm";
import {
  type HistoryEvent,
  InvalidHistoryError,
  operationsOf,
  type Verdict,
} from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { unidentified } from "../../checkers/transactions/isolation.ts";
import { MALFORMED } from "../clients/clients.ts";
import { formatOperationError } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { formatProcessAt } from "../workloads/format.ts";
import { eventsOf, limitProblems } from "../workloads/verdicts.ts";
import {
  findEvidenceGaps,
  formatCommonestError,
  type OperationEvidence,
  operationEvidence,
} from "./evidence.ts";
import { explainAnomalies } from "./explanation.ts";
import { withKeyFields } from "./independent_keys.ts";
import type { HistoryModel, ModelResult, ModelSettings } from "./model.ts";
import { type CheckOptions, resolveOptions } from "./options.ts";
import {
  normalizeEvent,
  type RecordedEvent,
  requireJsonValues,
  requireUnambiguousEvents,
  validateHistory,
  withoutFields,
} from "./validate.ts";

export { InvalidHistoryError };
export type { Anomaly, HistoryEvent, OperationEvidence, RecordedEvent, Verdict };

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
  /**
   * The reasons why a valid history is no plain pass: it lacks reads or updates, one of its
   * operations never succeeded, or it passes only with the `compat` option.
   */
  readonly warnings: readonly string[];
  /** The outcomes of the operations, which show how much the history tested. */
  readonly evidence: OperationEvidence;
  /**
   * For `list-append` and `rw-register`: the strongest of `"read-uncommitted"`, `"read-committed"`,
   * `"snapshot-isolation"`, `"serializable"` and `"strict-serializable"` that was shown to hold,
   * whichever was asked for. Null if none was, or if no read followed an update of its key.
   */
  readonly isolationLevel?: string | null;
  /** The isolation level in words, with the stronger levels that are violated or undecided. */
  readonly isolationSummary?: string;
}

/**
 * Checks a history whose events are in real-time order. An invocation without a completion may or
 * may not have taken effect. The verdict is `true` only if the model's property was established for
 * every operation. It is `unknown` if a search reached its limit, if every read or every update
 * went wrong, or if no read followed an update of its key. An indeterminate update counts as a success if its effect was observed.
 *
 * @throws InvalidValueError if an option is invalid or does not apply to the model.
 * @throws InvalidTypeError if a user-defined model has a malformed hook or state.
 * @throws InvalidHistoryError if the history is malformed, contradicts itself or contains anything
 *   that the model does not understand.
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
  history: readonly RecordedEvent[],
  options: CheckOptions<State>,
): HistoryVerdict {
  const { model, settings } = resolveOptions(options);
  const deadlineMs = performance.now() + (options.timeoutMs ?? Infinity);
  const events = prepareHistory(history, model, options);
  const result = runUntil(deadlineMs, () => runModel(events, model, settings)) ?? TIMED_OUT;
  const { valid, problems, warnings = [] } = result;
  const isLenient = valid === true && settings.mode === "compat";
  return {
    valid,
    operationCount: history.reduce((count, { type }) => count + Number(type === "invoke"), 0),
    anomalies: problems,
    explanation: valid === true ? "" : explainAnomalies(problems, operationsOf(events)).join("\n"),
    warnings: isLenient ? strictWarnings(events, model, settings, deadlineMs) : warnings,
    evidence: operationEvidence(events),
    ...(model.options.includes("consistencyModels") && isolationFields(result, deadlineMs)),
  };
}

function isolationFields(
  { isolation, problems }: ModelResult,
  deadlineMs: number,
): Pick<HistoryVerdict, "isolationLevel" | "isolationSummary"> {
  const { level, summary } =
    isolation === undefined
      ? unidentified(`the check ended with ${problems[0]!.anomaly}`)
      : (runUntil(deadlineMs, isolation) ?? unidentified("the time ran out"));
  return { isolationLevel: level, isolationSummary: summary };
}

/** Validates a history and returns its events in the form that models expect. */
function prepareHistory(
  history: readonly RecordedEvent[],
  model: HistoryModel,
  { model: given, ignoreFields = [] }: CheckOptions,
): readonly HistoryEvent[] {
  const events = withoutFields(history.map(normalizeEvent), ignoreFields);
  validateHistory(events, model.operations);
  const isBuiltIn = typeof given === "string";
  if (isBuiltIn) requireJsonValues(events);
  if (model.hasKeys === true) return withKeyFields(events, isBuiltIn);
  const at = events.findIndex(({ key }) => key !== undefined);
  if (at !== -1) throw new InvalidHistoryError(at, "this model does not use the key field");
  return events;
}

function runModel(
  history: readonly HistoryEvent[],
  model: HistoryModel,
  settings: ModelSettings,
): ModelResult {
  if (settings.mode === "compat") return model.check(history, settings);
  requireUnambiguousEvents(history, model.fields);
  const result = model.check(history, settings);
  const malformed = findMalformedResponses(history);
  if (malformed.length > 0) return { valid: false, problems: [...malformed, ...result.problems] };
  return result.valid === false ? result : requireEvidence(result, history, model, settings);
}

/** Makes a result without violations inconclusive if the history tested too little. */
function requireEvidence(
  result: ModelResult,
  history: readonly HistoryEvent[],
  model: HistoryModel,
  settings: ModelSettings,
): ModelResult {
  if (!history.some(({ type }) => type === "ok")) {
    const error = formatCommonestError(operationEvidence(history));
    const advice =
      error === undefined
        ? "check what the clients record"
        : `${error}; fix the cause, or inject fewer faults`;
    return inconclusive("never-ok", `the history has no successful operation; ${advice}`);
  }
  const check = (part: readonly HistoryEvent[]): Verdict => model.check(part, settings).valid;
  const { problems, absent, warnings } = findEvidenceGaps(
    history,
    check,
    model.isUserDefined !== true,
    settings.initialValue,
  );
  // A model's own reason for an unknown verdict is more specific than the lack of a tested update.
  if (result.valid !== true && problems[0]?.anomaly !== "never-ok") return result;
  if (problems.length > 0)
    return { ...result, valid: "unknown", problems: [...problems, ...result.problems] };
  if (absent.length === 0) return { ...result, warnings };
  const what = `the history has no ${absent[0]}s, so it tests too little; add some`;
  return { ...result, ...inconclusive("untested", what) };
}

/**
 * Finds the responses that `hearsay test` rejected. It records their operations as indeterminate,
 * which a model would accept.
 */
function findMalformedResponses(history: readonly HistoryEvent[]): Anomaly[] {
  const found: Anomaly[] = [];
  for (let at = 0; at < history.length; at++) {
    const { error = null } = history[at]!;
    if (!isList(error) || error[0] !== MALFORMED) continue;
    const what = `${formatProcessAt(history, at)} got ${formatOperationError(error)}`;
    found.push({ anomaly: MALFORMED, what, events: eventsOf(history, at) });
  }
  return limitProblems(MALFORMED, found.length, found);
}

/** The result of a check that ran out of time. */
export const TIMED_OUT: ModelResult = inconclusive(
  "timeout",
  "the check did not finish in time, so nothing was established. Allow more time, or record a history with fewer operations or clients",
);

function inconclusive(anomaly: string, what: string): ModelResult {
  return { valid: "unknown", problems: [{ anomaly, what, events: [] }] };
}

/**
 * Runs a check and interrupts it at the deadline. `node:vm` can stop any synchronous code, even a
 * user's model that never returns, so the checkers need no clock.
 *
 * @returns The result of the check, or `undefined` if it was interrupted.
 */
function runUntil<Result>(deadlineMs: number, check: () => Result): Result | undefined {
  if (deadlineMs === Infinity) return check();
  const timeout = Math.max(1, Math.ceil(deadlineMs - performance.now()));
  try {
    return runInNewContext("check()", { check }, { timeout }) as Result;
  } catch (error) {
    if ((error as NodeJS.ErrnoException)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return undefined;
    throw error;
  }
}

function strictWarnings(
  history: readonly HistoryEvent[],
  model: HistoryModel,
  settings: ModelSettings,
  deadlineMs: number,
): string[] {
  try {
    const strict = { ...settings, mode: "strict" } as const;
    const result = runUntil(deadlineMs, () => runModel(history, model, strict)) ?? TIMED_OUT;
    const [first] = result.problems;
    return first === undefined ? [] : [`strict mode reports ${first.anomaly}: ${first.what}`];
  } catch (error) {
    if (!(error instanceof InvalidHistoryError)) throw error;
    return [`strict mode refuses event ${error.event}: ${error.reason}`];
  }
}
