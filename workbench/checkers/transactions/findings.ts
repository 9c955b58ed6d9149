/**
 * Collects transaction anomalies, each with an explanation, and derives the verdict.
 *
 * @module
 */
import type { Json, CheckMode, Verdict, ProcessId } from "../history.ts";
import { INCONCLUSIVE } from "./anomalies.ts";
import { boundary, forbiddenBy, ruledOutBy } from "./models.ts";
import type { ConsistencyModel } from "./models.ts";
import { ACYCLIC } from "./cycle_kinds.ts";
import type { Transactions } from "./transactions.ts";

/** Maximum number of examples listed per anomaly. Further occurrences are only counted. */
const CASES_MAX = 16;

export interface TransactionCheckOptions {
  /** Consistency models to check. @default ["strict-serializable"] */
  readonly models?: readonly ConsistencyModel[];
  /**
   * Whether to match Maelstrom (`compat`) or decide the models exactly (`strict`).
   *
   * @default "compat"
   */
  readonly mode?: CheckMode;
  /**
   * Step limit of strict mode's search, for each group of transactions that share keys.
   *
   * @default 20,000,000 plus 2,000 per transaction
   */
  readonly stepsMax?: number | undefined;
}

export interface InvolvedTransaction {
  /**
   * The transaction's zero-based position in invocation order. Explanations refer to transactions
   * as T0, T1 and so on.
   */
  readonly transaction: number;
  readonly process: ProcessId;
  readonly type: "ok" | "fail" | "info";
  /** Index of the invocation in the history. */
  readonly invokedAt: number;
  /** Index of the completion in the history, or null if the transaction never completed. */
  readonly completedAt: number | null;
  readonly value: Json;
}

/** One edge of a cycle, with its explanation. */
export interface CycleStep {
  readonly from: number;
  readonly to: number;
  readonly relation: "ww" | "wr" | "rw" | "process" | "realtime";
  readonly key?: Json;
  /** The value that transaction `from` wrote or read, or null for the key's initial state. */
  readonly value?: Json;
  /** The next value of the key, written by transaction `to`. */
  readonly next?: Json;
  /** The transaction whose read of a list shows that `value` precedes `next`, if the edge needs one. */
  readonly witness?: number;
  readonly sentence: string;
}

export interface AnomalyCase {
  readonly sentence: string;
  readonly transactions: readonly InvolvedTransaction[];
  readonly key?: Json;
  readonly values?: readonly Json[];
  readonly steps?: readonly CycleStep[];
  /** Other transactions that the proof needs, because their reads reveal the order of appends. */
  readonly witnesses?: readonly InvolvedTransaction[];
}

export interface TransactionsResult {
  readonly valid: Verdict;
  /** Example cases of each prohibited anomaly, by name. */
  readonly anomalies: Readonly<Record<string, readonly AnomalyCase[]>>;
  /** Total number of occurrences of each anomaly, by name. */
  readonly counts: Readonly<Record<string, number>>;
  /** The weakest models that the anomalies rule out. */
  readonly not: readonly ConsistencyModel[];
  /** Stronger consistency models that are ruled out by the violations in `not`. */
  readonly alsoNot: readonly ConsistencyModel[];
  /** The models that a serial replay showed to hold, including those that were not requested. */
  readonly proven?: readonly ConsistencyModel[];
}

/**
 * An {@linkcode AnomalyCase} that holds transaction indexes instead of the transactions themselves.
 */
export type AnomalyDraft = Omit<AnomalyCase, "transactions" | "witnesses"> & {
  readonly witnesses?: readonly number[];
  readonly transactions: readonly number[];
};

export class AnomalyFindings {
  readonly #transactions: Transactions;
  readonly #cases = new Map<string, AnomalyCase[]>();
  readonly #counts = new Map<string, number>();
  readonly #violated = new Set<ConsistencyModel>();
  /** The anomalies that make the history invalid. */
  readonly forbidden: Set<string>;

  constructor(transactions: Transactions, models: readonly ConsistencyModel[]) {
    this.#transactions = transactions;
    this.forbidden = forbiddenBy(models);
  }

  /**
   * Counts one occurrence of an anomaly. `draft` is called only if the occurrence will be listed as
   * an example.
   */
  add(anomaly: string, draft: () => AnomalyDraft): void {
    this.#counts.set(anomaly, (this.#counts.get(anomaly) ?? 0) + 1);
    const cases = this.#cases.get(anomaly) ?? [];
    if (cases.length === CASES_MAX) return;
    this.#cases.set(anomaly, cases);
    const { transactions, witnesses, ...rest } = draft();
    cases.push({
      ...rest,
      transactions: transactions.map((t) => this.#involved(t)),
      ...(witnesses && { witnesses: witnesses.map((t) => this.#involved(t)) }),
    });
  }

  /** Adds an anomaly that violates `model`, whether or not Elle forbids it there. */
  addViolation(
    anomaly: string,
    draft: () => AnomalyDraft,
    model: ConsistencyModel = "read-uncommitted",
  ): void {
    this.forbidden.add(anomaly);
    this.#violated.add(model);
    this.add(anomaly, draft);
  }

  result(): TransactionsResult {
    const { forbidden } = this;
    const found = [...this.#cases.keys()];
    const reported = dropRedundant(
      found.filter((name) => forbidden.has(name) || INCONCLUSIVE.has(name)).toSorted(),
    );
    const bad = found.some((name) => forbidden.has(name));
    const { not, alsoNot } =
      reported.length === 0 ? { not: [], alsoNot: [] } : boundary(found, this.#violated);
    return {
      valid: bad ? false : reported.length > 0 ? "unknown" : true,
      anomalies: Object.fromEntries(reported.map((name) => [name, this.#cases.get(name)!])),
      counts: Object.fromEntries(reported.map((name) => [name, this.#counts.get(name)!])),
      not,
      alsoNot,
    };
  }

  #involved(transaction: number): InvolvedTransaction {
    const { operations } = this.#transactions;
    const operation = operations[transaction]!;
    const { type, invokedAt, completedAt, value } = operation;
    return {
      transaction,
      process: operation.process,
      type,
      invokedAt,
      completedAt: Number.isFinite(completedAt) ? completedAt : null,
      value,
    };
  }
}

/**
 * Removes a generic `*-cycle-exists` anomaly when a more specific anomaly already rules out the
 * same consistency model.
 */
function dropRedundant(names: readonly string[]): string[] {
  const existence = new Map(ACYCLIC.map(({ anomaly, model }) => [anomaly, model]));
  const ruledOut = ruledOutBy(names.filter((name) => !existence.has(name)));
  return names.filter((name) => {
    const model = existence.get(name);
    return model === undefined || !ruledOut.has(model);
  });
}
