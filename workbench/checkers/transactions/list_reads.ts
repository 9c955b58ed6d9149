/**
 * Detects invalid list reads. A read is invalid if it returns an element that was aborted, never
 * written or duplicated, or if its order contradicts another read.
 *
 * @module
 */
import type { Json, CheckMode } from "../history.ts";
import { findAborted, findIntermediate, reportUnwritten } from "./dirty_reads.ts";
import type { AnomalyFindings } from "./findings.ts";
import { INCOMPATIBLE_READ } from "./list_orders.ts";
import type { ListOrders } from "./list_orders.ts";
import type { ListWitnesses } from "./list_witnesses.ts";
import { formatValues, formatValue } from "./format.ts";
import { FAIL, INFO, NO_INDEX, OK, identity } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Checks list reads for `G1a`, `G1b`, `duplicate-elements`, `incompatible-order` and
 * `unwritten-value` anomalies. To match Elle, compatibility mode checks only each key's longest
 * read for unwritten values.
 */
export function findListReads(
  transactions: Transactions,
  orders: ListOrders,
  mode: CheckMode,
  findings: AnomalyFindings,
): void {
  const { count, outcome, start, writes, key, keys, lists, versions } = transactions;
  const invalid = orders.longest.map((list, at) => findInvalidElements(transactions, at, list));
  const unreported = new Set(invalid.keys());
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const list = lists[m];
      if (writes[m] === 1 || !list || list.length === 0) continue;
      const at = key[m]!;
      const isIncompatible = orders.prefix[m] === INCOMPATIBLE_READ;
      const { aborted, unwritten, repeatsFrom } = isIncompatible
        ? findInvalidElements(transactions, at, list)
        : invalid[at]!;
      for (const [index, version] of aborted) {
        if (index < list.length) findAborted(transactions, t, version, findings);
      }
      findIntermediate(transactions, t, versions.known(at, list.at(-1)!), findings);
      if (list.length > repeatsFrom) reportDuplicates(t, keys[at]!, list, findings);
      const longest = list.length === orders.longest[at]!.length && !isIncompatible;
      if (mode === "compat" && !(longest && unreported.has(at))) continue;
      for (const [index, value] of unwritten) {
        if (index < list.length) reportUnwritten(t, keys[at]!, value, findings);
      }
      if (longest) unreported.delete(at);
    }
  }
  findIncompatibleOrders(transactions, orders, findings);
}

/**
 * Elements that a read should not have returned: those from aborted transactions, those never
 * written, and duplicates.
 */
interface InvalidElements {
  readonly aborted: readonly (readonly [index: number, version: number])[];
  readonly unwritten: readonly (readonly [index: number, value: Json])[];
  /** Index of the first duplicate element, or Infinity if there is none. */
  readonly repeatsFrom: number;
}

function findInvalidElements(
  { versions, writer, outcome }: Transactions,
  key: number,
  list: readonly Json[],
): InvalidElements {
  const aborted: [number, number][] = [];
  const unwritten: [number, Json][] = [];
  const seen = new Set<Json>();
  let repeatsFrom = Infinity;
  for (const [index, value] of list.entries()) {
    const version = versions.known(key, value);
    const writtenBy = version === NO_INDEX ? NO_INDEX : (writer[version] ?? NO_INDEX);
    if (writtenBy === NO_INDEX) unwritten.push([index, value]);
    else if (outcome[writtenBy] === FAIL) aborted.push([index, version]);
    seen.add(identity(value));
    if (seen.size <= index) repeatsFrom = Math.min(repeatsFrom, index);
  }
  return { aborted, unwritten, repeatsFrom };
}

function reportDuplicates(
  t: number,
  key: Json,
  list: readonly Json[],
  findings: AnomalyFindings,
): void {
  findings.add("duplicate-elements", () => {
    const seen = new Set<Json>();
    const duplicates = list.filter((value) => seen.size === seen.add(identity(value)).size);
    return {
      sentence: `T${t} read ${formatValue(list)} from key ${formatValue(key)}, which contains ${formatValues(duplicates)} more than once.`,
      transactions: [t],
      key,
      values: duplicates,
    };
  });
}

/** Reports `incompatible-order` for reads that are not a prefix of the key's longest read. */
function findIncompatibleOrders(
  transactions: Transactions,
  orders: ListOrders,
  findings: AnomalyFindings,
): void {
  const { count, outcome, start, writes, key, keys, lists } = transactions;
  const longestBy = new Int32Array(keys.length).fill(NO_INDEX);
  const incompatible = new Map<number, { readonly t: number; readonly list: readonly Json[] }>();
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const list = lists[m];
      const at = key[m]!;
      if (writes[m] === 1 || !list) continue;
      const isIncompatible = orders.prefix[m] === INCOMPATIBLE_READ;
      if (isIncompatible && !incompatible.has(at)) incompatible.set(at, { t, list });
      if (!isIncompatible && list.length === orders.longest[at]!.length) longestBy[at] = t;
    }
  }
  for (const [at, { t, list }] of incompatible) {
    const other = longestBy[at]!;
    const longest = orders.longest[at]!;
    findings.add("incompatible-order", () => ({
      sentence: `T${t} read ${formatValue(list)} from key ${formatValue(keys[at]!)} and T${other} read ${formatValue(longest)}: neither is a prefix of the other.`,
      transactions: t === other ? [t] : [t, other],
      key: keys[at]!,
      values: [list, longest],
    }));
  }
}

/**
 * Reports `dirty-update`: a committed transaction appended to a list that contained an aborted
 * write.
 */
export function findDirtyUpdates(
  { keys, writer, outcome, versions }: Transactions,
  orders: ListOrders,
  witnesses: ListWitnesses,
  findings: AnomalyFindings,
): void {
  for (const [at, read] of orders.read.entries()) {
    let failed = NO_INDEX;
    let since: number[] = [];
    for (const version of read) {
      const writtenBy = writer[version] ?? NO_INDEX;
      if (writtenBy === NO_INDEX) continue;
      since.push(version);
      if (outcome[writtenBy] === INFO) continue;
      if (outcome[writtenBy] === FAIL) {
        if (failed === NO_INDEX) since = [version];
        failed = failed === NO_INDEX ? writtenBy : failed;
        continue;
      }
      if (failed !== NO_INDEX) {
        const values = since.map((id) => versions.values[id]!);
        const members = [failed, writtenBy];
        findings.add("dirty-update", () => {
          const { witness } = witnesses.prove(at, values[0]!, values.at(-1)!, members);
          return {
            sentence:
              `Key ${formatValue(keys[at]!)} contained ${formatValue(values)} in this order when T${witness} read it: ` +
              `T${members[0]} appended the first element and failed, but T${writtenBy} appended the last and committed.`,
            transactions: members,
            key: keys[at]!,
            values,
            ...(!members.includes(witness) && { witnesses: [witness] }),
          };
        });
      }
      failed = NO_INDEX;
      since = [version];
    }
  }
}
