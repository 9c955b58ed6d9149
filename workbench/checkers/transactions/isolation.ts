/**
 * Identifies the strongest isolation level that a history of transactions satisfies.
 *
 * @module
 */
import { formatList } from "../../../lib/format.ts";
import { type HistoryEvent, InvalidHistoryError } from "../history.ts";
import { BLIND_READS_MAX, countBlindReads, testsAnUpdate } from "../tested_updates.ts";
import type { TransactionCheckOptions, TransactionsResult } from "./findings.ts";
import { LEVELS } from "./levels.ts";
import { type ConsistencyModel, withStronger } from "./models.ts";

/** The strongest isolation level that was shown to hold. */
export interface Isolation {
  /** The name of the level as a consistency model, or null if none was shown to hold. */
  readonly level: ConsistencyModel | null;
  /** The level in words, and why it is not the next one, such as `serializable; not ...`. */
  readonly summary: string;
}

/** The isolation levels that databases offer, strongest first. */
const ISOLATION_LEVELS: readonly ConsistencyModel[] = [
  "strict-serializable",
  "serializable",
  "snapshot-isolation",
  "read-committed",
  "read-uncommitted",
];

/**
 * The isolation levels and the models between them. Each implies the next. A database often gives
 * a little more than its level promises, so the models in between only qualify a level's name.
 */
const CHAIN: readonly ConsistencyModel[] = [
  "strict-serializable",
  "serializable",
  "snapshot-isolation",
  "causal-cerone",
  "read-atomic",
  "monotonic-atomic-view",
  "read-committed",
  "read-uncommitted",
];

/**
 * Checks the levels in strict mode, from the strongest down, until one holds. The searches keep
 * their step limits, because the caller did not ask for these verdicts.
 *
 * @param known The result of an earlier check in strict mode, which need not be repeated.
 */
export function identifyIsolation(
  check: (history: readonly HistoryEvent[], options: TransactionCheckOptions) => TransactionsResult,
  history: readonly HistoryEvent[],
  known?: { readonly models: readonly ConsistencyModel[]; readonly result: TransactionsResult },
): Isolation {
  if (!history.some(({ type }) => type === "ok")) return unidentified("no transaction succeeded");
  const violated = new Set(known === undefined ? [] : violatedIn(known.result));
  const lacksSessions = history.some(({ session }) => session === false);
  const holds = (model: ConsistencyModel): boolean => {
    if (violated.has(model) || (lacksSessions && LEVELS.get(model)?.order === "session"))
      return false;
    if (known?.result.proven?.includes(model) === true) return true;
    if (known?.result.valid === true && known.models.some((m) => withStronger([model]).has(m)))
      return true;
    const result = check(history, { models: [model], mode: "strict" });
    for (const each of violatedIn(result)) violated.add(each);
    return result.valid === true;
  };
  let chain: readonly ConsistencyModel[];
  try {
    const at = CHAIN.findIndex(holds);
    chain = at === -1 ? [] : CHAIN.slice(at);
  } catch (error) {
    if (!(error instanceof InvalidHistoryError)) throw error;
    return unidentified(`strict mode refuses event ${error.event}`);
  }
  const level = ISOLATION_LEVELS.find((model) => chain.includes(model)) ?? null;
  const checkPart = (part: readonly HistoryEvent[]) =>
    check(part, { models: [level!], mode: "strict" }).valid;
  if (level !== null && !testsAnUpdate(history, checkPart))
    return unidentified("no transaction read a key that another had updated");
  if (level !== null && countBlindReads(history) > BLIND_READS_MAX)
    return unidentified("no transaction saw another's update");
  const stronger = ISOLATION_LEVELS.filter((model) => !chain.includes(model));
  const undecided = stronger.filter((model) => !violated.has(model)).toReversed();
  const refuted = stronger.findLast((model) => violated.has(model));
  const parts = [level === null ? "none" : inWords(level)];
  if (level !== null && chain[0] !== level) parts[0] += ` (and ${inWords(chain[0]!)})`;
  if (undecided.length > 0) {
    const remedy = `try --consistency-models ${undecided[0]} with --timeout`;
    parts.push(`undecided: ${formatList(undecided.map(inWords))} (${remedy})`);
  }
  if (refuted !== undefined) parts.push(`not ${inWords(refuted)}`);
  return { level, summary: parts.join("; ") };
}

/** Returns the result for a history whose level could not be identified. */
export function unidentified(reason: string): Isolation {
  return { level: null, summary: `unknown, because ${reason}` };
}

function violatedIn({ not, alsoNot }: TransactionsResult): ConsistencyModel[] {
  return [...not, ...alsoNot];
}

function inWords(model: ConsistencyModel): string {
  return model === "causal-cerone" ? model : model.replaceAll("-", " ");
}
