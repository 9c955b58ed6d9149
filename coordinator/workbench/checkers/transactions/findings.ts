/**
 * What a check has found, and the verdict on it: as plain data, with a sentence for each case.
 *
 * @module
 */
import type { Json, Judgement, Verdict } from "../history.ts";
import { UNJUDGEABLE } from "./anomalies.ts";
import { boundary, forbiddenBy, ruledOutBy } from "./models.ts";
import type { ConsistencyModel } from "./models.ts";
import { ACYCLIC } from "./cycle_kinds.ts";
import type { Transactions } from "./transactions.ts";

/** Cases of one anomaly that a result lists. All are counted. */
const CASES_MAX = 16;

export interface AnomalyQuestion {
  /** @default ["strict-serializable"] */
  readonly models?: readonly ConsistencyModel[];
  /** @default "compat" */
  readonly judgement?: Judgement;
}

export interface Involved {
  /** Its number in the order of invocations, from 0; sentences call it T and this number. */
  readonly transaction: number;
  readonly process: number;
  readonly type: "ok" | "fail" | "info";
  /** Positions in the history; null when it never was completed. */
  readonly invokedAt: number;
  readonly completedAt: number | null;
  readonly value: Json;
}

/** Why one transaction of a cycle comes before the next. */
export interface CycleStep {
  readonly from: number;
  readonly to: number;
  readonly relation: "ww" | "wr" | "rw" | "process" | "realtime";
  readonly key?: Json;
  /** The value that the first one wrote or read; null is the initial state. */
  readonly value?: Json;
  /** The value that the second one put after it. */
  readonly next?: Json;
  readonly sentence: string;
}

export interface AnomalyCase {
  readonly sentence: string;
  readonly transactions: readonly Involved[];
  readonly key?: Json;
  readonly values?: readonly Json[];
  readonly steps?: readonly CycleStep[];
}

export interface TransactionsResult {
  readonly valid: Verdict;
  /** The anomalies that the models forbid, by name, with some cases. */
  readonly anomalies: Readonly<Record<string, readonly AnomalyCase[]>>;
  /** The number of cases of each. */
  readonly counts: Readonly<Record<string, number>>;
  /** The weakest models that cannot hold, by all that was found. */
  readonly not: readonly ConsistencyModel[];
  /** The stronger ones that therefore cannot hold either. */
  readonly alsoNot: readonly ConsistencyModel[];
}

/** A case with the indexes of its transactions. */
export type AnomalyDraft = Omit<AnomalyCase, "transactions"> & {
  readonly transactions: readonly number[];
};

export class AnomalyFindings {
  readonly #transactions: Transactions;
  readonly #cases = new Map<string, AnomalyCase[]>();
  readonly #counts = new Map<string, number>();

  constructor(transactions: Transactions) {
    this.#transactions = transactions;
  }

  /** Adds a case. `draft` is only called if there is room. */
  add(anomaly: string, draft: () => AnomalyDraft): void {
    this.#counts.set(anomaly, (this.#counts.get(anomaly) ?? 0) + 1);
    const cases = this.#cases.get(anomaly) ?? [];
    if (cases.length === CASES_MAX) return;
    this.#cases.set(anomaly, cases);
    const { transactions, ...rest } = draft();
    cases.push({ ...rest, transactions: transactions.map((t) => this.#involved(t)) });
  }

  result(models: readonly ConsistencyModel[]): TransactionsResult {
    const forbidden = forbiddenBy(models);
    const found = [...this.#cases.keys()];
    const told = withoutNeedless(
      found.filter((name) => forbidden.has(name) || UNJUDGEABLE.has(name)).toSorted(),
    );
    const bad = found.some((name) => forbidden.has(name));
    const { not, alsoNot } = told.length === 0 ? { not: [], alsoNot: [] } : boundary(found);
    return {
      valid: bad ? false : told.length > 0 ? "unknown" : true,
      anomalies: Object.fromEntries(told.map((name) => [name, this.#cases.get(name)!])),
      counts: Object.fromEntries(told.map((name) => [name, this.#counts.get(name)!])),
      not,
      alsoNot,
    };
  }

  #involved(transaction: number): Involved {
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

/** That some cycle exists is not worth telling when something with a name rules out the same model. */
function withoutNeedless(names: readonly string[]): string[] {
  const existence = new Map(ACYCLIC.map(({ anomaly, model }) => [anomaly, model]));
  const ruledOut = ruledOutBy(names.filter((name) => !existence.has(name)));
  return names.filter((name) => {
    const model = existence.get(name);
    return model === undefined || !ruledOut.has(model);
  });
}
