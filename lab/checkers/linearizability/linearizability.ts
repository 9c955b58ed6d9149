/**
 * Linearizability checker: each operation must appear to take effect atomically between its
 * invocation and its completion. Multi-key histories are partitioned by key, which is sound because
 * linearizability is a local property (Herlihy and Wing 1990).
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { type HistoryEvent, type Json, operationsOf, type Verdict, worst } from "../history.ts";
import type { Operation } from "../history.ts";
import { canonical, isList } from "../json_values.ts";
import type { Machine } from "./machine.ts";
import { toJson } from "./plain_data.ts";
import { RegisterMachine, type SequentialModel } from "./model.ts";
import { formatOperation, type Nonlinearizable, reportOperation, buildReport } from "./report.ts";
import { type SearchResult, search, type SearchLimits } from "./search.ts";
import { UserMachine } from "./user_machine.ts";
import { type Model, partitionKey, validateModel } from "./user_model.ts";
import type { TimedAction } from "./window.ts";

/**
 * Maximum number of search states (configurations) stored per key. Each takes up to 100 bytes, and
 * a valid history needs about one per operation.
 */
const CONFIGURATIONS_MAX = 2_000_000;

/** Maximum number of search steps per key. Reaching this limit takes about ten seconds. */
const STEPS_MAX = 200_000_000;

const DEFAULT_LIMITS: SearchLimits = { configurationsMax: CONFIGURATIONS_MAX, stepsMax: STEPS_MAX };

export interface LinearizabilityOptions {
  readonly model: SequentialModel;
  /**
   * Whether operation values are `[key, value]` pairs. If so, each key is checked independently.
   *
   * @default false
   */
  readonly keyed?: boolean;
  /** Per-key search limits. @default {@linkcode CONFIGURATIONS_MAX} and {@linkcode STEPS_MAX} */
  readonly limits?: Partial<SearchLimits>;
}

/** The result for one key. */
export interface KeyResult {
  /** The key that was checked, or null if the history has no keys. */
  readonly key: Json;
  readonly valid: Verdict;
  /** Number of successful and indeterminate operations. Failed operations are excluded. */
  readonly operations: number;
  readonly configurations: number;
  readonly steps: number;
  readonly failure?: Nonlinearizable;
  /** Explains an `unknown` verdict: which limit was reached and how far the search got. */
  readonly reason?: string;
}

export interface LinearizabilityResult {
  readonly valid: Verdict;
  readonly failures: readonly Json[];
  /** Per-key results, in order of first appearance in the history. */
  readonly results: readonly KeyResult[];
}

/**
 * Checks whether a history is linearizable. Failed operations are ignored. An indeterminate
 * operation (`info` or incomplete) may take effect at any time after its invocation, or never.
 *
 * @throws RangeError if the history is malformed, the model does not support an operation, or
 *   `keyed` is set and a value has no key.
 *
 * @example
 * ```ts
 * import { checkLinearizability } from "./linearizability.ts";
 * import { casRegister } from "../register_model.ts";
 * const { valid, results } = checkLinearizability(
 *   [
 *     { process: 0, type: "invoke", f: "write", value: 1 },
 *     { process: 0, type: "ok", f: "write", value: 1 },
 *     { process: 1, type: "invoke", f: "read", value: null },
 *     { process: 1, type: "ok", f: "read", value: 2 },
 *   ],
 *   { model: casRegister() },
 * );
 * console.log(valid, results[0]?.failure?.states.map(({ state }) => state)); // false [ 1 ]
 * ```
 */
export function checkLinearizability(
  history: readonly HistoryEvent[],
  { model, keyed = false, limits = {} }: LinearizabilityOptions,
): LinearizabilityResult {
  const partitions = [...partitionByKey(possibleOperations(history), keyed)];
  return combine(
    partitions.map((partition) =>
      checkRegister(partition, model, { ...DEFAULT_LIMITS, ...limits }),
    ),
  );
}

/**
 * Checks whether a history is linearizable with respect to a user-defined model.
 *
 * @throws InvalidTypeError or InvalidValueError if the model breaks the contract of {@linkcode Model}.
 */
export function checkUserModel(
  history: readonly HistoryEvent[],
  model: Model,
): LinearizabilityResult {
  validateModel(model);
  const partitions = Map.groupBy(possibleOperations(history), ({ f, argument, key }) =>
    key === undefined ? partitionKey(model, f, argument) : canonical(key),
  );
  return combine(
    [...partitions].map(([key, operations]) => checkUserPartition({ key, operations }, model)),
  );
}

/** Returns the operations that may have taken effect. */
function possibleOperations(history: readonly HistoryEvent[]): Operation[] {
  return operationsOf(history).filter(({ type }) => type !== "fail");
}

function combine(results: readonly KeyResult[]): LinearizabilityResult {
  return {
    valid: worst(results.map(({ valid }) => valid)),
    failures: results.filter(({ valid }) => valid === false).map(({ key }) => key),
    results,
  };
}

/** The operations on one key. */
interface Partition {
  readonly key: Json;
  readonly operations: Operation[];
}

/** Groups operations by key, and strips the key from their values. */
function partitionByKey(operations: Operation[], keyed: boolean): Iterable<Partition> {
  if (!keyed) return [{ key: null, operations }];
  const parts = new Map<string, Partition>();
  for (const operation of operations) {
    const [key, argument] = keyAndValue(operation, operation.argument);
    const [, value] = keyAndValue(operation, operation.value);
    const name = canonical(key);
    let part = parts.get(name);
    if (part === undefined) parts.set(name, (part = { key, operations: [] }));
    part.operations.push({ ...operation, argument, value });
  }
  return parts.values();
}

function keyAndValue({ invokedAt }: Operation, pair: Json): readonly [Json, Json] {
  if (!isList(pair) || pair.length !== 2) {
    throw new RangeError(
      `invalid history at event ${invokedAt}: the operation's value must be a [key, value] pair, got ${stringifyJson(pair)}`,
    );
  }
  return [pair[0]!, pair[1]!];
}

function checkRegister(
  { key, operations }: Partition,
  model: SequentialModel,
  limits: SearchLimits,
): KeyResult {
  const machine = new RegisterMachine(model);
  const actions = operations.map(({ f, type, argument, value, invokedAt, completedAt }) => {
    const known = type === "ok";
    const action = machine.actionOf({ f, value: known ? value : argument, known });
    return { action, invokedAt, completedAt: known ? completedAt : Infinity };
  });
  return checkKey({ key, operations }, machine, actions, limits);
}

function checkUserPartition({ key, operations }: Partition, model: Model): KeyResult {
  const machine = new UserMachine(model);
  const actions = operations.map(({ f, type, argument, value, invokedAt, completedAt }) => {
    const known = type === "ok";
    const action = machine.actionOf({ f, input: argument, output: known ? value : undefined });
    return { action, invokedAt, completedAt: known ? completedAt : Infinity };
  });
  // Reports show one value per operation, but here the output does not imply the input.
  const reported = operations.map((operation) => {
    const input = toJson(operation.argument);
    return { ...operation, argument: { input }, value: { input, output: toJson(operation.value) } };
  });
  return checkKey({ key, operations: reported }, machine, actions, DEFAULT_LIMITS);
}

function checkKey(
  { key, operations }: Partition,
  machine: Machine,
  actions: readonly TimedAction[],
  limits: SearchLimits,
): KeyResult {
  const found = search(machine, actions, limits);
  const { kind, configurations, steps } = found;
  const counts = { operations: operations.length, configurations, steps };
  if (kind === "linearized") return { key, valid: true, ...counts };
  if (kind === "stuck") {
    return {
      key,
      valid: false,
      ...counts,
      failure: buildReport(machine, operations, actions, found),
    };
  }
  return { key, valid: "unknown", ...counts, reason: reasonOf(found, operations) };
}

function reasonOf(
  { kind, longest, front, configurations, steps }: SearchResult,
  operations: readonly Operation[],
): string {
  let limit = `${configurations} configurations`;
  if (kind === "steps") limit = `${steps} steps`;
  if (kind === "memory") limit += " (memory limit: too many concurrent operations)";
  if (kind === "states") limit += " (memory limit: the model's states are too many or too large)";
  const progress = `gave up after ${limit}: linearized ${longest.order.length} of ${operations.length} operations`;
  return front === undefined
    ? progress
    : `${progress}, before ${formatOperation(reportOperation(operations[front]!))} completes`;
}
