/**
 * Checks the internal consistency of register transactions: reads must agree with the transaction's
 * own earlier reads and writes.
 *
 * @module
 */
import type { CheckMode } from "../history.ts";
import type { AnomalyFindings } from "./findings.ts";
import { formatValue } from "./format.ts";
import { OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Reports `internal` (a read differs from the transaction's last read or write of the key) and, in
 * strict mode, `unseen-own-write` (a read differs from its last write). Elle accepts any value
 * after a read of null; strict mode does not.
 */
export function checkRegisterInternal(
  transactions: Transactions,
  mode: CheckMode,
  findings: AnomalyFindings,
): void {
  const { count, outcome, start, writes, key, version, versions, keys } = transactions;
  // Track the last access to each key: the transaction and the version it saw.
  const accessedBy = new Int32Array(keys.length).fill(-1);
  const lastSeen = new Int32Array(keys.length);
  // For each key, track the last transaction that wrote it and the version that it wrote.
  const writtenBy = new Int32Array(keys.length).fill(-1);
  const written = new Int32Array(keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    let isReported = false;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const name = key[m]!;
      const now = version[m]!;
      const isRead = writes[m] === 0;
      const report = (anomaly: string, verb: string, expected: number): void => {
        const value = versions.values[now]!;
        const expectedValue = versions.values[expected]!;
        findings.add(anomaly, () => ({
          sentence: `T${t} ${verb} ${formatValue(expectedValue)} ${verb === "read" ? "from" : "to"} key ${formatValue(keys[name]!)} and then read ${formatValue(value)}.`,
          transactions: [t],
          key: keys[name]!,
          values: [expectedValue, value],
        }));
      };
      const before = lastSeen[name]!;
      const acceptsAny = mode === "compat" && versions.values[before] === null;
      if (isRead && !isReported && accessedBy[name] === t && before !== now && !acceptsAny) {
        const own = writtenBy[name] === t && written[name] === before;
        report("internal", own ? "wrote" : "read", before);
        isReported = true;
      }
      if (isRead && mode === "strict" && writtenBy[name] === t && written[name] !== now) {
        report("unseen-own-write", "wrote", written[name]!);
      }
      accessedBy[name] = t;
      lastSeen[name] = now;
      if (isRead) continue;
      writtenBy[name] = t;
      written[name] = now;
    }
  }
}
