/**
 * Checker for list-append transactions. Each read reveals the order of appends, from which nearly
 * all dependencies can be inferred (Kingsbury and Alvaro 2020).
 *
 * @module
 */
import { type HistoryEvent, type Json, operationsOf } from "../history.ts";
import { findDuplicateWrites } from "./dirty_reads.ts";
import { decideModels } from "./decide.ts";
import { withImpliedModels } from "./levels.ts";
import { requireWellFormed } from "./well_formed.ts";
import { explainCycle } from "./explain.ts";
import type { FindReason } from "./explain.ts";
import { AnomalyFindings } from "./findings.ts";
import type { TransactionCheckOptions, TransactionsResult } from "./findings.ts";
import { formatValue } from "./format.ts";
import { Edges, PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import { Groups } from "./groups.ts";
import { NULL_READ, INCOMPATIBLE_READ, listOrders, same } from "./list_orders.ts";
import type { ListOrders } from "./list_orders.ts";
import { findDirtyUpdates, findListReads } from "./list_reads.ts";
import { checkListInternal } from "./list_internal.ts";
import { proveByReplay } from "./list_replay.ts";
import { ListWitnesses } from "./list_witnesses.ts";
import { findLostUpdates } from "./lost_update.ts";
import { findCycles } from "./find_cycles.ts";
import { FAIL, NO_INDEX, OK, identity, transactionsOf } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Checks a history of transactions such as `[["append", key, element], ["r", key, list]]` against
 * the given consistency models.
 *
 * @throws InvalidHistoryError if a transaction is malformed.
 *
 * @example
 * ```ts
 * import { checkListAppend } from "./list_append.ts";
 * const write = [["append", "x", 1]];
 * const result = checkListAppend(
 *   [
 *     { process: 0, type: "invoke", f: "txn", value: write },
 *     { process: 0, type: "ok", f: "txn", value: write },
 *     { process: 1, type: "invoke", f: "txn", value: [["r", "x", null]] },
 *     { process: 1, type: "ok", f: "txn", value: [["r", "x", []]] },
 *   ],
 *   { models: ["strict-serializable"] },
 * );
 * console.log(result.valid, Object.keys(result.anomalies)); // false [ 'G-single-item-realtime' ]
 * ```
 */
export function checkListAppend(
  history: readonly HistoryEvent[],
  { models = ["strict-serializable"], mode = "compat", stepsMax }: TransactionCheckOptions = {},
): TransactionsResult {
  const isStrict = mode === "strict";
  const operations = operationsOf(history);
  if (isStrict) requireWellFormed(history, operations, "append");
  const transactions = transactionsOf(operations, history.length, "append");
  const findings = new AnomalyFindings(transactions, isStrict ? withImpliedModels(models) : models);
  if (findDuplicateWrites(transactions, mode, findings)) return findings.result();
  const orders = listOrders(transactions);
  const edges = new Edges(transactions.count);
  const lookup = createStateLookup(transactions, orders);
  addEdges(transactions, lookup, edges);
  if (isStrict) {
    const proven = proveByReplay(transactions, orders, edges.graph());
    if (models.every((model) => proven.includes(model))) return { ...findings.result(), proven };
  }
  findListReads(transactions, orders, mode, findings);
  const witnesses = new ListWitnesses(transactions, orders);
  findDirtyUpdates(transactions, orders, witnesses, findings);
  checkListInternal(transactions, mode, findings);
  const { stateOf, states } = readStates(transactions, orders, isStrict);
  findLostUpdates(transactions, stateOf, states, findings);
  findCycles(transactions, edges, PRECEDENCE, mode, findings, (cycle) =>
    explainCycle(transactions, cycle, {
      wrote: "appended",
      find: createReasonFinder(transactions, lookup, witnesses, cycle.vertices),
    }),
  );
  if (isStrict) decideModels(transactions, true, models, findings, stepsMax);
  return findings.result();
}

/**
 * If an edge has several relations, it is labeled with the first match in this list, as in Elle.
 */
const PRECEDENCE = [WW, WR, RW, REALTIME, PROCESS] as const;

/**
 * Maps operations to the list states they observed. A state ID is a version number, or
 * `initial + key` for an empty list.
 */
interface StateLookup {
  /** Returns the state of the list before an append. */
  readonly before: (micro: number) => number;
  /**
   * Returns the list state that a read observed, or {@linkcode NO_INDEX} if nothing was appended to
   * the list afterward.
   */
  readonly seen: (micro: number) => number;
  readonly initial: number;
  readonly writerOf: (state: number) => number;
}

function createStateLookup(transactions: Transactions, orders: ListOrders): StateLookup {
  const { key, version, versions, lists, writer, outcome } = transactions;
  const initial = versions.count;
  return {
    initial,
    before: (micro) => {
      const order = orders.order[key[micro]!]!;
      const rank = orders.rank[version[micro]!] ?? NO_INDEX;
      // An element that was never read must come after every element that was read.
      return order[(rank === NO_INDEX ? order.length : rank) - 1] ?? initial + key[micro]!;
    },
    seen: (micro) => {
      const last = lists[micro]?.at(-1);
      if (last === undefined || last === null) return initial + key[micro]!;
      return versions.known(key[micro]!, last);
    },
    writerOf: (state) => {
      const writtenBy = state < writer.length && state >= 0 ? writer[state]! : NO_INDEX;
      return writtenBy !== NO_INDEX && outcome[writtenBy] !== FAIL ? writtenBy : NO_INDEX;
    },
  };
}

function addEdges(transactions: Transactions, lookup: StateLookup, edges: Edges): void {
  const { count, outcome, start, writes, keys } = transactions;
  const readers = new Groups(lookup.initial + keys.length);
  const followers = new Groups(lookup.initial + keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] === FAIL) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      if (writes[m] === 1) {
        const before = lookup.before(m);
        const writtenBy = lookup.writerOf(before);
        if (writtenBy !== NO_INDEX) edges.link(writtenBy, t, WW);
        followers.add(before, t);
      } else if (outcome[t] === OK) {
        const seen = lookup.seen(m);
        if (seen === NO_INDEX) continue;
        const writtenBy = lookup.writerOf(seen);
        if (writtenBy !== NO_INDEX) edges.link(writtenBy, t, WR);
        readers.add(seen, t);
      }
    }
  }
  readers.join(followers, (before, after) => edges.addAll(before, after, RW));
}

function createReasonFinder(
  transactions: Transactions,
  lookup: StateLookup,
  witnesses: ListWitnesses,
  members: readonly number[],
): FindReason {
  const { start, writes, key, keys, version, versions, lists } = transactions;
  const readOf = (t: number, state: number): readonly Json[] | undefined => {
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      if (writes[m] === 0 && lookup.seen(m) === state) return lists[m] ?? [];
    }
    return undefined;
  };
  return (from, to, relation) => {
    for (let m = start[to]!; m < start[to + 1]!; m++) {
      const appends = writes[m] === 1;
      if (appends === (relation === WR)) continue;
      const state = appends ? lookup.before(m) : lookup.seen(m);
      const read = relation === RW ? readOf(from, state) : undefined;
      if (relation === RW ? read === undefined : lookup.writerOf(state) !== from) continue;
      const isInitial = state >= lookup.initial;
      const value = isInitial ? null : versions.values[state]!;
      if (!appends) return { key: keys[key[m]!]!, value };
      const next = versions.values[version[m]!]!;
      const reason = { key: keys[key[m]!]!, value, next };
      if (read?.length === 0) return reason;
      if (isInitial) return { ...reason, because: "a list that ends with null counts as empty" };
      if (read?.every((element) => !same(element, next)))
        return { ...reason, because: `that read lacks ${formatValue(next)}` };
      return { ...reason, ...witnesses.prove(key[m]!, value, next, members) };
    }
    return undefined;
  };
}

/**
 * Assigns an ID to each read result. Two reads share an ID if and only if they returned equal lists
 * for the same key.
 */
function readStates(
  { key, keys, lists }: Transactions,
  { longest, prefix }: ListOrders,
  nullIsEmpty: boolean,
): { readonly stateOf: (micro: number) => number; readonly states: number } {
  const first = new Int32Array(keys.length + 1);
  for (const [at, list] of longest.entries()) first[at + 1] = first[at]! + list.length + 2;
  let states = first[keys.length]!;
  const incompatibleStates = new Map<string, number>();
  const incompatibleStateOf = new Int32Array(key.length);
  for (let m = 0; m < key.length; m++) {
    if (prefix[m] !== INCOMPATIBLE_READ) continue;
    const name = `${key[m]} ${identity(lists[m]!)}`;
    const known = incompatibleStates.get(name);
    incompatibleStateOf[m] = known ?? states++;
    if (known === undefined) incompatibleStates.set(name, incompatibleStateOf[m]!);
  }
  const stateOf = (micro: number): number => {
    const length = prefix[micro]!;
    if (length === INCOMPATIBLE_READ) return incompatibleStateOf[micro]!;
    const seen = length === NULL_READ && nullIsEmpty ? 0 : length;
    return first[key[micro]!]! + seen + 1;
  };
  return { stateOf, states };
}
