/**
 * The models that are checked for linearizability.
 *
 * @module
 */
import { getHeapStatistics } from "node:v8";
import { formatList } from "../../../lib/format.ts";
import {
  type HistoryEvent,
  InvalidHistoryError,
  type Json,
  type Operation,
  operationsOf,
} from "../../checkers/history.ts";
import { isList, same } from "../../checkers/json_values.ts";
import {
  checkOperations,
  type KeyResult,
  type LinearizabilityOptions,
} from "../../checkers/linearizability/linearizability.ts";
import { fifoQueue } from "../../checkers/linearizability/queue.ts";
import {
  isWrite,
  keyValueEntry,
  multiRegister,
  registerName,
  type RegisterStep,
} from "../../checkers/linearizability/state_models.ts";
import {
  type Model,
  partitionKey,
  stateModelOf,
  validateModel,
} from "../../checkers/linearizability/user_model.ts";
import { casRegister } from "../../checkers/register_model.ts";
import { clipJson } from "../format.ts";
import { linearizabilityProblems } from "../workloads/linearizability_verdict.ts";
import { isPair } from "./independent_keys.ts";
import { type RegisterFamily, withInitialValueHint } from "./initial_value_hint.ts";
import type { HistoryModel, ModelResult, ModelSettings } from "./model.ts";
import { isStatus, QUERIES, requireAgreement, requireValues } from "./validate.ts";

export const CAS_REGISTER: HistoryModel = {
  operations: ["read", "write", "cas"],
  options: ["initialValue"],
  hasKeys: true,
  check(history, settings) {
    requireValues(history, "invoke", "cas", "a [from, to] pair", isPair);
    return checkRegisters(agreeingOperations(history), settings, {
      startingAt: (init) => ({ ...casRegister(settings.mode), init }),
      keyOf: ({ key = null }) => key,
      stepsOf: registerSteps,
    });
  },
};

export const REGISTER: HistoryModel = { ...CAS_REGISTER, operations: ["read", "write"] };

export const MUTEX: HistoryModel = {
  operations: ["acquire", "release"],
  options: [],
  hasKeys: true,
  check(history, settings) {
    // Knossos ignores the values, in which some tests record the holder or a fencing token.
    if (settings.mode === "compat")
      return checkLinearizable(operationsOf(history), { model: LOCK }, settings);
    const expected = "null (name a lock in a key field or a [key, null] tuple)";
    for (const f of ["acquire", "release"])
      requireValues(history, "invoke", f, expected, (value) => value === null);
    return checkLinearizable(agreeingOperations(history), { model: LOCK }, settings);
  },
};

const LOCK: LinearizabilityOptions["model"] = {
  init: "unlocked",
  transition({ f, error }) {
    if (error !== undefined) return {};
    return f === "acquire"
      ? { needs: "unlocked", leaves: "locked" }
      : { needs: "locked", leaves: "unlocked" };
  },
};

export const KEY_VALUE: HistoryModel = {
  operations: ["get", "put", "append"],
  options: [],
  hasKeys: true,
  check(history, settings) {
    for (const f of ["put", "append"]) requireValues(history, "invoke", f, "a string", isString);
    requireValues(history, "ok", "get", "a string or null", (text) => isString(text ?? ""));
    const model = keyValueEntry(settings.mode);
    return checkLinearizable(agreeingOperations(history), { model }, settings);
  },
};

export const QUEUE: HistoryModel = {
  operations: ["enqueue", "dequeue"],
  options: [],
  hasKeys: true,
  check(history, settings) {
    const expected = "an item other than null, which means empty";
    requireValues(history, "invoke", "enqueue", expected, (item) => item !== null);
    const model = fifoQueue(settings.mode);
    return checkLinearizable(agreeingOperations(history), { model }, settings);
  },
};

export const MULTI_REGISTER: HistoryModel = {
  options: ["initialValue"],
  check(history, settings) {
    const operations = operationsOf(history);
    for (const operation of operations) requireRegisterSteps(operation);
    requireDistinctNames(operations);
    return checkRegisters(operations, settings, {
      startingAt: (init) => multiRegister(init, settings.mode),
      keyOf: groupByKeys(operations),
      stepsOf: ({ type, argument, value }) => (type === "ok" ? value : argument) as RegisterStep[],
    });
  },
};

/** Wraps a user-defined model. */
export function userDefined(model: Model): HistoryModel {
  return {
    options: [],
    hasKeys: true,
    isUserDefined: true,
    check(history, settings) {
      validateModel(model);
      const operations = operationsOf(history).filter(({ type }) => type !== "fail");
      const keyOf = (operation: Operation) => partitionKey(model, operation);
      return checkLinearizable(operations, { model: stateModelOf(model), keyOf }, settings);
    },
  };
}

function checkLinearizable(
  operations: readonly Operation[],
  options: LinearizabilityOptions,
  { hasTimeout }: ModelSettings,
  annotate = (result: KeyResult) => result,
): ModelResult {
  const limits = hasTimeout ? { stepsMax: Infinity, memoryScale: memoryScale() } : {};
  const { valid, results } = checkOperations(operations, { ...options, limits });
  return { valid, problems: linearizabilityProblems(results.map(annotate)) };
}

function checkRegisters(
  operations: readonly Operation[],
  settings: ModelSettings,
  family: RegisterFamily,
): ModelResult {
  const options = { model: family.startingAt(settings.initialValue), keyOf: family.keyOf };
  return checkLinearizable(operations, options, settings, (result) =>
    settings.initialValue === null ? withInitialValueHint(result, operations, family) : result,
  );
}

function registerSteps({ f, key = null, value }: Operation): readonly RegisterStep[] {
  if (f !== "cas" || !isPair(value)) return [[f, key, value]];
  return [
    ["read", key, value[0]],
    ["write", key, value[1]],
  ];
}

/** Heap for each multiple of a search's default memory limits. The search uses about half of it. */
const HEAP_BYTES_PER_SCALE = 2 ** 30;

/** Beyond this factor, a search could have more states than a Map can hold. */
const MEMORY_SCALE_MAX = 7;

/** Returns how much more memory than usual a search may use if the caller is willing to wait. */
function memoryScale(): number {
  const scale = getHeapStatistics().heap_size_limit / HEAP_BYTES_PER_SCALE;
  return Math.min(MEMORY_SCALE_MAX, Math.max(1, scale));
}

/**
 * Pairs each invocation with its completion. Some histories complete a write with a status such as
 * `"OK"`, but the models expect the written value, so it is copied from the invocation. If a failed
 * operation has a status such as `:empty` and no error, the status becomes its error.
 */
function agreeingOperations(history: readonly HistoryEvent[]): Operation[] {
  const operations = operationsOf(history);
  operations.forEach((operation, at) => {
    const { f, type, argument, value, error } = operation;
    const isFailure = type === "fail";
    if (argument === null && !isFailure ? QUERIES.has(f) : same(argument, value)) return;
    requireAgreement(operation);
    const status = isFailure && typeof value === "string" ? value : undefined;
    operations[at] = { ...operation, value: argument, error: error ?? status };
  });
  return operations;
}

const STEP_NAMES: readonly Json[] = ["read", "write", "r", "w"];

/** @throws InvalidHistoryError unless the completion repeats the invocation's steps. */
function requireRegisterSteps(operation: Operation): void {
  const { type, argument, value, invokedAt, completedAt } = operation;
  if (!isList(argument) || !argument.every(isStep)) {
    const reason = `a transaction must be an array of [read|write, key, value], got ${clipJson(argument)}`;
    throw new InvalidHistoryError(invokedAt, reason);
  }
  if (type !== "ok" && isStatus(operation)) return;
  const agrees = (step: Json, at: number) => {
    const [f, key, given] = argument[at] as RegisterStep;
    const isResult = !isWrite(f) && given === null && isList(step);
    return same(step, [f, key, isResult ? (step[2] ?? null) : given]);
  };
  if (isList(value) && value.length === argument.length && value.every(agrees)) return;
  const reason = `the transaction was invoked with ${clipJson(argument)} but completed with ${clipJson(value)}`;
  throw new InvalidHistoryError(completedAt, reason);
}

/** @throws InvalidHistoryError for keys such as 1 and "1", which a map of initial values confuses. */
function requireDistinctNames(operations: readonly Operation[]): void {
  const keys = new Map<string, Json>();
  for (const { argument, invokedAt } of operations) {
    for (const [, key] of argument as readonly RegisterStep[]) {
      const known = keys.get(registerName(key)) ?? key;
      if (!same(known, key)) {
        const reason = `the keys ${clipJson(known)} and ${clipJson(key)} would name the same register`;
        throw new InvalidHistoryError(invokedAt, reason);
      }
      keys.set(registerName(key), key);
    }
  }
}

/**
 * Returns a function that gives transactions the same key if a chain of shared registers connects
 * them. Transactions with different keys are independent.
 */
function groupByKeys(operations: readonly Operation[]): (operation: Operation) => Json {
  const parents = new Map<string, string>();
  const rootOf = (name: string): string => {
    let root = name;
    while (parents.has(root)) root = parents.get(root)!;
    if (root !== name) parents.set(name, root);
    return root;
  };
  for (const [first, ...others] of operations.map(namesOf)) {
    for (const other of others) {
      if (rootOf(other) !== rootOf(first!)) parents.set(rootOf(other), rootOf(first!));
    }
  }
  const groups = Map.groupBy(new Set(operations.flatMap(namesOf)), rootOf);
  const labels = new Map([...groups].map(([root, names]) => [root, formatList(names.sort())]));
  return (operation) => labels.get(rootOf(namesOf(operation)[0] ?? "")) ?? null;
}

function namesOf({ argument }: Operation): string[] {
  return (argument as readonly RegisterStep[]).map(([, key]) => registerName(key));
}

function isStep(step: Json): boolean {
  return isList(step) && step.length === 3 && STEP_NAMES.includes(step[0]!);
}

function isString(value: Json): boolean {
  return typeof value === "string";
}
