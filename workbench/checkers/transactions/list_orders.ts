/**
 * Infers each list's append order from reads. In a valid history, every read of a key is a prefix
 * of the longest read.
 *
 * @module
 */
import type { Json } from "../history.ts";
import { FAIL, NO_INDEX, OK, identity } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";
import { setOrder } from "./visiting_order.ts";

/** Marks a read that returned null. */
export const NULL_READ = -1;
/** Marks a read that is not a prefix of its key's longest observed list. */
export const INCOMPATIBLE_READ = -2;

export interface ListOrders {
  /**
   * The longest list read from each key by a successful transaction. Empty if there was no such
   * read.
   */
  readonly longest: readonly (readonly Json[])[];
  /** For each key, the version numbers of the elements in `longest`, with duplicates removed. */
  readonly read: readonly (readonly number[])[];
  /**
   * Version order of each key. Same as `read`, but a key's only append is included even if it was
   * never read.
   */
  readonly order: readonly (readonly number[])[];
  /** The index of each version in `order`, or {@linkcode NO_INDEX} if it is absent. */
  readonly rank: Int32Array;
  /**
   * The length of the list returned by each successful read. Holds {@linkcode NULL_READ} if the
   * read returned null, or {@linkcode INCOMPATIBLE_READ} if the list is not a prefix of the key's
   * longest list.
   */
  readonly prefix: Int32Array;
}

export function listOrders(transactions: Transactions): ListOrders {
  const { versions } = transactions;
  const longest = longestReads(transactions);
  const prefix = prefixes(transactions, longest);
  if (breakTies(transactions, longest, prefix)) prefix.set(prefixes(transactions, longest));
  const read = longest.map((list, key) => {
    const ids = list.map((element) => versions.of(key, element));
    return new Set(ids).size === ids.length ? ids : [...new Set(ids)];
  });
  const order = read.slice();
  for (const [key, version] of loneAppends(transactions).entries()) {
    if (version >= 0 && read[key]!.length === 0) order[key] = [version];
  }
  const rank = new Int32Array(versions.count).fill(NO_INDEX);
  for (const ids of order) for (const [at, version] of ids.entries()) rank[version] = at;
  return { longest, read, order, rank, prefix };
}

function longestReads({
  count,
  outcome,
  start,
  writes,
  key,
  keys,
  lists,
}: Transactions): (readonly Json[])[] {
  const longest: (readonly Json[])[] = keys.map(() => []);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const list = lists[m];
      if (writes[m] === 1 || !list) continue;
      if (list.length > longest[key[m]!]!.length) longest[key[m]!] = list;
    }
  }
  return longest;
}

/**
 * Chooses one list when several reads of a key tie for longest. To match Elle, it picks the list
 * that comes last in a Clojure set. Updates `longest` and returns whether there were any ties.
 */
function breakTies(
  { count, outcome, start, writes, key, lists }: Transactions,
  longest: (readonly Json[])[],
  prefix: Int32Array,
): boolean {
  const tied = new Set<number>();
  for (const [m, length] of prefix.entries()) {
    if (length === INCOMPATIBLE_READ && lists[m]!.length === longest[key[m]!]!.length)
      tied.add(key[m]!);
  }
  const reads = new Map([...tied].map((at) => [at, new Map<Json, readonly Json[]>()]));
  for (let t = 0; tied.size > 0 && t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const list = lists[m];
      if (writes[m] === 1 || !list || list.length === 0) continue;
      reads.get(key[m]!)?.set(identity(list), list);
    }
  }
  for (const [at, distinct] of reads) {
    const inOrder = setOrder([...distinct.values()]);
    longest[at] = inOrder.findLast((list) => list.length === longest[at]!.length)!;
  }
  return tied.size > 0;
}

/**
 * Finds the keys that were appended to exactly once, ignoring failed appends. Each key's entry is
 * the appended version, -1 if there were no appends, or -2 if there were several.
 */
function loneAppends({
  count,
  outcome,
  start,
  writes,
  key,
  keys,
  version,
}: Transactions): Int32Array {
  const lone = new Int32Array(keys.length).fill(-1);
  for (let t = 0; t < count; t++) {
    if (outcome[t] === FAIL) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      if (writes[m] === 1) lone[key[m]!] = lone[key[m]!] === -1 ? version[m]! : -2;
    }
  }
  return lone;
}

function prefixes(
  { count, outcome, start, writes, key, lists }: Transactions,
  longest: readonly (readonly Json[])[],
): Int32Array {
  const prefix = new Int32Array(key.length).fill(NULL_READ);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const list = lists[m];
      if (writes[m] === 1 || !list) continue;
      prefix[m] = isPrefix(list, longest[key[m]!]!) ? list.length : INCOMPATIBLE_READ;
    }
  }
  return prefix;
}

/** Whether `list` is a prefix of `longer`. */
export function isPrefix(list: readonly Json[], longer: readonly Json[]): boolean {
  if (list.length > longer.length) return false;
  for (let at = 0; at < list.length; at++) if (!same(list[at]!, longer[at]!)) return false;
  return true;
}

export function same(a: Json, b: Json): boolean {
  return a === b || (typeof a === "object" && identity(a) === identity(b));
}
