import { describe, expect, test } from "vitest";
import { checkListAppend } from "../../../../workbench/checkers/transactions/list_append.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { type AnomalyCase, commonCases, testAnomalies } from "./anomaly_cases.ts";
import { serially, concurrently } from "./histories.ts";

const SMALLEST: readonly AnomalyCase[] = [
  ...commonCases(
    (key, value) => ["append", key, value],
    (key, value) => ["r", key, value === undefined ? [] : [value]],
  ),
  [
    "G0",
    concurrently([
      [
        ["append", "x", 1],
        ["append", "y", 1],
      ],
      [
        ["append", "x", 2],
        ["append", "y", 2],
      ],
      [
        ["r", "x", [1, 2]],
        ["r", "y", [2, 1]],
      ],
    ]),
    "read-uncommitted",
  ],
  [
    "G-nonadjacent-item",
    concurrently([
      [
        ["append", "a", 1],
        ["append", "d", 1],
      ],
      [
        ["r", "a", [1]],
        ["r", "b", []],
      ],
      [
        ["append", "b", 1],
        ["append", "c", 1],
      ],
      [
        ["r", "c", [1]],
        ["r", "d", []],
      ],
    ]),
    "snapshot-isolation",
    "read-committed",
  ],
  [
    "G0-realtime",
    serially([["append", "x", 1]], [["append", "x", 2]], [["r", "x", [2, 1]]]),
    "strong-read-uncommitted",
    "serializable",
  ],
  [
    "G1c-realtime",
    serially([["r", "x", [1]]], [["append", "x", 1]]),
    "strong-read-committed",
    "serializable",
  ],
  [
    "G-single-item-process",
    serially([["append", "x", 1]], [["r", "x", []]]).map((event) => ({ ...event, process: 0 })),
    "strong-session-snapshot-isolation",
    "serializable",
  ],
  [
    "internal",
    concurrently([
      [
        ["r", "x", [1]],
        ["r", "x", []],
      ],
      [["append", "x", 1]],
    ]),
    "read-atomic",
    "read-committed",
  ],
  [
    "future-read",
    concurrently([
      [
        ["r", "x", [1]],
        ["append", "x", 1],
      ],
    ]),
    "read-committed",
    "read-uncommitted",
  ],
  [
    "duplicate-elements",
    concurrently([[["append", "x", 1]], [["r", "x", [1, 1]]]]),
    "read-uncommitted",
  ],
  [
    "incompatible-order",
    concurrently([
      [["append", "x", 1]],
      [["append", "x", 2]],
      [["r", "x", [1]]],
      [["r", "x", [2]]],
    ]),
    "read-committed",
    "read-uncommitted",
  ],
  [
    "dirty-update",
    concurrently([[["append", "x", 1]], [["append", "x", 2]], [["r", "x", [1, 2]]]], [0]),
    "read-committed",
    "read-uncommitted",
  ],
];

/**
 * Builds a history in which appending 1 fails, appending 2 has an unknown outcome, and a read
 * returns `list`.
 */
const historyWithRead = (list: number[]) =>
  concurrently(
    [[["append", "x", 1]], [["append", "x", 2]], [["append", "x", 3]], [["r", "x", list]]],
    [0],
  ).filter(({ type, process }) => type === "invoke" || process !== 1);

describe("list-append", () => {
  testAnomalies(checkListAppend, SMALLEST);

  test("explains each edge of a cycle", () => {
    const history = SMALLEST.find(([name]) => name === "G-single-item")![1];
    const [found] = checkListAppend(history).anomalies["G-single-item"]!;
    expect(found!.steps).toEqual([
      {
        from: 1,
        to: 0,
        relation: "rw",
        key: "y",
        value: null,
        next: 1,
        sentence: 'T1 read key "y" in its initial state, T0 appended 1 after that',
      },
      {
        from: 0,
        to: 1,
        relation: "wr",
        key: "x",
        value: 1,
        sentence: 'T0 appended 1 (key "x"), which T1 read',
      },
    ]);
    expect(
      found!.transactions.map(({ transaction, invokedAt, completedAt }) => [
        transaction,
        invokedAt,
        completedAt,
      ]),
    ).toEqual([
      [1, 1, 3],
      [0, 0, 2],
    ]);
    expect(JSON.parse(JSON.stringify(found))).toEqual(found);
  });

  test("reports 'dirty-update' only when a successful append builds on a failed append", () => {
    expect(checkListAppend(historyWithRead([1, 2])).anomalies).not.toHaveProperty("dirty-update");
    const [found] = checkListAppend(historyWithRead([1, 2, 3])).anomalies["dirty-update"]!;
    expect(found!.values).toEqual([1, 2, 3]);
  });

  test("returns an unknown verdict if an element is appended twice", () => {
    const result = checkListAppend(concurrently([[["append", "x", 1]], [["append", "x", 1]]]));
    expect([result.valid, Object.keys(result.anomalies)]).toEqual([
      "unknown",
      ["duplicate-writes"],
    ]);
  });

  test("returns the verdict 'unknown' if no transaction depends on another", () => {
    const result = checkListAppend(serially([["append", "x", 1]]), { models: ["serializable"] });
    expect([result.valid, Object.keys(result.anomalies)]).toEqual([
      "unknown",
      ["empty-transaction-graph"],
    ]);
  });

  test("strict mode detects invalid list reads that compat mode accepts", () => {
    const unseen = concurrently([
      [
        ["append", "x", 1],
        ["r", "x", []],
      ],
      [["r", "x", [1]]],
    ]);
    const unwritten = concurrently([
      [["append", "x", 1]],
      [["r", "x", [7]]],
      [["r", "x", [1, 2]]],
      [["append", "x", 2]],
    ]);
    const nullFirst = concurrently([
      [
        ["r", "x", null],
        ["r", "x", [1]],
      ],
      [["append", "x", 1]],
    ]);
    const models: ConsistencyModel[] = ["read-uncommitted"];
    expect(checkListAppend(unseen, { models }).valid).toBe(true);
    expect(checkListAppend(unwritten, { models }).valid).toBe(true);
    expect(checkListAppend(nullFirst, { models: ["read-atomic"] }).anomalies).not.toHaveProperty(
      "internal",
    );
    expect(checkListAppend(unseen, { models, mode: "strict" }).anomalies).toHaveProperty(
      "unseen-own-write",
    );
    expect(checkListAppend(unwritten, { models, mode: "strict" }).anomalies).toHaveProperty(
      "unwritten-value",
    );
    expect(
      checkListAppend(nullFirst, { models: ["read-atomic"], mode: "strict" }).anomalies,
    ).toHaveProperty("internal");
  });

  test("throws on an unsupported micro-operation", () => {
    expect(() =>
      checkListAppend([{ process: 0, type: "invoke", f: "txn", value: [["w", 1, 2]] }]),
    ).toThrow('micro-operation type must be "r" or "append"');
  });
});
