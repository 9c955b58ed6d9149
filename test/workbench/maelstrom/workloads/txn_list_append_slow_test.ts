/**
 * Tests the txn-list-append workload.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import { txnListAppend } from "../../../../workbench/maelstrom/workloads/txn_list_append.ts";
import { done } from "../../checkers/oracle.ts";
import { responderFor, testOperations, testRecorded } from "./transaction_runs.ts";

const MODELS = new Map<string, readonly ConsistencyModel[]>([
  ["la-local-rc", ["read-committed"]],
  ["la-local-ser", ["serializable"]],
]);

testRecorded(txnListAppend, "la-", (name) => MODELS.get(name) ?? ["strict-serializable"]);

describe("generator", () => {
  testOperations(txnListAppend, "append");
});

const REQUESTED = [
  ["r", 1, null],
  ["append", 1, 7],
] as const;
const respondWith = responderFor(txnListAppend, REQUESTED);

describe("client", () => {
  test.each([[null], [[]], [[1, 2]]])("accepts a read that returns %j", (read) => {
    const txn = [["r", 1, read], REQUESTED[1]];
    expect(respondWith(txn)).toEqual({
      requests: [{ type: "txn", txn: REQUESTED }],
      done: { type: "ok", value: txn },
    });
  });

  test.each<[string, Json, string]>([
    ["a non-array", 5, "txn must be an array of the 2 requested steps, got 5"],
    ["a missing step", [["r", 1, null]], "txn must be an array of the 2 requested steps"],
    [
      "a read that returns a number instead of a list",
      [
        ["r", 1, 5],
        ["append", 1, 7],
      ],
      "txn[0][2] must be an array or null, got 5",
    ],
    [
      "a response that changes the appended element",
      [
        ["r", 1, []],
        ["append", 1, 8],
      ],
      'txn[1] must be ["append",1,7] as requested',
    ],
    [
      "a response that changes a key",
      [
        ["r", "1", []],
        ["append", 1, 7],
      ],
      'txn[0] must be ["r",1,…] as requested',
    ],
    [
      "reordered steps",
      [
        ["append", 1, 7],
        ["r", 1, []],
      ],
      'txn[0] must be ["r",1,…] as requested',
    ],
    [
      "a step with an extra item",
      [
        ["r", 1, [], 2],
        ["append", 1, 7],
      ],
      'txn[0] must be ["r",1,…] as requested',
    ],
  ])("rejects %s in strict mode", (_, txn, reason) => {
    expect(() => respondWith(txn, "strict")).toThrow(MalformedResponseError);
    expect(() => respondWith(txn, "strict")).toThrow(reason);
  });

  test("compat mode accepts a well-formed response even if its transaction differs from the one requested", () => {
    const txn = [
      ["append", 2, 8],
      ["r", 1, null],
    ];
    expect(respondWith(txn).done).toEqual({ type: "ok", value: txn });
    expect(() => respondWith([["r", 1, 5]])).toThrow("txn[0][2] must be an array or null, got 5");
    expect(() => respondWith([["w", 1, 5]])).toThrow(
      'must be ["r",key,value] or ["append",key,value]',
    );
  });
});

test("reports a dependency cycle and the indexes of the history events involved", () => {
  const history = [
    ...done(0, "txn", [["append", 1, 7]]),
    ...done(1, "txn", [["r", 1, null]], [["r", 1, []]]),
  ];
  expect(txnListAppend(DEFAULT_PLAN).check(history).problems).toMatchObject([
    {
      anomaly: "G-single-item-realtime",
      commonName: "stale read",
      cycle: [{ relation: "rw" }, { relation: "realtime" }],
      what:
        "T1 read key 1 in its initial state, T0 appended 7 after that; " +
        "T0 completed (event 1) before T1 was invoked (event 2). So T1 precedes itself, a contradiction. " +
        "[T1: process 1, events 2 to 3; T0: process 0, events 0 to 1]",
      events: [1, 3],
    },
  ]);
});

test("identifies the isolation level of a history", () => {
  const history = [
    ...done(0, "txn", [["append", 1, 7]]),
    ...done(1, "txn", [["r", 1, null]], [["r", 1, []]]),
  ];
  expect(txnListAppend(DEFAULT_PLAN).isolation?.(history)).toEqual({
    level: "serializable",
    summary: "serializable; not strict serializable",
  });
});

test("returns 'unknown' when a response does not match the requested operations", () => {
  const requested = [["r", 1, null]];
  const history = [
    { process: 0, type: "invoke" as const, f: "txn", value: requested },
    { process: 0, type: "ok" as const, f: "txn", value: [["append", 1, []]] },
  ];
  const { valid, problems } = txnListAppend({ ...DEFAULT_PLAN, checkMode: "compat" }).check(
    history,
  );
  expect(valid).toBe("unknown");
  expect(problems[0]).toEqual({
    anomaly: "other-steps",
    what:
      "a response's steps differ from the request (allowed only by Maelstrom): " +
      'txn[0] must be ["r",1,…] as requested, got ["append",1,[]]',
    events: [1],
  });
});

test("returns an unknown verdict with a reason when the history is malformed", () => {
  const { valid, problems } = txnListAppend({ ...DEFAULT_PLAN, checkMode: "compat" }).check(
    done(0, "txn", "nonsense"),
  );
  expect(valid).toBe("unknown");
  expect(problems[0]!.what).toContain("invalid history");
});
