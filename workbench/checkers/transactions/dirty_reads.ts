/**
 * Detects aborted reads (G1a), intermediate reads (G1b) and reads of values that were never
 * written.
 *
 * @module
 */
import { type CheckMode, InvalidHistoryError, type Json } from "../history.ts";
import type { AnomalyFindings } from "./findings.ts";
import { formatValue } from "./format.ts";
import { FAIL, NO_INDEX } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Reports an aborted read (`G1a`) if the version that `reader` saw was written by a failed
 * transaction.
 */
export function findAborted(
  { writer, outcome, versions, keys }: Transactions,
  reader: number,
  version: number,
  findings: AnomalyFindings,
): void {
  const writtenBy = version === NO_INDEX ? NO_INDEX : (writer[version] ?? NO_INDEX);
  if (writtenBy === NO_INDEX || outcome[writtenBy] !== FAIL) return;
  const key = keys[versions.keyOf[version]!]!;
  const value = versions.values[version]!;
  findings.add("G1a", () => ({
    sentence: `T${reader} read ${formatValue(value)} from key ${formatValue(key)}, which T${writtenBy} wrote, but T${writtenBy} failed.`,
    transactions: [writtenBy, reader],
    key,
    values: [value],
  }));
}

/**
 * Reports an intermediate read (`G1b`): a read of a value that its writer later overwrote in the
 * same transaction.
 */
export function findIntermediate(
  { writer, overwritten, versions, keys }: Transactions,
  reader: number,
  version: number,
  findings: AnomalyFindings,
): void {
  const writtenBy = version === NO_INDEX ? NO_INDEX : (writer[version] ?? NO_INDEX);
  if (writtenBy === NO_INDEX || writtenBy === reader || overwritten[version] !== 1) return;
  const key = keys[versions.keyOf[version]!]!;
  const value = versions.values[version]!;
  findings.add("G1b", () => ({
    sentence:
      `T${reader} read intermediate value ${formatValue(value)} of key ${formatValue(key)}, written by T${writtenBy}: ` +
      `T${writtenBy} later wrote that key again.`,
    transactions: [writtenBy, reader],
    key,
    values: [value],
  }));
}

/** Reports `unwritten-value`: a read of a value that no transaction wrote. */
export function reportUnwritten(
  reader: number,
  key: Json,
  value: Json,
  findings: AnomalyFindings,
): void {
  findings.add("unwritten-value", () => ({
    sentence: `T${reader} read ${formatValue(value)} from key ${formatValue(key)}, but no transaction wrote that value.`,
    transactions: [reader],
    key,
    values: [value],
  }));
}

/**
 * Reports values that were written twice (`duplicate-writes`) and returns whether there were any.
 *
 * @throws InvalidHistoryError instead in strict mode.
 */
export function findDuplicateWrites(
  transactions: Transactions,
  mode: CheckMode,
  findings: AnomalyFindings,
): boolean {
  const { writtenTwice, keys, versions, operations } = transactions;
  for (const [version, first, second] of writtenTwice) {
    const key = keys[versions.keyOf[version]!]!;
    const value = versions.values[version]!;
    if (mode === "strict") {
      const reason = `${formatValue(value)} was already written to key ${formatValue(key)} at event ${operations[first]!.invokedAt}; each write of a key needs a unique value`;
      throw new InvalidHistoryError(operations[second]!.invokedAt, reason);
    }
    findings.add("duplicate-writes", () => ({
      sentence:
        `T${first} and T${second} both wrote ${formatValue(value)} to key ${formatValue(key)}: the test must never ` +
        `write a value twice, because that makes its writer ambiguous.`,
      transactions: first === second ? [first] : [first, second],
      key,
      values: [value],
    }));
  }
  return writtenTwice.length > 0;
}
