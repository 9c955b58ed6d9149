/**
 * Code shared by the transaction workloads: an Elle-style generator, response validation and result
 * formatting.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { Random } from "../../../lib/random.ts";
import { stringifyJson } from "../../../lib/json.ts";
import { operationsOf } from "../../checkers/history.ts";
import type { HistoryEvent, Json, CheckMode } from "../../checkers/history.ts";
import { isList, same } from "../../checkers/json_values.ts";
import { commonNameOf } from "../../checkers/transactions/common_names.ts";
import type {
  AnomalyCase,
  TransactionCheckOptions,
  TransactionsResult,
} from "../../checkers/transactions/findings.ts";
import { ruledOutBy } from "../../checkers/transactions/models.ts";
import type { ConsistencyModel } from "../../checkers/transactions/models.ts";
import type { TestPlan } from "../plan.ts";
import type {
  Invocation,
  Client,
  Anomaly,
  ClientProtocol,
  OperationGenerator,
  WorkerContext,
  WorkloadResult,
} from "../workload.ts";
import { validateResponse, list } from "./response_schema.ts";
import type { SchemaViolation, ResponseSchema } from "./response_schema.ts";
import { limitProblems, runChecker } from "./verdicts.ts";
import { quote } from "../../../lib/format.ts";

/** Name of the write step in the workload's transactions. */
export type WriteName = "append" | "w";

/**
 * One step of a transaction: either a read, `["r", key, null]`, or a write of a value that is
 * unique for its key.
 */
export type MicroOperation = readonly ["r", number, null] | readonly [WriteName, number, number];

/** Default number of active keys, as in Elle. */
const KEY_COUNT = 10;

export interface GeneratorLimits {
  readonly keyCount?: number | undefined;
  readonly maxLength: number;
  readonly maxWritesPerKey: number;
}

/**
 * Generates transactions of 1 to `maxLength` steps. About half of the steps are reads. Keys are
 * drawn from a pool with exponential (base 2) weights, and a key is replaced when it reaches its
 * write limit.
 */
export class TransactionGenerator {
  readonly #write: WriteName;
  readonly #limits: GeneratorLimits;
  readonly #keys: number[];
  /** Last value written to each active key. */
  readonly #written: number[];
  #nextKey: number;

  constructor(write: WriteName, limits: GeneratorLimits) {
    const { keyCount = KEY_COUNT } = limits;
    this.#write = write;
    this.#limits = limits;
    this.#keys = Array.from({ length: keyCount }, (_, key) => key);
    this.#written = this.#keys.map(() => 0);
    this.#nextKey = keyCount;
  }

  next(random: Random): MicroOperation[] {
    const length = 1 + randomBelow(random, this.#limits.maxLength);
    return Array.from({ length }, () => this.#micro(random));
  }

  #micro(random: Random): MicroOperation {
    const reads = random() < 1 / 2;
    let at = this.#sampleKeyIndex(random);
    if (reads) return ["r", this.#keys[at]!, null];
    // If the key has reached its write limit, replace it with a new key and sample again.
    while (this.#written[at]! >= this.#limits.maxWritesPerKey) {
      this.#keys[at] = this.#nextKey++;
      this.#written[at] = 0;
      at = this.#sampleKeyIndex(random);
    }
    return [this.#write, this.#keys[at]!, ++this.#written[at]!];
  }

  /** Samples a key index from a truncated geometric distribution that favors the last keys. */
  #sampleKeyIndex(random: Random): number {
    const count = this.#keys.length;
    const behind = Math.floor(-Math.log2(1 - random() * (1 - 2 ** -count)));
    return Math.max(0, count - 1 - behind);
  }
}

/** Generates an endless stream of transactions. */
export class TransactionSource implements OperationGenerator {
  readonly #generator: TransactionGenerator;

  constructor(write: WriteName, { keyCount, maxTxnLength, maxWritesPerKey }: TestPlan) {
    const limits = { keyCount, maxLength: maxTxnLength, maxWritesPerKey };
    this.#generator = new TransactionGenerator(write, limits);
  }

  next(_worker: WorkerContext, random: Random): Invocation {
    return { f: "txn", value: this.#generator.next(random) };
  }
}

/** Schema for the value returned by a read. */
export interface ReadSchema {
  readonly required: string;
  accepts(value: unknown): boolean;
}

/**
 * Client for transaction workloads. In strict mode, a response must list the same steps as the
 * request, with the read results filled in. Compat mode follows Maelstrom and accepts any
 * well-formed steps, even if the node has reordered them.
 */
export class TransactionClient implements Client {
  readonly #write: WriteName;
  readonly #read: ReadSchema;
  readonly #strict: boolean;

  constructor(write: WriteName, read: ReadSchema, checkMode: CheckMode) {
    this.#write = write;
    this.#read = read;
    this.#strict = checkMode === "strict";
  }

  *perform({ f, value }: Invocation): ClientProtocol {
    if (f !== "txn") throw new RangeError(`operation must be txn, got ${f}`);
    if (!isList(value))
      throw new RangeError(`txn value must be an array of steps, got ${quote(value)}`);
    const response = yield { type: "txn", txn: value };
    if (this.#strict) {
      const { txn } = validateResponse(response, "txn_ok", {
        txn: completedSchema(value, this.#read),
      });
      return { type: "ok", value: txn };
    }
    const { txn } = validateResponse(response, "txn_ok", {
      txn: list(stepSchema(this.#write, this.#read)),
    });
    return { type: "ok", value: txn ?? [] };
  }
}

/** Returns a schema that accepts any well-formed completed step. */
function stepSchema(write: WriteName, read: ReadSchema): ResponseSchema {
  return {
    validate(value) {
      if (!isListOf(value, 3) || (value[0] !== "r" && value[0] !== write))
        return { path: "", required: `["r",key,value] or ["${write}",key,value]`, given: value };
      return value[0] === "r" ? validateRead(value[2], read) : undefined;
    },
  };
}

/**
 * Runs a transaction checker on a workload's history. A response whose steps differ from the
 * request's is a violation in strict mode. Compat mode accepts it, but notes it if the verdict is
 * not valid, because such responses often prevent a verdict.
 */
export function checkTransactions(
  check: (history: readonly HistoryEvent[], options: TransactionCheckOptions) => TransactionsResult,
  history: readonly HistoryEvent[],
  read: ReadSchema,
  { consistencyModels: models, checkMode: mode }: TestPlan,
): WorkloadResult {
  return runChecker(() => {
    const mismatch = findStepMismatch(history, read);
    if (mismatch !== undefined && mode === "strict")
      return { valid: false, results: { "valid?": false }, problems: [mismatch] };
    const result = toWorkloadResult(check(history, { models, mode }));
    const { valid, problems } = result;
    if (mismatch === undefined || valid === true) return result;
    const all = valid === "unknown" ? [mismatch, ...problems] : [...problems, mismatch];
    return { ...result, problems: all };
  });
}

function findStepMismatch(history: readonly HistoryEvent[], read: ReadSchema): Anomaly | undefined {
  for (const { type, argument, value, completedAt } of operationsOf(history)) {
    if (type !== "ok" || !isList(argument)) continue;
    const violation = completedSchema(argument, read).validate(value);
    if (violation === undefined) continue;
    const { path, required, given } = violation;
    const what =
      "a response's steps differ from the request (allowed only by Maelstrom): " +
      `txn${path} must be ${required}, got ${quote(given)}`;
    return { anomaly: "other-steps", what, events: [completedAt] };
  }
  return undefined;
}

function validateRead(value: unknown, read: ReadSchema): SchemaViolation | undefined {
  return read.accepts(value) ? undefined : { path: "[2]", required: read.required, given: value };
}

/**
 * Returns a schema for a transaction response. The response must repeat the requested steps and
 * supply a result for each read.
 */
function completedSchema(requested: readonly Json[], read: ReadSchema): ResponseSchema {
  return {
    validate(value) {
      if (!isListOf(value, requested.length))
        return {
          path: "",
          required: `an array of the ${requested.length} requested steps`,
          given: value,
        };
      for (const [at, step] of requested.entries()) {
        const violation = validateStep(step, value[at], read);
        if (violation !== undefined) return { ...violation, path: `[${at}]${violation.path}` };
      }
      return undefined;
    },
  };
}

function validateStep(
  requested: Json,
  given: unknown,
  read: ReadSchema,
): SchemaViolation | undefined {
  const [f, key, value] = isList(requested) ? requested : [];
  const reads = f === "r";
  const isStep =
    isListOf(given, 3) &&
    given[0] === f &&
    same(given[1] as Json, key!) &&
    (reads || same(given[2] as Json, value!));
  if (!isStep) {
    const form = reads ? `["r",${stringifyJson(key)},…]` : stringifyJson(requested);
    return { path: "", required: `${form} as requested`, given };
  }
  return reads ? validateRead(given[2], read) : undefined;
}

function isListOf(value: unknown, length: number): value is readonly unknown[] {
  return Array.isArray(value) && value.length === length;
}

/** Converts the transaction checker's output into a workload result. */
export function toWorkloadResult(result: TransactionsResult): WorkloadResult {
  const { valid, anomalies, counts, not, alsoNot } = result;
  const names = Object.keys(anomalies);
  // List the most severe anomalies first, meaning those that violate the most consistency models.
  // Break ties in favor of shorter cycles.
  const problems = names
    .map((name) => ({
      name,
      severity: ruledOutBy([name]).size,
      cases: shortestFirst(anomalies[name]!),
    }))
    .toSorted((a, b) => b.severity - a.severity || lengthOf(a.cases[0]!) - lengthOf(b.cases[0]!))
    .flatMap(({ name, cases }) =>
      limitProblems(
        name,
        counts[name]!,
        cases.map((one) => problemOf(name, one)),
      ),
    );
  return {
    valid,
    results: {
      "valid?": valid,
      "anomaly-types": names,
      "anomaly-counts": counts,
      anomalies: anomalies as unknown as Json,
      not: toElleNames(not),
      "also-not": toElleNames(alsoNot),
    },
    problems,
  };
}

function shortestFirst(cases: readonly AnomalyCase[]): AnomalyCase[] {
  return cases.toSorted((a, b) => lengthOf(a) - lengthOf(b));
}

function lengthOf({ transactions }: AnomalyCase): number {
  return transactions.length;
}

/**
 * Converts consistency model names to the ones that Elle prints. Elle refers to
 * `strict-serializable` as `strong-serializable`.
 */
function toElleNames(models: readonly ConsistencyModel[]): string[] {
  return models
    .map((model) => (model === "strict-serializable" ? "strong-serializable" : model))
    .toSorted();
}

/** Maximum number of transaction positions to list. Keeps the line short. */
const POSITIONS_MAX = 8;

function problemOf(anomaly: string, example: AnomalyCase): Anomaly {
  const { sentence, transactions, witnesses = [], steps } = example;
  const commonName = commonNameOf(anomaly, example);
  const positions = transactions
    .slice(0, POSITIONS_MAX)
    .map(({ transaction, process: client, invokedAt, completedAt }) => {
      const until = completedAt === null ? "onward (never completed)" : `to ${completedAt}`;
      return `T${transaction}: process ${client}, events ${invokedAt} ${until}`;
    });
  if (transactions.length > positions.length) positions.push("…");
  const events = [...transactions, ...witnesses].map(
    ({ invokedAt, completedAt }) => completedAt ?? invokedAt,
  );
  return {
    anomaly,
    ...(commonName !== undefined && { commonName }),
    what: positions.length === 0 ? sentence : `${sentence} [${positions.join("; ")}]`,
    events: [...new Set(events)].toSorted((a, b) => a - b),
    ...(steps !== undefined && { cycle: steps }),
  };
}
