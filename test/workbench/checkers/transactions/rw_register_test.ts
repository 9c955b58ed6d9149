import { describe, expect, test } from "vitest";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { checkRwRegister } from "../../../../workbench/checkers/transactions/rw_register.ts";
import { type AnomalyCase, commonCases, testAnomalies } from "./anomaly_cases.ts";
import { concurrently, type Micro, serially } from "./histories.ts";

const SMALLEST: readonly AnomalyCase[] = [
  ...commonCases(
    (key, value) => ["w", key, value],
    (key, value) => ["r", key, value ?? null],
  ),
  [
    "cyclic-versions",
    concurrently([
      [
        ["r", "x", 1],
        ["w", "x", 2],
      ],
      [
        ["r", "x", 2],
        ["w", "x", 1],
      ],
    ]),
    "read-uncommitted",
  ],
  [
    "PL-1-cycle-exists",
    concurrently([
      [
        ["r", "x", null],
        ["w", "x", 1],
        ["r", "y", 2],
        ["w", "y", 1],
      ],
      [
        ["r", "y", null],
        ["w", "y", 2],
        ["r", "x", 1],
        ["w", "x", 2],
      ],
    ]),
    "read-uncommitted",
  ],
  [
    "internal",
    concurrently([
      [
        ["w", "x", 1],
        ["r", "x", 2],
      ],
      [["w", "x", 2]],
    ]),
    "read-atomic",
    "read-committed",
  ],
];

describe("rw-register", () => {
  testAnomalies(checkRwRegister, SMALLEST);

  test("an empty dependency graph is invalid in compat mode and valid in strict mode", () => {
    const history = serially([["w", "x", 1]]);
    const models: ConsistencyModel[] = ["read-uncommitted"];
    expect(checkRwRegister(history, { models }).valid).toBe(false);
    expect(checkRwRegister(history, { models, mode: "strict" }).valid).toBe(true);
  });

  test("strict mode rejects impossible read results even under read-uncommitted isolation", () => {
    const unseen = concurrently([
      [
        ["w", "x", 1],
        ["r", "x", 2],
      ],
      [["w", "x", 2]],
      [["r", "x", 2]],
    ]);
    const unwritten = concurrently([[["r", "x", 7]], [["r", "y", 1]], [["w", "y", 1]]]);
    const models: ConsistencyModel[] = ["read-uncommitted"];
    for (const [history, name] of [
      [unseen, "unseen-own-write"],
      [unwritten, "unwritten-value"],
    ] as const) {
      expect(checkRwRegister(history, { models }).valid).toBe(true);
      expect(checkRwRegister(history, { models, mode: "strict" }).anomalies).toHaveProperty(name);
    }
  });

  test("strict mode treats an indeterminate write as committed once it is read", () => {
    const history = concurrently([[["w", "x", 1]], [["r", "x", 1]]])
      .slice(0, 2)
      .concat([
        { process: 1, type: "ok", f: "txn", value: [["r", "x", 1]] },
        { process: 2, type: "invoke", f: "txn", value: [["r", "x", null]] },
        { process: 2, type: "ok", f: "txn", value: [["r", "x", null]] },
      ]);
    expect(checkRwRegister(history).valid).toBe(true);
    expect(checkRwRegister(history, { mode: "strict" }).anomalies).toHaveProperty(
      "no-serial-order",
    );
  });
});

test.each([0, 31, 32, 33, 68])(
  "causal consistency rejects a stale read of write %i of 70",
  (stale) => {
    const writes = Array.from({ length: 70 }, (_, value): Micro[] => [["w", "x", value]]);
    const verdictOf = (value: number) => {
      const session = serially(...writes, [["r", "x", value]]).map((event) => ({
        ...event,
        process: 0,
      }));
      return checkRwRegister(session, { mode: "strict", models: ["causal"] }).valid;
    };
    expect([verdictOf(stale), verdictOf(69)]).toEqual([false, true]);
  },
);
