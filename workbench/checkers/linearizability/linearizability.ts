/**
 * Linearizability checker: each operation must appear to take effect atomically between its
 * invocation and its completion. Multi-key histories are partitioned by key, which is sound because
 * linearizability is a local property (Herlihy and Wing 1990). A key whose values identify their
 * writers is decided directly (see `zones.ts` and `queue.ts`), and any other by a search.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import {
  errorNameOf,
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
  type Verdict,
  worst,
} from "../history.ts";
import { identityOf, isList } from "../json_values.ts";
import { STEP_LIMIT_ADVICE } from "../search_limits.ts";
import { accessesOf } from "./access.ts";
import { type Machine } from "./machine.ts";
import { ANY, RegisterMachine, type SequentialModel } from "./model.ts";
import { searchProof } from "./proof.ts";
import { formatOperation, type Nonlinearizable, reportOperation, buildReport } from "./report.ts";
import { ENDS_MAX, Search, type SearchLimits, type SearchResult } from "./search.ts";
import {
  GeneralMachine,
  type Solution,
  type StateModel,
  type KeyViolation,
} from "./general_machine.ts";
import { findUnsupported } from "./unsupported.ts";
import type { TimedAction } from "./window.ts";
import { solveByZones } from "./zones.ts";

/**
 * Maximum number of search states (configurations) stored per key. Each takes up to 100 bytes, and
 * a valid history needs about one per operation.
 */
const CONFIGURATIONS_MAX = 2_000_000;

/** Maximum number of search steps per key. Reaching this limit takes about ten seconds. */
const STEPS_MAX = 200_000_000;

const DEFAULT_LIMITS: SearchLimits = { configurationsMax: CONFIGURATIONS_MAX, stepsMax: STEPS_MAX };

/** Steps in the first turn of a search: a constant, plus an allowance that grows with its size. */
const TURN_STEPS = 1000;
const TURN_STEPS_PER_OPERATION = 64;

/**
 * Steps, beyond its first turn, after which the search of a register pauses for a scan (see
 * `unsupported.ts`). They take about 50 ms. The search goes first because its report says more.
 */
const SCAN_AFTER_STEPS = 1_000_000;

export interface LinearizabilityOptions {
  readonly model: SequentialModel | StateModel;
  /** Returns the key that an operation accesses. @default the operation's `key` field, if any */
  readonly keyOf?: (operation: Operation) => Json | undefined;
  /**
   * Whether a violation ends the check only after every key has had its turn. That gives most keys
   * a verdict at a cost that is linear in the history. @default false
   */
  readonly finishesRound?: boolean;
  /** Per-key search limits. @default {@linkcode CONFIGURATIONS_MAX} and {@linkcode STEPS_MAX} */
  readonly limits?: Partial<SearchLimits>;
}

/** The result for one key. */
export interface KeyResult {
  /** The key that was checked, or null if the history has no keys. */
  readonly key: Json;
  readonly valid: Verdict;
  /** Number of operations that were searched. Most failed operations are excluded. */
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
  /**
   * Per-key results, in order of first appearance in the history. After a violation, the keys whose
   * search had not ended are missing.
   */
  readonly results: readonly KeyResult[];
}

/**
 * Checks whether a history is linearizable. An indeterminate operation (`info` or incomplete) may
 * take effect at any time after its invocation, or never. A failed operation has no effect, but the
 * model may check that its error is true.
 *
 * @throws RangeError if the history is malformed, the model does not support an operation, or
 *   `keyed` is set and a value is not a `[key, value]` pair.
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
  { keyed = false, ...options }: LinearizabilityOptions & { readonly keyed?: boolean },
): LinearizabilityResult {
  const operations = operationsOf(history);
  return checkOperations(keyed ? operations.map(withKeyFromPair) : operations, options);
}

/**
 * Like {@linkcode checkLinearizability}, for operations that are already paired. The keys are
 * searched in turns, so that a hard key cannot delay the discovery of a violation in another.
 */
export function checkOperations(
  operations: readonly Operation[],
  { model, keyOf = ({ key }) => key, finishesRound = false, limits }: LinearizabilityOptions,
): LinearizabilityResult {
  const allLimits = { ...DEFAULT_LIMITS, ...limits };
  let waiting = partitionsOf(operations, keyOf);
  const partitions = waiting;
  let isViolated = false;
  let load = 0;
  for (let factor = 1; waiting.length > 0 && !isViolated; factor *= 2) {
    for (const partition of waiting) {
      if (isViolated && !finishesRound) break;
      const turnSteps = TURN_STEPS + TURN_STEPS_PER_OPERATION * partition.operations.length;
      load -= partition.check?.load ?? 0;
      partition.check ??= new KeyCheck(partition, model, allLimits);
      // Together, the paused searches may use as much memory as one. Beyond that, a search runs to
      // its end, which frees its memory.
      partition.result = partition.check.run(
        load < 1 || isViolated ? factor * turnSteps : Infinity,
      );
      if (partition.result === undefined) load += partition.check.load;
      else partition.check = undefined;
      isViolated ||= partition.result?.valid === false;
    }
    waiting = waiting.filter(({ result }) => result === undefined);
  }
  const results = partitions.flatMap(({ result }) => result ?? []);
  return {
    valid: worst(results.map(({ valid }) => valid)),
    failures: results.filter(({ valid }) => valid === false).map(({ key }) => key),
    results,
  };
}

/** The operations on one key, and the state of their check. */
interface Partition {
  readonly key: Json;
  readonly operations: Operation[];
  check?: KeyCheck | undefined;
  result?: KeyResult | undefined;
}

/** Operations that matter to a model, translated for its machine. */
interface Translation {
  readonly machine: Machine;
  readonly operations: readonly Operation[];
  readonly actions: readonly TimedAction[];
}

function partitionsOf(
  operations: readonly Operation[],
  keyOf: (operation: Operation) => Json | undefined,
): Partition[] {
  const partitions = new Map<number | string | undefined, Partition>();
  for (const operation of operations) {
    const key = keyOf(operation);
    const identity = key === undefined ? key : identityOf(key);
    const partition = partitions.getOrInsert(identity, { key: key ?? null, operations: [] });
    partition.operations.push(operation);
  }
  return [...partitions.values()];
}

function withKeyFromPair(operation: Operation): Operation {
  const split = (pair: Json): readonly Json[] => {
    if (isList(pair) && pair.length === 2) return pair;
    throw new RangeError(
      `invalid history at event ${operation.invokedAt}: the operation's value must be a [key, value] pair, got ${stringifyJson(pair)}`,
    );
  };
  const [key, argument] = split(operation.argument);
  const value = operation.type === "ok" ? split(operation.value)[1]! : argument!;
  return { ...operation, key, argument: argument!, value };
}

/** The check of one key. */
class KeyCheck {
  readonly #partition: Partition;
  readonly #model: SequentialModel | StateModel;
  readonly #limits: SearchLimits;
  readonly #translation: Translation;
  #search: Search | undefined;
  /** The steps that the search may take before the scan, or Infinity once that has run. */
  #stepsBeforeScan: number;

  constructor(partition: Partition, model: SequentialModel | StateModel, limits: SearchLimits) {
    this.#partition = partition;
    this.#model = model;
    this.#limits = limits;
    const lookahead = "withLookahead" in model && model.withLookahead(partition.operations);
    this.#translation = translate(partition.operations, lookahead || model);
    this.#stepsBeforeScan =
      SCAN_AFTER_STEPS + TURN_STEPS_PER_OPERATION * partition.operations.length;
  }

  get load(): number {
    return this.#search?.load ?? 0;
  }

  /** Continues for about `steps` steps, and returns the result if the check has ended. */
  run(steps: number): KeyResult | undefined {
    const { machine, operations, actions } = this.#translation;
    const counts = { key: this.#partition.key, operations: operations.length };
    if (this.#search === undefined) {
      const solution = this.#solve();
      if (solution !== undefined) {
        const { order, violation } = solution;
        const failure = violation && this.#report(violation, [order], false);
        return {
          ...counts,
          configurations: 0,
          steps: 0,
          valid: !failure,
          ...(failure && { failure }),
        };
      }
    }
    this.#search ??= new Search(machine, actions, this.#limits);
    const firstSteps = Math.min(steps, this.#stepsBeforeScan);
    let found = this.#search.run(firstSteps);
    if (this.#stepsBeforeScan !== Infinity) {
      this.#stepsBeforeScan -= firstSteps;
      const hasGivenUp = found !== undefined && !["linearized", "stuck"].includes(found.kind);
      if (hasGivenUp || (found === undefined && this.#stepsBeforeScan === 0)) {
        this.#stepsBeforeScan = Infinity;
        const violation =
          machine instanceof RegisterMachine && findUnsupported(machine, operations, actions);
        if (violation) {
          const failure = this.#report(violation, [], false);
          return { ...counts, configurations: 0, steps: 0, valid: false, failure };
        }
        found ??= this.#search.run(steps - firstSteps);
      }
    }
    if (found === undefined) return undefined;
    const { kind, front, longest, ends, isExhausted } = found;
    const result = { ...counts, configurations: found.configurations, steps: found.steps };
    if (kind === "linearized") return { ...result, valid: true };
    if (kind !== "stuck")
      return {
        ...result,
        valid: "unknown",
        reason: reasonOf(found, this.#translation, this.#limits),
      };
    const orders = [longest, ...ends.filter(({ state }) => state !== longest.state)].map(
      ({ order }) => order.map((index) => operations[index]!),
    );
    const isExhaustive = isExhausted && ends.length < ENDS_MAX && !("withLookahead" in this.#model);
    const proof = searchProof(machine, actions, front!).map((index) => operations[index]!);
    const violation = { offending: operations[front!]!, proof };
    return { ...result, valid: false, failure: this.#report(violation, orders, isExhaustive) };
  }

  /** Decides the key without a search, if the model and the values allow that. */
  #solve(): Solution | undefined {
    const { machine, operations, actions } = this.#translation;
    if (!(machine instanceof RegisterMachine))
      return "solve" in this.#model
        ? this.#model.solve(operations, this.#partition.operations)
        : undefined;
    if (readsRepeatedValue(machine, actions)) return undefined;
    return solveByZones(operations, (endAt) =>
      accessesOf(operations, endAt, (_, index) => {
        const { action } = actions[index]!;
        return {
          needs: machine.requiredState(action),
          leaves: machine.resultingState(action),
          excludes: machine.excludedState(action),
          isInferred: false,
        };
      }),
    );
  }

  /** Reports a violation with the model's true states, which a model with lookahead merges. */
  #report(
    { offending, ...evidence }: KeyViolation,
    prefixes: readonly (readonly Operation[])[],
    isExhaustive: boolean,
  ): Nonlinearizable {
    const { machine, operations, actions } =
      "withLookahead" in this.#model
        ? translate(this.#partition.operations, this.#model)
        : this.#translation;
    const indexes = new Map(operations.map((operation, index) => [operation, index]));
    const orders = prefixes.map((order) => order.map((operation) => indexes.get(operation)!));
    return buildReport(machine, operations, actions, {
      front: indexes.get(offending)!,
      orders,
      isExhaustive,
      failed: this.#partition.operations.filter(({ type }) => type === "fail"),
      ...evidence,
    });
  }
}

/** Recognizes most histories with repeated values early, which saves preparing the zone test. */
function readsRepeatedValue(machine: RegisterMachine, actions: readonly TimedAction[]): boolean {
  const writerCounts = [1];
  return actions.some(({ action, completedAt }) => {
    const leaves = machine.resultingState(action);
    if (leaves !== ANY) writerCounts[leaves] = (writerCounts[leaves] ?? 0) + 1;
    const needs = machine.requiredState(action);
    return needs !== ANY && completedAt !== Infinity && (writerCounts[needs] ?? 0) > 1;
  });
}

function translate(all: readonly Operation[], model: SequentialModel | StateModel): Translation {
  const machine = "transition" in model ? new RegisterMachine(model) : new GeneralMachine(model);
  const operations: Operation[] = [];
  const actions: TimedAction[] = [];
  for (const operation of all) {
    const action =
      machine instanceof GeneralMachine
        ? machine.actionOf(operation)
        : registerAction(machine, operation);
    if (action === undefined) continue;
    const { type, invokedAt, completedAt } = operation;
    operations.push(operation);
    actions.push({ action, invokedAt, completedAt: type === "info" ? Infinity : completedAt });
  }
  return { machine, operations, actions };
}

/** Returns an operation's action, or `undefined` for a failure that says nothing about the state. */
function registerAction(machine: RegisterMachine, operation: Operation): number | undefined {
  const { f, type, argument, value } = operation;
  const known = type === "ok";
  if (type !== "fail") return machine.actionOf({ f, value: known ? value : argument, known });
  const error = errorNameOf(operation.error);
  if (error === undefined) return undefined;
  const action = machine.actionOf({ f, value: argument, known, error });
  return machine.isUnconditional(action) ? undefined : action;
}

const MEMORY_LIMIT_ADVICE =
  "To let the search use more of the heap, use `hearsay check --timeout 10m` or the option timeoutMs.";

/** Says how to make a history easier to check. */
function workloadAdvice({ machine, operations, actions }: Translation): string {
  const advice = "A history is easier to check with fewer clients per key.";
  // A lock is also a register machine, but its clients do not choose the values.
  const hasRepeats =
    machine instanceof RegisterMachine &&
    operations.some(({ f }) => f === "write" || f === "cas") &&
    readsRepeatedValue(machine, actions);
  return hasRepeats ? `${advice} A register needs no search if no value is written twice.` : advice;
}

function reasonOf(
  { kind, longest, front, configurations, steps }: SearchResult,
  translation: Translation,
  { memoryScale }: SearchLimits,
): string {
  const { operations } = translation;
  let limit = `${configurations} configurations`;
  if (kind === "steps") limit = `${steps} steps`;
  if (kind === "configurations") limit += " (memory limit)";
  if (kind === "memory") limit += " (memory limit: too many concurrent operations)";
  if (kind === "states") limit += " (memory limit: the model's states are too many or too large)";
  const progress = `gave up after ${limit}: linearized ${longest.order.length} of ${operations.length} operations`;
  const position =
    front === undefined
      ? ""
      : `, before ${formatOperation(reportOperation(operations[front]!))} completes`;
  const more =
    memoryScale === undefined
      ? kind === "steps"
        ? STEP_LIMIT_ADVICE
        : MEMORY_LIMIT_ADVICE
      : "More time would not help. The limit grows with the heap, up to NODE_OPTIONS=--max-old-space-size=7168.";
  return `${progress}${position}. ${more} ${workloadAdvice(translation)}`;
}
