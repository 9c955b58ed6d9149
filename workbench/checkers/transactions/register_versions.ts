/**
 * Infers the order of each register's values, using the same rules as Maelstrom. The initial null
 * comes first, and a value that a transaction writes comes after the value it read
 * (writes-follow-reads).
 *
 * @module
 */
import { components } from "./components.ts";
import type { AnomalyFindings } from "./findings.ts";
import { Edges, WW } from "./graph.ts";
import { formatValues, formatValue } from "./format.ts";
import { NO_INDEX, OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * A transaction's external read of a key (made before writing it) and its final write to that key.
 */
export interface KeyAccess {
  readonly key: number;
  /** The version that was read, or {@linkcode NO_INDEX} if there is none. */
  readonly read: number;
  /**
   * The transaction's final write to the key, as a version index, or {@linkcode NO_INDEX} if it did
   * not write the key.
   */
  readonly written: number;
}

/**
 * Returns the externally visible reads and writes of transaction `t`. Reads are ignored unless the
 * transaction succeeded.
 */
export function externalAccesses(
  { start, writes, key, version, outcome }: Transactions,
  t: number,
): KeyAccess[] {
  const accesses: { key: number; read: number; written: number }[] = [];
  const indexByKey =
    start[t + 1]! - start[t]! > LINEAR_SEARCH_MAX ? new Map<number, number>() : undefined;
  for (let m = start[t]!; m < start[t + 1]!; m++) {
    const name = key[m]!;
    let at =
      indexByKey?.get(name) ??
      (indexByKey ? -1 : accesses.findIndex((access) => access.key === name));
    if (at < 0) {
      at = accesses.length;
      indexByKey?.set(name, at);
      const read = writes[m] === 0 && outcome[t] === OK ? version[m]! : NO_INDEX;
      accesses.push({ key: name, read, written: NO_INDEX });
    }
    if (writes[m] === 1) accesses[at]!.written = version[m]!;
  }
  return accesses;
}

/** Maximum transaction length for which a linear search is faster than a Map lookup. */
const LINEAR_SEARCH_MAX = 16;

/** Pairs of non-null versions in which `before[i]` directly precedes `after[i]`. */
export interface VersionOrder {
  readonly before: readonly number[];
  readonly after: readonly number[];
}

/**
 * Infers the order in which each key's values were written. If the order contains a cycle, reports
 * `cyclic-versions`. Like Elle, it then discards the order of all keys.
 */
export function versionOrder(transactions: Transactions, findings: AnomalyFindings): VersionOrder {
  const { count, outcome, versions, keys, writer } = transactions;
  const before: number[] = [];
  const after: number[] = [];
  const edges = new Edges(versions.count);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (const { read, written } of externalAccesses(transactions, t)) {
      if (read === NO_INDEX || written === NO_INDEX || versions.values[read] === null) continue;
      if (versions.values[written] === null) continue;
      before.push(read);
      after.push(written);
      edges.add(read, written, WW);
    }
  }
  const cycles = components(edges.graph(), WW);
  if (cycles.length === 0) return { before, after };
  for (const cycle of cycles) {
    const at = versions.keyOf[cycle[0]!]!;
    const values = cycle.map((version) => versions.values[version]!);
    const writers = cycle.map((version) => writer[version]!).filter((by) => by !== NO_INDEX);
    findings.add("cyclic-versions", () => ({
      sentence: `The values ${formatValues(values)} of key ${formatValue(keys[at]!)} form a cycle: ${describeVersionCycle(transactions, cycle[0]!)}.`,
      transactions: [...new Set(writers)],
      key: keys[at]!,
      values,
    }));
  }
  return { before: [], after: [] };
}

/** Follows a cycle backward. Each version has one predecessor: the one that its writer read. */
function describeVersionCycle(transactions: Transactions, last: number): string {
  const { versions, writer } = transactions;
  const clauses: string[] = [];
  let version = last;
  do {
    const t = writer[version]!;
    const { read } = externalAccesses(transactions, t).find(
      ({ key }) => key === versions.keyOf[last],
    )!;
    clauses.push(
      `T${t} read ${formatValue(versions.values[read]!)} before it wrote ${formatValue(versions.values[version]!)}`,
    );
    version = read;
  } while (version !== last);
  return clauses.reverse().join("; ");
}
