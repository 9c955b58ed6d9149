/**
 * Judges histories of transactions that read and write registers. Each value is written once, so a
 * read depends on a known writer; the order of writes is only partly known
 * (`register_versions.ts`), so some cycles are not found.
 *
 * @module
 */
import type { HistoryEvent } from "../history.ts";
import { findAborted, findIntermediate, findWrittenTwice, noteUnwritten } from "./dirty_reads.ts";
import { cycleCase } from "./explain.ts";
import type { Reason } from "./explain.ts";
import { findCycles, orderAsked } from "./find_cycles.ts";
import { AnomalyFindings } from "./findings.ts";
import type { AnomalyQuestion, TransactionsResult } from "./findings.ts";
import { Edges, PROCESS, REALTIME, RW, RW_REALTIME, WR, WW } from "./graph.ts";
import { Groups } from "./groups.ts";
import { findLostUpdates } from "./lost_update.ts";
import { addRealtimeVersions, inTime } from "./realtime_versions.ts";
import { findRegisterViews } from "./register_views.ts";
import { dealingsOf, versionOrder } from "./register_versions.ts";
import type { VersionOrder } from "./register_versions.ts";
import { abridged } from "./sentences.ts";
import { FAIL, NO_INDEX, OK, transactionsOf } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Whether a history of transactions `[["w", key, value], ["r", key, value]]` fits the models that it is
 * asked for, and if not, which anomalies show it. Of a history in which no transaction depends on
 * another Maelstrom says that it is bad; judged strictly the verdict on it is unknown.
 *
 * @throws RangeError when an operation is no such transaction.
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
  { models = ["strict-serializable"], judgement = "compat" }: AnomalyQuestion = {},
): TransactionsResult {
  const transactions = transactionsOf(history, "w");
  const findings = new AnomalyFindings(transactions);
  if (findWrittenTwice(transactions, findings)) return findings.result(models);
  const strict = judgement === "strict";
  findReads(transactions, strict, findings);
  findRegisterViews(transactions, judgement, findings);
  const { version, versions } = transactions;
  findLostUpdates(transactions, (micro) => version[micro]!, versions.count, findings);
  const order = versionOrder(transactions, judgement, findings);
  const edges = new Edges(transactions.count);
  const dealers = dealersOf(transactions, strict);
  const linked = addEdges(transactions, dealers, order, edges);
  if (strict && orderAsked(models) === REALTIME)
    addRealtimeVersions(transactions, dealers.readers, dealers.writers, edges);
  findCycles(transactions, edges, PRECEDENCE, models, findings, (cycle) =>
    cycleCase(transactions, cycle, { wrote: "wrote", find: finder(transactions, dealers, linked) }),
  );
  const result = findings.result(models);
  return !strict && result.valid === "unknown" ? { ...result, valid: false } : result;
}

/** Which reason names an edge that has several, in Elle's order. */
const PRECEDENCE = [WR, WW, RW, RW_REALTIME, REALTIME, PROCESS] as const;

function findReads(transactions: Transactions, strict: boolean, findings: AnomalyFindings): void {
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
      noteUnwritten(t, keys[versions.keyOf[read]!]!, value, findings);
    }
  }
}

/** The transactions that used each version. */
interface Dealers {
  /** By version. */
  readonly readers: Groups;
  readonly writers: Groups;
  /** By key: the readers of the initial state, and the writers of any other known one. */
  readonly fresh: Groups;
  readonly later: Groups;
}

/**
 * Elle ignores writes of transactions with an unknown outcome; in strict judgement a write that was
 * read has happened.
 */
function dealersOf(transactions: Transactions, strict: boolean): Dealers {
  const { count, outcome, versions, keys } = transactions;
  const readers = new Groups(versions.count);
  const writers = new Groups(versions.count);
  const fresh = new Groups(keys.length);
  const later = new Groups(keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] === FAIL || (outcome[t] !== OK && !strict)) continue;
    for (const { key, read, written } of dealingsOf(transactions, t)) {
      if (read !== NO_INDEX) {
        if (versions.values[read] === null) fresh.add(key, t);
        readers.add(read, t);
      }
      if (written === NO_INDEX) continue;
      writers.add(written, t);
      if (versions.values[written] !== null) later.add(key, t);
    }
  }
  return { readers, writers, fresh, later };
}

/** Adds the edges of data, and returns whether one version is known to directly precede another. */
function addEdges(
  { versions }: Transactions,
  { readers, writers, fresh, later }: Dealers,
  order: VersionOrder,
  edges: Edges,
): (before: number, after: number) => boolean {
  writers.meet(readers, (before, after) => {
    edges.addAll(before, after, WR);
    // A transaction that reads what it writes later depends on itself.
    for (const by of before) if (after.includes(by)) edges.add(by, by, WR);
  });
  fresh.meet(later, (before, after) => edges.addAll(before, after, RW));
  const successors = new Groups(versions.count);
  for (const [at, before] of order.before.entries()) successors.add(before, order.after[at]!);
  const follow = (earlier: Groups, why: number): void =>
    earlier.meet(successors, (before, after) =>
      edges.addAll(before, [...new Set(after.flatMap((version) => writers.of(version)))], why),
    );
  follow(writers, WW);
  follow(readers, RW);
  return (before, after) =>
    versions.values[before] === null || successors.of(before).includes(after);
}

function finder(
  transactions: Transactions,
  { readers, writers }: Dealers,
  linked: (before: number, after: number) => boolean,
): (from: number, to: number, why: number) => Reason | undefined {
  const { keys, versions, writer } = transactions;
  /** One value after the other in real time. */
  const timed = (near: number, far: number, wrote: boolean): Reason | undefined => {
    const known = inTime(transactions, readers, writers, near, far);
    if (known === undefined) return undefined;
    const [value, next] = [versions.values[near]!, versions.values[far]!];
    const did = (t: number, version: number): string =>
      `T${t}, which ${writer[version] === t ? "wrote" : "read"} ${abridged(versions.values[version]!)}`;
    const shownBy = `${did(known.done, near)}, was complete before ${did(known.begun, far)}, was invoked`;
    return { key: keys[versions.keyOf[near]!]!, value, next, wrote, shownBy };
  };
  return (from, to, why) => {
    const theirs = dealingsOf(transactions, to);
    for (const { key, read, written } of dealingsOf(transactions, from)) {
      const other = theirs.find((dealing) => dealing.key === key);
      if (why === RW_REALTIME) {
        if (other === undefined || other.written === NO_INDEX) continue;
        const reason =
          (read === NO_INDEX ? undefined : timed(read, other.written, false)) ??
          (written === NO_INDEX ? undefined : timed(written, other.written, true));
        if (reason === undefined) continue;
        return reason;
      }
      const near = why === RW ? read : written;
      const far = why === WR ? other?.read : other?.written;
      if (near === NO_INDEX || far === undefined || far === NO_INDEX) continue;
      if (why === WR ? near !== far : !linked(near, far)) continue;
      const reason = { key: keys[key]!, value: versions.values[near]! };
      return why === WR ? reason : { ...reason, next: versions.values[far]! };
    }
    return undefined;
  };
}
