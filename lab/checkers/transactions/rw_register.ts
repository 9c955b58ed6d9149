/**
 * Checker for read-write register transactions. Values are unique, so every read has a known
 * writer. The version order is only partially known (see `register_versions.ts`), so some cycles go
 * undetected.
 *
 * @module
 */
import type { HistoryEvent } from "../history.ts";
import {
  findAborted,
  findIntermediate,
  findDuplicateWrites,
  reportUnwritten,
} from "./dirty_reads.ts";
import { explainCycle } from "./explain.ts";
import type { Reason } from "./explain.ts";
import { findCycles, requiredOrder } from "./find_cycles.ts";
import { AnomalyFindings } from "./findings.ts";
import type { TransactionCheckOptions, TransactionsResult } from "./findings.ts";
import { Edges, PROCESS, REALTIME, RW, RW_REALTIME, WR, WW } from "./graph.ts";
import { Groups } from "./groups.ts";
import { findLostUpdates } from "./lost_update.ts";
import { addRealtimeVersions, realtimeEvidence } from "./realtime_versions.ts";
import { checkRegisterInternal } from "./register_internal.ts";
import { externalAccesses, versionOrder } from "./register_versions.ts";
import type { VersionOrder } from "./register_versions.ts";
import { formatValue } from "./format.ts";
import { FAIL, NO_INDEX, OK, transactionsOf } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Checks a history of transactions such as `[["w", key, value], ["r", key, value]]` against the
 * given consistency models. A history without dependencies is invalid in compat mode, as in
 * Maelstrom, and `unknown` in strict mode.
 *
 * @throws RangeError if a transaction is malformed.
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
  { models = ["strict-serializable"], mode = "compat" }: TransactionCheckOptions = {},
): TransactionsResult {
  const transactions = transactionsOf(history, "w");
  const findings = new AnomalyFindings(transactions);
  if (findDuplicateWrites(transactions, findings)) return findings.result(models);
  const strict = mode === "strict";
  checkReads(transactions, strict, findings);
  checkRegisterInternal(transactions, mode, findings);
  const { version, versions } = transactions;
  findLostUpdates(transactions, (micro) => version[micro]!, versions.count, findings);
  const order = versionOrder(transactions, mode, findings);
  const edges = new Edges(transactions.count);
  const index = indexAccesses(transactions, strict);
  const precedes = addEdges(transactions, index, order, edges);
  if (strict && requiredOrder(models) === REALTIME)
    addRealtimeVersions(transactions, index.readers, index.writers, edges);
  findCycles(transactions, edges, PRECEDENCE, models, findings, (cycle) =>
    explainCycle(transactions, cycle, {
      wrote: "wrote",
      find: createReasonFinder(transactions, index, precedes),
    }),
  );
  const result = findings.result(models);
  return !strict && result.valid === "unknown" ? { ...result, valid: false } : result;
}

/**
 * If an edge has several relations, it is labeled with the first match in this list, as in Elle.
 */
const PRECEDENCE = [WR, WW, RW, RW_REALTIME, REALTIME, PROCESS] as const;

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

/**
 * Builds the access index. Elle ignores writes of indeterminate transactions; strict mode includes
 * them, because a write that was read must have committed.
 */
function indexAccesses(transactions: Transactions, strict: boolean): AccessIndex {
  const { count, outcome, versions, keys } = transactions;
  const readers = new Groups(versions.count);
  const writers = new Groups(versions.count);
  const initialReaders = new Groups(keys.length);
  const keyWriters = new Groups(keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] === FAIL || (outcome[t] !== OK && !strict)) continue;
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

/**
 * Adds the write-write, write-read and read-write edges. Returns a function that tests whether one
 * version directly precedes another.
 */
function addEdges(
  { versions }: Transactions,
  { readers, writers, initialReaders, keyWriters }: AccessIndex,
  order: VersionOrder,
  edges: Edges,
): (before: number, after: number) => boolean {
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
  return (before, after) =>
    versions.values[before] === null || successors.of(before).includes(after);
}

function createReasonFinder(
  transactions: Transactions,
  { readers, writers }: AccessIndex,
  precedes: (before: number, after: number) => boolean,
): (from: number, to: number, relation: number) => Reason | undefined {
  const { keys, versions, writer } = transactions;
  /**
   * Explains how the real-time order of two transactions shows that version `source` precedes
   * version `target`.
   */
  const explainRealtime = (source: number, target: number, wrote: boolean): Reason | undefined => {
    const known = realtimeEvidence(transactions, readers, writers, source, target);
    if (known === undefined) return undefined;
    const [value, next] = [versions.values[source]!, versions.values[target]!];
    const describeAccess = (t: number, version: number): string =>
      `T${t}, which ${writer[version] === t ? "wrote" : "read"} ${formatValue(versions.values[version]!)}`;
    const shownBy = `${describeAccess(known.earlier, source)}, completed before ${describeAccess(known.later, target)}, was invoked`;
    return { key: keys[versions.keyOf[source]!]!, value, next, wrote, shownBy };
  };
  return (from, to, relation) => {
    const targetAccesses = externalAccesses(transactions, to);
    for (const { key, read, written } of externalAccesses(transactions, from)) {
      const other = targetAccesses.find((access) => access.key === key);
      if (relation === RW_REALTIME) {
        if (other === undefined || other.written === NO_INDEX) continue;
        const reason =
          (read === NO_INDEX ? undefined : explainRealtime(read, other.written, false)) ??
          (written === NO_INDEX ? undefined : explainRealtime(written, other.written, true));
        if (reason === undefined) continue;
        return reason;
      }
      const source = relation === RW ? read : written;
      const target = relation === WR ? other?.read : other?.written;
      if (source === NO_INDEX || target === undefined || target === NO_INDEX) continue;
      if (relation === WR ? source !== target : !precedes(source, target)) continue;
      const reason = { key: keys[key]!, value: versions.values[source]! };
      return relation === WR ? reason : { ...reason, next: versions.values[target]! };
    }
    return undefined;
  };
}
