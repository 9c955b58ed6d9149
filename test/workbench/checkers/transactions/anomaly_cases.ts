/**
 * Anomaly test cases shared by the list-append and rw-register checkers.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import type { checkListAppend } from "../../../../workbench/checkers/transactions/list_append.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { concurrently, type Micro, serially } from "./histories.ts";

/** An anomaly, a minimal history, the weakest model that forbids it and a model that allows it. */
export type AnomalyCase = [string, HistoryEvent[], ConsistencyModel, ConsistencyModel?];

/**
 * Returns the cases that have the same structure in both workloads.
 *
 * @param w Builds a write.
 * @param r Builds a read that observes `value`, or the initial state if `value` is omitted.
 */
export function commonCases(
  w: (key: string, value: number) => Micro,
  r: (key: string, value?: number) => Micro,
): AnomalyCase[] {
  return [
    ["G1a", concurrently([[w("x", 1)], [r("x", 1)]], [0]), "read-committed", "read-uncommitted"],
    [
      "G1b",
      concurrently([[w("x", 1), w("x", 2)], [r("x", 1)]]),
      "read-committed",
      "read-uncommitted",
    ],
    [
      "G1c",
      concurrently([
        [w("x", 1), r("y", 1)],
        [w("y", 1), r("x", 1)],
      ]),
      "read-committed",
      "read-uncommitted",
    ],
    [
      "G-single-item",
      concurrently([
        [w("x", 1), w("y", 1)],
        [r("x", 1), r("y")],
      ]),
      "consistent-view",
      "cursor-stability",
    ],
    [
      "G2-item",
      concurrently([
        [r("x"), w("y", 1)],
        [r("y"), w("x", 1)],
      ]),
      "repeatable-read",
      "snapshot-isolation",
    ],
    [
      "G-single-item-realtime",
      serially([w("x", 1)], [r("x")]),
      "strong-snapshot-isolation",
      "serializable",
    ],
    [
      "lost-update",
      concurrently([
        [r("x"), w("x", 1)],
        [r("x"), w("x", 2)],
      ]),
      "cursor-stability",
      "read-committed",
    ],
  ];
}

/** Defines one test per case for the given checker. */
export function testAnomalies(check: typeof checkListAppend, cases: readonly AnomalyCase[]): void {
  test.each(cases)(
    "reports %s only under a model that forbids it",
    (name, history, model, weaker) => {
      const result = check(history, { models: [model] });
      expect(Object.keys(result.anomalies)).toContain(name);
      expect(result.valid).toBe(false);
      if (weaker === undefined) return;
      expect(Object.keys(check(history, { models: [weaker] }).anomalies)).not.toContain(name);
    },
  );
}
