/**
 * Reduces a history to what the exact checks need: the committed transactions, the keys that each
 * one wrote, and the writers that each read saw. An indeterminate transaction counts as committed
 * if one of its writes was read. Otherwise it is omitted, which can only remove constraints.
 *
 * @module
 */
import type { Json, ProcessId } from "../history.ts";
import type { AnomalyFindings } from "./findings.ts";
import { formatValue } from "./format.ts";
import { FAIL, NO_INDEX, OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/** A read of other transactions' writes, or of a key's initial state. */
export interface ExternalRead {
  readonly key: number;
  /** The value that the read returned. */
  readonly value: Json;
  /**
   * The other transactions whose writes the read saw, oldest first. A register has at most one, and
   * the initial state has none.
   */
  readonly sources: readonly number[];
  /** Whether the list that was read ends with the reader's own appends. */
  readonly endsWithOwn: boolean;
}

export interface CommittedTransaction {
  /** The transaction's number in the whole history. */
  readonly id: number;
  readonly process: ProcessId;
  readonly invokedAt: number;
  /** Index of the `ok` event, or Infinity if the transaction is indeterminate. */
  readonly completedAt: number;
  readonly reads: readonly ExternalRead[];
  /** Maps each key that the transaction wrote to the versions it wrote, in order. */
  readonly writes: ReadonlyMap<number, readonly number[]>;
}

/** Committed transactions in invocation order. A read's `sources` are indexes of `transactions`. */
export interface CommittedHistory {
  readonly isList: boolean;
  readonly transactions: readonly CommittedTransaction[];
}

/** The transactions that accessed one key. */
export interface KeyUsage {
  readonly writers: number[];
  /** Maps each writer to the readers of its value. {@linkcode NO_INDEX} is the initial state. */
  readonly readers: Map<number, number[]>;
  /** The first writers of a list, in the order that reads reveal. Empty for a register. */
  revealed: readonly number[];
}

/**
 * Extracts the committed transactions, and reports the reads that no commit order could explain:
 * `future-read`, `incompatible-order` and `misordered-appends`. Writes of failed transactions are
 * skipped, because the caller has already reported them if the consistency model forbids them.
 *
 * Every value that was read must have exactly one writer, and every transaction must see its own
 * writes.
 */
export function committedHistory(
  table: Transactions,
  isList: boolean,
  findings: AnomalyFindings,
): CommittedHistory {
  const { operations, outcome, start, writes, key, keys, version, versions, lists, writer } = table;
  const isCommitted = Array.from(outcome, (code) => code === OK);
  const longest = new Map<number, ListRead>();
  const transactions = operations.map(({ process: client, invokedAt, completedAt }, id) => {
    const reads: ExternalRead[] = [];
    const written = new Map<number, number[]>();
    for (let m = start[id]!; m < start[id + 1]!; m++) {
      const at = key[m]!;
      const own = written.get(at);
      if (writes[m] === 1) written.getOrInsert(at, []).push(version[m]!);
      if (writes[m] === 1 || outcome[id] !== OK || (!isList && own !== undefined)) continue;
      const value = isList ? (lists[m] ?? []) : versions.values[version[m]!]!;
      const elements = isList ? (lists[m] ?? []) : value === null ? [] : [value];
      const seen = elements
        .map((element) => versions.known(at, element))
        .filter((each) => outcome[writer[each]!] !== FAIL);
      if (!isList && seen.length < elements.length) continue;
      const writers = seen.map((each) => writer[each]!);
      for (const source of writers) isCommitted[source] = true;
      if (writers.filter((source) => source === id).length > (own?.length ?? 0)) {
        findings.addViolation("future-read", () => ({
          sentence: `T${id} read ${formatValue(value)} from key ${formatValue(keys[at]!)} before its own write of that value.`,
          transactions: [id],
          key: keys[at]!,
        }));
      }
      if (isList) keepLongest(longest, at, { reader: id, value, seen }, table, findings);
      const sources = writers.filter((source, i) => source !== id && source !== writers[i - 1]);
      reads.push({ key: at, value, sources, endsWithOwn: own !== undefined });
    }
    const end = outcome[id] === OK ? completedAt : Infinity;
    return { id, process: client, invokedAt, completedAt: end, reads, writes: written };
  });
  for (const [at, read] of longest) findMisorderedAppends(at, read, transactions, table, findings);
  const committed = transactions.map(({ id }) => id).filter((id) => isCommitted[id]);
  return restrict({ isList, transactions }, committed);
}

/**
 * Removes all transactions except `members`, which must be sorted, together with their effects on
 * reads. If a history satisfies a consistency model, then so does the result.
 */
export function restrict(history: CommittedHistory, members: readonly number[]): CommittedHistory {
  const { isList } = history;
  if (members.length === history.transactions.length) return history;
  const indexOf = new Map(members.map((member, at) => [member, at]));
  const transactions = members.map((member) => {
    const transaction = history.transactions[member]!;
    const reads: ExternalRead[] = [];
    for (const read of transaction.reads) {
      const sources = read.sources.filter((t) => indexOf.has(t)).map((t) => indexOf.get(t)!);
      if (isList || sources.length === read.sources.length) reads.push({ ...read, sources });
    }
    return { ...transaction, reads };
  });
  return { isList, transactions };
}

/** Indexes a history by key. */
export function usageByKey({ isList, transactions }: CommittedHistory): Map<number, KeyUsage> {
  const usages = new Map<number, KeyUsage>();
  const usageOf = (key: number): KeyUsage =>
    usages.getOrInsertComputed(key, () => ({ writers: [], readers: new Map(), revealed: [] }));
  for (const [t, { reads, writes }] of transactions.entries()) {
    for (const key of writes.keys()) usageOf(key).writers.push(t);
    for (const { key, sources, endsWithOwn } of reads) {
      const usage = usageOf(key);
      usage.readers.getOrInsert(sources.at(-1) ?? NO_INDEX, []).push(t);
      const revealed = endsWithOwn ? [...sources, t] : sources;
      if (isList && revealed.length > usage.revealed.length) usage.revealed = revealed;
    }
  }
  return usages;
}

interface ListRead {
  readonly reader: number;
  readonly value: Json;
  /** The versions in the list, except those of failed transactions. */
  readonly seen: readonly number[];
}

/** Records the longest read of a list, of which all other reads must be prefixes. */
function keepLongest(
  longest: Map<number, ListRead>,
  key: number,
  read: ListRead,
  { keys }: Transactions,
  findings: AnomalyFindings,
): void {
  const other = longest.get(key) ?? read;
  if (read.seen.length >= other.seen.length) longest.set(key, read);
  if (read.seen.every((version, at) => version === (other.seen[at] ?? version))) return;
  findings.addViolation("incompatible-order", () => ({
    sentence: `T${other.reader} read ${formatValue(other.value)} from key ${formatValue(keys[key]!)} and T${read.reader} read ${formatValue(read.value)}: neither is a prefix of the other.`,
    transactions: [...new Set([other.reader, read.reader])],
    key: keys[key]!,
    values: [other.value, read.value],
  }));
}

/** Checks that a list contains each transaction's appends consecutively and in their order. */
function findMisorderedAppends(
  key: number,
  { reader, value, seen }: ListRead,
  transactions: readonly CommittedTransaction[],
  { keys, versions, writer }: Transactions,
  findings: AnomalyFindings,
): void {
  for (let at = 0; at < seen.length;) {
    const source = writer[seen[at]!]!;
    const appended = transactions[source]!.writes.get(key)!;
    if (appended.some((version, offset) => version !== (seen[at + offset] ?? version))) {
      const elements = appended.map((version) => versions.values[version]!);
      findings.addViolation("misordered-appends", () => ({
        sentence: `T${source} appended ${formatValue(elements)} to key ${formatValue(keys[key]!)}, but T${reader} read ${formatValue(value)}, which skips, separates or reorders these elements.`,
        transactions: [...new Set([source, reader])],
        key: keys[key]!,
        values: [elements, value],
      }));
      return;
    }
    at += appended.length;
  }
}
