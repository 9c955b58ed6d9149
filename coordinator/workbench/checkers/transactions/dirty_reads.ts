/**
 * Reads of values that must not be visible: of a failed transaction (G1a), of an intermediate state
 * (G1b), or of a value that was never written.
 *
 * @module
 */
import type { Json } from "../history.ts";
import type { AnomalyFindings } from "./findings.ts";
import { abridged } from "./sentences.ts";
import { FAIL, NO_INDEX } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/** Notes `G1a` if the version was written by a transaction that failed. */
export function findAborted(
  { writer, outcome, versions, keys }: Transactions,
  reader: number,
  version: number,
  findings: AnomalyFindings,
): void {
  const by = version === NO_INDEX ? NO_INDEX : (writer[version] ?? NO_INDEX);
  if (by === NO_INDEX || outcome[by] !== FAIL) return;
  const [key, value] = [keys[versions.keyOf[version]!]!, versions.values[version]!];
  findings.add("G1a", () => ({
    sentence: `T${reader} read ${abridged(value)} of key ${abridged(key)}, which T${by} wrote, but T${by} failed.`,
    transactions: [by, reader],
    key,
    values: [value],
  }));
}

/** Notes `G1b` if the version's writer, another transaction, wrote that key again. */
export function findIntermediate(
  { writer, overwritten, versions, keys }: Transactions,
  reader: number,
  version: number,
  findings: AnomalyFindings,
): void {
  const by = version === NO_INDEX ? NO_INDEX : (writer[version] ?? NO_INDEX);
  if (by === NO_INDEX || by === reader || overwritten[version] !== 1) return;
  const [key, value] = [keys[versions.keyOf[version]!]!, versions.values[version]!];
  findings.add("G1b", () => ({
    sentence:
      `T${reader} read key ${abridged(key)} as ${abridged(value)} left it, which T${by} wrote in its middle: ` +
      `T${by} wrote that key again afterwards.`,
    transactions: [by, reader],
    key,
    values: [value],
  }));
}

/** Notes `unwritten-value`: a read of a value that no transaction wrote. */
export function noteUnwritten(
  reader: number,
  key: Json,
  value: Json,
  findings: AnomalyFindings,
): void {
  findings.add("unwritten-value", () => ({
    sentence: `T${reader} read ${abridged(value)} of key ${abridged(key)}, but no transaction ever wrote that.`,
    transactions: [reader],
    key,
    values: [value],
  }));
}

/** Notes the versions that were written more than once; whether there are any. */
export function findWrittenTwice(transactions: Transactions, findings: AnomalyFindings): boolean {
  const { writtenTwice, keys, versions } = transactions;
  for (const [version, first, second] of writtenTwice) {
    const [key, value] = [keys[versions.keyOf[version]!]!, versions.values[version]!];
    findings.add("duplicate-writes", () => ({
      sentence:
        `T${first} and T${second} both wrote ${abridged(value)} to key ${abridged(key)}: the test must never ` +
        `write a value twice because nobody can tell then whose it is.`,
      transactions: first === second ? [first] : [first, second],
      key,
      values: [value],
    }));
  }
  return writtenTwice.length > 0;
}
