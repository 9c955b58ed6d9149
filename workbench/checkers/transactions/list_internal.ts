/**
 * Checks the internal consistency of list transactions: reads must agree with the transaction's own
 * earlier reads and appends.
 *
 * @module
 */
import type { Json, CheckMode } from "../history.ts";
import type { AnomalyFindings } from "./findings.ts";
import { isPrefix, same } from "./list_orders.ts";
import { formatValues, formatValue } from "./format.ts";
import { OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/** Expected result of a read: either the exact list or a required suffix. */
interface Expected {
  readonly isExact: boolean;
  readonly elements: readonly Json[];
}

/**
 * Reports these anomalies:
 * - `internal`: a read contradicts the transaction's earlier reads and appends.
 * - `future-read`: a read contains an element that the transaction appends later.
 * - `unseen-own-write` (strict mode only): a read omits an element that the transaction appended,
 *   or does not end with the most recent one.
 */
export function checkListInternal(
  transactions: Transactions,
  mode: CheckMode,
  findings: AnomalyFindings,
): void {
  const { count, outcome, start, key } = transactions;
  const touchedBy = new Int32Array(transactions.keys.length).fill(-1);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    let repeatsKey = false;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      if (touchedBy[key[m]!] === t) repeatsKey = true;
      touchedBy[key[m]!] = t;
    }
    if (!repeatsKey) continue;
    findInternal(transactions, t, mode, findings);
    findFuture(transactions, t, findings);
    if (mode === "strict") findUnseen(transactions, t, findings);
  }
}

function findInternal(
  { start, writes, key, keys, version, versions, lists }: Transactions,
  t: number,
  mode: CheckMode,
  findings: AnomalyFindings,
): void {
  const states = new Map<number, Expected>();
  for (let m = start[t]!; m < start[t + 1]!; m++) {
    const state = states.get(key[m]!);
    if (writes[m] === 1) {
      const element = versions.values[version[m]!]!;
      states.set(key[m]!, {
        isExact: state?.isExact ?? false,
        elements: [...(state?.elements ?? []), element],
      });
      continue;
    }
    const list = lists[m] ?? null;
    if (state !== undefined && !matches(list, state, mode)) {
      const name = keys[key[m]!]!;
      findings.add("internal", () => ({
        sentence:
          `T${t} read ${formatValue(list)} from key ${formatValue(name)}, but given its own earlier reads and appends ` +
          `it should have read ${state.isExact ? "" : "a list that ends with "}${formatValue(state.elements)}.`,
        transactions: [t],
        key: name,
        values: [list, state.elements],
      }));
      return;
    }
    states.set(key[m]!, list === null ? AFTER_NULL : { isExact: true, elements: list });
  }
}

/**
 * Expected state of a list after a read returned null. Strict mode always treats the list as empty.
 * Elle (Jepsen's transaction checker) does so only if the next operation on the list is an append.
 * If it is a read, Elle accepts any result.
 */
const AFTER_NULL: Expected = { isExact: true, elements: [] };

function matches(list: readonly Json[] | null, state: Expected, mode: CheckMode): boolean {
  if (state === AFTER_NULL) return mode === "compat" || (list ?? []).length === 0;
  // Elle rejects null even if an empty list is expected.
  if (list === null && state.isExact && mode === "compat") return false;
  const read = list ?? [];
  const { isExact, elements } = state;
  if (isExact) return read.length === elements.length && isPrefix(read, elements);
  return (
    read.length >= elements.length && isPrefix(read.slice(read.length - elements.length), elements)
  );
}

function findFuture(
  { start, writes, key, keys, version, versions, lists }: Transactions,
  t: number,
  findings: AnomalyFindings,
): void {
  for (let m = start[t]!; m < start[t + 1]!; m++) {
    if (writes[m] === 0) continue;
    const element = versions.values[version[m]!]!;
    for (let earlier = start[t]!; earlier < m; earlier++) {
      if (writes[earlier] === 1 || key[earlier] !== key[m]) continue;
      const list = lists[earlier] ?? [];
      if (!list.some((read) => same(read, element))) continue;
      const name = keys[key[m]!]!;
      findings.add("future-read", () => ({
        sentence: `T${t} read ${formatValue(list)} from key ${formatValue(name)} before its own append of ${formatValue(element)}.`,
        transactions: [t],
        key: name,
        values: [element],
      }));
      return;
    }
  }
}

function findUnseen(
  { start, writes, key, keys, version, versions, lists }: Transactions,
  t: number,
  findings: AnomalyFindings,
): void {
  const appended = new Map<number, Json[]>();
  for (let m = start[t]!; m < start[t + 1]!; m++) {
    const own = appended.get(key[m]!) ?? [];
    if (writes[m] === 1) {
      appended.set(key[m]!, [...own, versions.values[version[m]!]!]);
      continue;
    }
    const list = lists[m] ?? [];
    const missing = own.filter((element) => !list.some((read) => same(read, element)));
    const last = own.at(-1);
    const isNotLast =
      last !== undefined && missing.length === 0 && !same(list.at(-1) ?? null, last);
    if (missing.length === 0 && !isNotLast) continue;
    const name = keys[key[m]!]!;
    findings.add("unseen-own-write", () => ({
      sentence: isNotLast
        ? `T${t} appended ${formatValue(last)} to key ${formatValue(name)} and then read ${formatValue(list)}, which does not end with that element.`
        : `T${t} appended ${formatValues(missing)} to key ${formatValue(name)} and then read ${formatValue(list)}, missing its own write.`,
      transactions: [t],
      key: name,
      values: isNotLast ? [last] : missing,
    }));
    return;
  }
}
