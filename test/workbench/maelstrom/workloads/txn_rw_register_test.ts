/**
 * Tests the txn-rw-register workload.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import { txnRwRegister } from "../../../../workbench/maelstrom/workloads/txn_rw_register.ts";
import { done } from "../../checkers/oracle.ts";
import { responderFor, testOperations, testRecorded } from "./transaction_runs.ts";

/** Maps the suffix of a run's name to the consistency model it was checked against. */
const MODELS: readonly (readonly [end: RegExp, model: ConsistencyModel])[] = [
  [/-ru(-lat)?$/, "read-uncommitted"],
  [/-rc(-lat)?$/, "read-committed"],
  [/-ser$/, "serializable"],
  [/./, "strict-serializable"],
];

testRecorded(txnRwRegister, "rw-", (name) => [MODELS.find(([end]) => end.test(name))![1]]);

describe("generator", () => {
  testOperations(txnRwRegister, "w");
});

const REQUESTED = [
  ["r", 1, null],
  ["w", 1, 7],
] as const;
const respondWith = responderFor(txnRwRegister, REQUESTED);

describe("client", () => {
  test.each([[null], [5], ["x"], [[1]]])("accepts a read that returns %j", (read) => {
    const txn = [["r", 1, read], REQUESTED[1]];
    expect(respondWith(txn).done).toEqual({ type: "ok", value: txn });
  });

  test.each<[string, Json]>([
    ["an object", {}],
    ["an extra step", [...REQUESTED, ["r", 2, null]]],
    ["a non-array step", [5, ["w", 1, 7]]],
    [
      "a response that changes the written value",
      [
        ["r", 1, 5],
        ["w", 1, 8],
      ],
    ],
    [
      "a response that changes the written key",
      [
        ["r", 1, 5],
        ["w", 2, 7],
      ],
    ],
    [
      "a read without a value",
      [
        ["r", 1],
        ["w", 1, 7],
      ],
    ],
  ])("rejects %s in strict mode", (_, txn) => {
    expect(() => respondWith(txn, "strict")).toThrow(MalformedResponseError);
  });

  test.each<[string, Json, boolean]>([
    ["reordered steps", [REQUESTED[1], ["r", 1, 7]], true],
    ["a different transaction", [["w", 2, "x"]], true],
    ["an unknown step type", [["append", 1, 7]], false],
    ["a step without a value", [["r", 1]], false],
    ["an object", {}, false],
  ])("compat mode checks only the response format: %s", (_, txn, isAccepted) => {
    if (isAccepted) expect(respondWith(txn).done).toEqual({ type: "ok", value: txn });
    else expect(() => respondWith(txn)).toThrow(MalformedResponseError);
  });
});

test("only strict mode reports a read of a value that was never written", () => {
  const history = [
    ...done(0, "txn", [["w", 1, 7]]),
    ...done(1, "txn", [["r", 1, null]], [["r", 1, 7]]),
    ...done(2, "txn", [["r", 2, null]], [["r", 2, 5]]),
  ];
  const plan: TestPlan = {
    ...DEFAULT_PLAN,
    consistencyModels: ["read-uncommitted"],
    checkMode: "compat",
  };
  expect(txnRwRegister(plan).check(history).valid).toBe(true);
  const strict = txnRwRegister({ ...plan, checkMode: "strict" }).check(history);
  expect(strict.valid).toBe(false);
  expect(strict.problems).toEqual([
    {
      anomaly: "unwritten-value",
      what:
        "T2 read 5 from key 2, but no transaction wrote that value. " +
        "[T2: process 2, events 4 to 5]",
      events: [5],
    },
  ]);
});
