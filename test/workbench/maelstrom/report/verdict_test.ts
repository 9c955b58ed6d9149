/**
 * Tests how the verdict combines checker results, node failures and expectations.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { summaryLines } from "../../../../workbench/maelstrom/report/failure_summary.ts";
import { checkRun } from "../../../../workbench/maelstrom/report/verdict.ts";
import { parseExpectations } from "../../../../workbench/maelstrom/expectation.ts";
import { INTERRUPTED, type RunRecord } from "../../../../workbench/maelstrom/record/record.ts";
import type { Workload } from "../../../../workbench/maelstrom/workload.ts";
import { operation, NO_TRAFFIC, recordOf, workloadOf } from "../fixtures.ts";

const COMPAT = { checkMode: "compat" } as const;

const validHistory = [
  ...operation(0, "broadcast", [0, 1], 7),
  ...operation(1, "read", [2, 3], null, [7]),
];
const crash = {
  node: "n1",
  atNs: 2_500_000_000,
  how: "exit code 1",
  lastLines: ["one", "\u001b[2Jtwo"],
};
const badOutput = { node: "n0", atNs: 1, line: 3, text: "hello\u0007", reason: "invalid JSON" };
const badResponse = {
  node: "n2",
  atNs: 1,
  event: 2,
  request: { type: "read" },
  response: { type: "read_ok" },
  reason: "missing field messages",
};

function check(record: RunRecord, workload: Workload = workloadOf()) {
  const outcome = checkRun(record, NO_TRAFFIC, workload, "1.2.3");
  return { ...outcome, found: outcome.problems.map(({ anomaly }) => anomaly) };
}

test("a run without problems is valid", () => {
  const { valid, found, results } = check(recordOf({ history: validHistory }));
  expect([valid, found]).toEqual([true, []]);
  expect(results).toMatchObject({ "valid?": true, seed: "7", hearsay: "1.2.3", complaints: [] });
});

test("the run inherits an 'invalid' or 'unknown' verdict from the checker", () => {
  const lost = { anomaly: "lost", what: "7 is lost", events: [0], value: 7 };
  const failed = workloadOf({ valid: false, problems: [lost], results: { "lost-count": 1 } });
  expect(check(recordOf({ history: validHistory }), failed)).toMatchObject({
    valid: false,
    problems: [lost],
    results: { workload: { "valid?": false, "lost-count": 1 }, complaints: [lost] },
  });
  expect(check(recordOf(), workloadOf({ valid: "unknown" })).valid).toBe("unknown");
});

test("fails the run if a node crashes and reports that node's last log lines", () => {
  const { valid, problems, results } = check(recordOf({ history: validHistory, crashes: [crash] }));
  expect(valid).toBe(false);
  expect(problems[0]!.what).toBe("n1 exited unexpectedly at 2.500 s: exit code 1");
  expect(results).toMatchObject({
    "crash-count": 1,
    crashes: [{ node: "n1", how: "exit code 1", "last-lines": crash.lastLines }],
  });
});

test("fails the run with a line number and reason if a node prints invalid output", () => {
  const { valid, problems } = check(recordOf({ history: validHistory, badOutput: [badOutput] }));
  expect(valid).toBe(false);
  expect(problems[0]!.what).toBe("line 3 of n0's output: invalid JSON: hello");
});

test("a malformed response invalidates the run only in strict mode", () => {
  const compat = check(
    recordOf({ plan: COMPAT, history: validHistory, badResponses: [badResponse] }),
  );
  expect([compat.valid, compat.found]).toEqual([true, []]);
  expect(compat.results).toMatchObject({ "bad-answer-count": 1 });
  const strict = check(recordOf({ history: validHistory, badResponses: [badResponse] }));
  expect([strict.valid, strict.found]).toEqual([false, ["malformed-answer"]]);
  expect(strict.problems[0]!.events).toEqual([2]);
});

describe("success requirements", () => {
  const history = [...validHistory, ...operation(0, "cas", [4, 5], 1, 1, { type: "fail" })];

  test("fails the run if an operation type never succeeds, unless it is listed in `unchecked`", () => {
    const { valid, problems } = check(recordOf({ history }));
    expect(valid).toBe(false);
    expect(problems).toEqual([
      {
        anomaly: "never-ok",
        what: "none of 1 cas operations succeeded: 1 failed, 0 indeterminate",
        events: [4],
      },
    ]);
    expect(check(recordOf({ history }), workloadOf({ unchecked: ["cas"] })).valid).toBe(true);
  });

  test("if the verdict is unknown, first lists the operation types that never succeeded", () => {
    const refused = history.map((event) =>
      event.type === "fail" ? { ...event, error: ["not-supported", "not now"] } : event,
    );
    const nothing = { anomaly: "nothing-stable", what: "nothing", events: [] };
    const { problems } = check(
      recordOf({ history: refused }),
      workloadOf({ valid: "unknown", problems: [nothing] }),
    );
    expect(problems.map(({ what }) => what)).toEqual([
      'none of 1 cas operations succeeded: 1 ended with error 10 not-supported: "not now"',
      "nothing",
    ]);
  });

  test("unchecked operation types count toward the availability target in compat mode but not in strict mode", () => {
    const workload = workloadOf({ unchecked: ["cas"] });
    const plan = { ...COMPAT, availability: "total" as const };
    const compat = check(recordOf({ plan, history }), workload);
    expect([compat.valid, compat.found]).toEqual([false, ["unavailable"]]);
    expect(compat.problems[0]).toMatchObject({
      what: "2 of 3 operations succeeded, expected all",
      events: [4],
    });
    const strict = { ...plan, checkMode: "strict" as const };
    expect(check(recordOf({ plan: strict, history }), workload).valid).toBe(true);
    const truncated = [
      ...operation(0, "cas", [0, 1], 1, 1, { type: "fail" }),
      ...validHistory.slice(0, 3),
    ];
    const open = check(
      recordOf({ plan: strict, history: truncated }),
      workloadOf({ unchecked: ["cas", "read"] }),
    );
    expect(open.availability.valid).toBe(true);
    const late = check(recordOf({ plan: strict, history: truncated }), workload);
    // The event index refers to the full history, before any operations were filtered out.
    expect(late.problems[0]!.events).toEqual([4]);
  });
});

test("fails the run if an --expect metric is out of bounds or missing", () => {
  const expectations = parseExpectations("p50<400,workload.lost-count=0,latency.max<100");
  const workload = workloadOf({ results: { "stable-latencies": { "0.5": 512 } } });
  const { valid, problems, results } = check(
    recordOf({ plan: { expectations }, history: validHistory }),
    workload,
  );
  expect(valid).toBe(false);
  expect(problems.map(({ what }) => what)).toEqual([
    "expected p50 < 400, got 512",
    "expected workload.lost-count = 0, but this run has no such metric",
  ]);
  expect(results).toMatchObject({
    expectations: [
      { metric: "p50", comparison: "<", bound: 400, actual: 512, "valid?": false },
      { metric: "workload.lost-count", actual: null, "valid?": false },
      { metric: "latency.max", actual: 1, "valid?": true },
    ],
  });
});

test.each([
  [false, true, []],
  [true, "unknown", ["backlog"]],
])("reports a backlog under faults (in the final reads: %s)", (isFinal, valid, found) => {
  const backlog = { what: "possible message flood", isFinal };
  const outcome = check(recordOf({ history: validHistory, backlog }));
  expect([outcome.valid, outcome.found]).toEqual([valid, found]);
  expect(summaryLines(outcome).join("\n").includes(backlog.what)).toBe(!isFinal);
});

describe("aborted runs", () => {
  const expectations = parseExpectations("p50<400");
  const invalid = workloadOf({
    valid: false,
    problems: [{ anomaly: "lost", what: "7", events: [] }],
  });

  test("fails the run and skips metric checks when a node does not start", () => {
    const abortReason = "n1 did not respond to init within 10 s";
    const record = recordOf({ abortReason, plan: { expectations, availability: 1 } });
    const { valid, problems } = check(record, workloadOf({ valid: "unknown" }));
    expect(valid).toBe(false);
    expect(problems).toEqual([{ anomaly: "broken-off", what: abortReason, events: [] }]);
  });

  test("omits values that had no time to spread, but keeps other anomalies", () => {
    const problems = ["lost", "unseen", "phantom"].map((anomaly) => ({
      anomaly,
      what: "7",
      events: [],
    }));
    const results = { "stable-count": 1, "lost-count": 1 };
    const record = recordOf({ abortReason: "all nodes have exited", history: validHistory });
    const outcome = check(record, workloadOf({ valid: false, problems, results }));
    expect([outcome.valid, outcome.found]).toEqual([false, ["broken-off", "phantom"]]);
    expect(summaryLines(outcome).join("\n")).not.toContain("lost");
  });

  test("returns an unknown verdict after an interrupt, even if elements appear to be lost", () => {
    const { valid, found } = check(
      recordOf({ abortReason: INTERRUPTED, plan: { expectations } }),
      invalid,
    );
    expect([valid, found]).toEqual(["unknown", [INTERRUPTED]]);
  });

  test("marks an interrupted run as failed if a node had already crashed", () => {
    const record = recordOf({ abortReason: INTERRUPTED, crashes: [crash] });
    const { valid, found } = check(record, invalid);
    expect([valid, found]).toEqual([false, ["crash", INTERRUPTED]]);
  });
});

test("lists crashes first, then malformed responses, workload anomalies and unmet expectations", () => {
  const record = recordOf({
    plan: { expectations: parseExpectations("p50<1"), availability: "total", checkMode: "strict" },
    history: [...validHistory, ...operation(0, "cas", [4, 5], 1, 1, { type: "fail" })],
    crashes: [crash],
    badOutput: [badOutput],
    badResponses: [badResponse],
  });
  const lost = workloadOf({
    valid: false,
    problems: [{ anomaly: "lost", what: "7", events: [] }],
  });
  expect(check(record, lost).found).toEqual([
    "crash",
    "bad-output",
    "malformed-answer",
    "lost",
    "unavailable",
    "never-ok",
    "expectation",
  ]);
});

test("warns in compat mode if the strict check is inconclusive", () => {
  const problems = [{ anomaly: "undecided", what: "the search reached its limit", events: [] }];
  const record = recordOf({ plan: COMPAT, history: validHistory });
  const strict = workloadOf({ valid: "unknown", problems });
  expect(checkRun(record, NO_TRAFFIC, workloadOf(), "0", strict)).toMatchObject({
    valid: true,
    warning: "strict mode is inconclusive (undecided)",
  });
});
