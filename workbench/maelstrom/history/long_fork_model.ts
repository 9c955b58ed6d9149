/**
 * The `long-fork` model: each key is written once, and reads of several keys must agree on the order
 * of the writes.
 *
 * Jepsen compares pairs of reads of the same keys. Strict mode also checks that the history is
 * serializable, which covers overlapping groups of keys and values that were never committed.
 *
 * @module
 */
import {
  InvalidHistoryError,
  type Json,
  type Operation,
  operationsOf,
} from "../../checkers/history.ts";
import { canonical } from "../../checkers/json_values.ts";
import { checkRwRegister } from "../../checkers/transactions/rw_register.ts";
import { requireWellFormed, stepsOf } from "../../checkers/transactions/well_formed.ts";
import { clipJson } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { toWorkloadResult } from "../workloads/transactions.ts";
import { limitProblems } from "../workloads/verdicts.ts";
import type { HistoryModel } from "./model.ts";

export const LONG_FORK: HistoryModel = {
  options: ["groupSize"],
  check(history, { mode, groupSize, hasTimeout }) {
    const isStrict = mode === "strict";
    const operations = operationsOf(history);
    if (isStrict) requireWellFormed(history, operations, "w");
    const forks = findForks(groupReads(operations, groupSize, isStrict));
    if (forks.length > 0 || !isStrict)
      return {
        valid: forks.length === 0,
        problems: limitProblems("long-fork", forks.length, forks),
      };
    const stepsMax = hasTimeout ? Infinity : undefined;
    return toWorkloadResult(checkRwRegister(history, { mode, models: ["serializable"], stepsMax }));
  },
};

interface GroupRead {
  readonly operation: Operation;
  /** The keys that were read, as JSON. */
  readonly keys: readonly string[];
  /** The keys that had a value. */
  readonly present: ReadonlySet<string>;
}

/**
 * Returns the successful reads.
 *
 * @throws InvalidHistoryError if a key is written twice or a read has the wrong size. Jepsen reports
 *   both as `unknown`. It also ignores mixed transactions, which only strict mode refuses.
 */
function groupReads(
  operations: readonly Operation[],
  groupSize: number | undefined,
  isStrict: boolean,
): GroupRead[] {
  const written = new Set<string>();
  return operations.flatMap((operation): GroupRead[] => {
    const { type, argument, value, invokedAt, completedAt } = operation;
    const [given, at]: [Json, number] =
      type === "ok" ? [value, completedAt] : [argument, invokedAt];
    const invalid = (rule: string) =>
      new InvalidHistoryError(at, `${rule}, got ${clipJson(given)}`);
    const steps = stepsOf(given, "w", false, at);
    const keys = steps.map(([, key]) => canonical(key));
    if (steps.some(([f]) => f === "w")) {
      if (steps.length > 1 && isStrict)
        throw invalid("a write must be the only step of its transaction");
      if (steps.length > 1) return [];
      if (written.has(keys[0]!)) throw invalid("each key must be written only once");
      written.add(keys[0]!);
      return [];
    }
    if (type !== "ok") return [];
    const distinct = [...new Set(keys)].toSorted();
    if (groupSize !== undefined && distinct.length !== groupSize)
      throw invalid(`the group size is ${groupSize}, so a read must have that many keys`);
    const present = new Set(keys.filter((_, index) => steps[index]![2] !== null));
    return [{ operation, keys: distinct, present }];
  });
}

/** Finds reads of the same keys of which each saw a write that the other missed. */
function findForks(reads: readonly GroupRead[]): Anomaly[] {
  const forks: Anomaly[] = [];
  for (const group of Map.groupBy(reads, ({ keys }) => keys.join()).values()) {
    // Without a fork, each read in this order includes everything that the previous one saw.
    group.sort((a, b) => a.present.size - b.present.size);
    for (let at = 1; at < group.length; at++) {
      const a = group[at - 1]!;
      const b = group[at]!;
      const onlyA = [...a.present].find((key) => !b.present.has(key));
      if (onlyA === undefined) continue;
      const onlyB = [...b.present].find((key) => !a.present.has(key));
      const events = [a.operation.completedAt, b.operation.completedAt];
      const what = `the read at event ${a.operation.invokedAt} saw the write of key ${onlyA} but not of key ${onlyB}, and the read at event ${b.operation.invokedAt} saw the opposite`;
      forks.push({ anomaly: "long-fork", what, events });
    }
  }
  return forks;
}
