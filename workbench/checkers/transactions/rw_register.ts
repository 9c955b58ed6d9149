/**
 * Checker for read-write register transactions. Values are unique, so every read has a known
 * writer. The version order is only partially known (see `register_versions.ts`), so Elle's inference
 * misses some violations. Strict mode then searches for a commit order (see `decide.ts`).
 *
 * @module
 */
import { type HistoryEvent, operationsOf } from "../history.ts";
import {
  findAborted,
  findIntermediate,
  findDuplicateWrites,
  reportUnwritten,
} from "./dirty_reads.ts";
import { decideModels } from "./decide.ts";
import { withImpliedModels } from "./levels.ts";
import { requireWellFormed } from "./well_formed.ts";
import { explainCycle } from "./explain.ts";
import type { FindReason } from "./explain.ts";
import { findCycles } from "./find_cycles.ts";
import { AnomalyFindings } from "./findings.ts";
import type { TransactionCheckOptions, TransactionsResult } from "./findings.ts";
import { formatValue } from "./format.ts";
import { Edges, PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import { Groups } from "./groups.ts";
import { findLostUpdates } from "./lost_update.ts";
import { checkRegisterInternal } from "./register_internal.ts";
import { externalAccesses, versionOrder } from "./register_versions.ts";
import type { VersionOrder } from "./register_versions.ts";
import { NO_INDEX, OK, transactionsOf } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Checks a history of transactions such as `[["w", key, value], ["r", key, value]]` against the
 * given consistency models. A history without dependencies is invalid in compat mode, as in
 * Maelstrom.
 *
 * @throws InvalidHistoryError if a transaction is malformed.
 *
 * @example
 * ```ts
 * import { checkRwRegister } from "./rw_register.ts";
 * const history = [[["w", "x", 1], ["r", "y", 2]], [["w", "y", 2], ["r", "x", 1]]].flatMap((value, process) => [
 *   { process, type: "invoke" as const, f: "txn", value },
 *   { process, type: "ok" as const, f: "txn", value },
 * ]);
 * console.log(checkRwRegister(history, { models: ["read-uncommitted"] }).valid); // true
 * console.log(checkRwRegister(history, { models: ["read-committed"] }).valid); // false
 * ```
 */
export function checkRwRegister(
  history: readonly HistoryEvent[],
  { models = ["strict-serializable"], mode = "compat", stepsMax }: TransactionCheckOptions = {},
): TransactionsResult {
  const isStrict = mode === "strict";
  const operations = operationsOf(history);
  if (isStrict) requireWellFormed(history, operations, "w");
  const transactions = transactionsOf(operations, history.length, "w");
  const findings = new AnomalyFindings(transactions, isStrict ? withImpliedModels(models) : models);
  if (findDuplicateWrites(transactions, mode, findings)) return findings.result();
  checkReads(transactions, isStrict, findings);
  checkRegisterInternal(transactions, mode, findings);
  const { version, versions } = transactions;
  findLostUpdates(transactions, (micro) => version[micro]!, versions.count, findings);
  const order = versionOrder(transactions, findings);
  const edges = new Edges(transactions.count);
  const index = indexAccesses(transactions);
  addEdges(transactions, index, order, edges);
  findCycles(transactions, edges, PRECEDENCE, mode, findings, (cycle) =>
    explainCycle(transactions, cycle, {
      wrote: "wrote",
      find: createReasonFinder(transactions, order),
    }),
  );
  if (isStrict) decideModels(transactions, false, models, findings, stepsMax);
  const result = findings.result();
  return !isStrict && result.valid === "unknown" ? { ...result, valid: false } : result;
}

/**
 * If an edge has several relations, it is labeled with the first match in this list, as in Elle.
 */
const PRECEDENCE = [WR, WW, RW, REALTIME, PROCESS] as const;

function checkReads(transactions: Transactions, strict: boolean, findings: AnomalyFindings): void {
  const { count, outcome, start, writes, version, versions, writer, keys } = transactions;
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const read = version[m]!;
      if (writes[m] === 1) continue;
      findAborted(transactions, t, read, findings);
      findIntermediate(transactions, t, read, findings);
      const value = versions.values[read]!;
      if (!strict || value === null || writer[read] !== NO_INDEX) continue;
      reportUnwritten(t, keys[versions.keyOf[read]!]!, value, findings);
    }
  }
}

/** An index of the transactions that accessed each version. */
interface AccessIndex {
  /** The transactions that read each version. */
  readonly readers: Groups;
  /** The transactions that wrote each version. */
  readonly writers: Groups;
  /** The transactions that read each key's initial state. */
  readonly initialReaders: Groups;
  /** The transactions that wrote a non-null value to each key. */
  readonly keyWriters: Groups;
}

/** Builds the access index. Like Elle, it ignores the writes of indeterminate transactions. */
function indexAccesses(transactions: Transactions): AccessIndex {
  const { count, outcome, versions, keys } = transactions;
  const readers = new Groups(versions.count);
  const writers = new Groups(versions.count);
  const initialReaders = new Groups(keys.length);
  const keyWriters = new Groups(keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (const { key, read, written } of externalAccesses(transactions, t)) {
      if (read !== NO_INDEX) {
        if (versions.values[read] === null) initialReaders.add(key, t);
        readers.add(read, t);
      }
      if (written === NO_INDEX) continue;
      writers.add(written, t);
      if (versions.values[written] !== null) keyWriters.add(key, t);
    }
  }
  return { readers, writers, initialReaders, keyWriters };
}

/** Adds the write-write, write-read and read-write edges. */
function addEdges(
  { versions }: Transactions,
  { readers, writers, initialReaders, keyWriters }: AccessIndex,
  order: VersionOrder,
  edges: Edges,
): void {
  writers.join(readers, (before, after) => {
    edges.addAll(before, after, WR);
    // A transaction that reads a value before writing that same value depends on itself.
    for (const by of before) if (after.includes(by)) edges.add(by, by, WR);
  });
  initialReaders.join(keyWriters, (before, after) => edges.addAll(before, after, RW));
  const successors = new Groups(versions.count);
  for (const [at, before] of order.before.entries()) successors.add(before, order.after[at]!);
  const follow = (earlier: Groups, relation: number): void =>
    earlier.join(successors, (before, after) =>
      edges.addAll(before, [...new Set(after.flatMap((version) => writers.of(version)))], relation),
    );
  follow(writers, WW);
  follow(readers, RW);
}

function createReasonFinder(transactions: Transactions, order: VersionOrder): FindReason {
  const { keys, versions } = transactions;
  return (from, to, relation) => {
    const targetAccesses = externalAccesses(transactions, to);
    for (const { key, read, written } of externalAccesses(transactions, from)) {
      const other = targetAccesses.find((access) => access.key === key);
      const source = relation === RW ? read : written;
      const target = relation === WR ? other?.read : other?.written;
      if (source === NO_INDEX || target === undefined || target === NO_INDEX) continue;
      const value = versions.values[source]!;
      const next = versions.values[target]!;
      if (relation === WR && source === target) return { key: keys[key]!, value };
      if (relation === WR || next === null) continue;
      const reason = { key: keys[key]!, value, next };
      if (relation === RW && value === null) return reason;
      // The order of values is empty if it had a cycle, and then no edge rests on it.
      if (value !== null && other!.read === source && order.before.length > 0)
        return { ...reason, because: `T${to} read ${formatValue(value)} before that write` };
    }
    return undefined;
  };
}
