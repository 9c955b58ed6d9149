/**
 * Tests the text report.
 *
 * @module
 */
import { stripVTControlCharacters } from "node:util";
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import { parseExpectations } from "../../../../workbench/maelstrom/expectation.ts";
import { badLinks } from "../../../../workbench/maelstrom/plan.ts";
import { checkRun } from "../../../../workbench/maelstrom/report/verdict.ts";
import { INTERRUPTED, type RunRecord } from "../../../../workbench/maelstrom/record/record.ts";
import { failureReport } from "../../../../workbench/maelstrom/report/failure_report.ts";
import type { ReportTextOptions } from "../../../../workbench/maelstrom/report/failure_report.ts";
import type { Workload } from "../../../../workbench/maelstrom/workload.ts";
import { operation, NO_TRAFFIC, recordOf, messageEvents, workloadOf } from "../fixtures.ts";

const report = (record: RunRecord, workload: Workload, options: ReportTextOptions = {}): string[] =>
  failureReport(checkRun(record, NO_TRAFFIC, workload, "0"), options)
    .split("\n")
    .slice(0, -1);

const broadcast = { type: "broadcast", message: 7 };
const gossip = { type: "gossip", messages: [7] };

const history = [
  ...operation(0, "broadcast", [10, 12], 7),
  ...operation(1, "read", [9000, 9001], null, [5, 7], { final: true }),
  ...operation(2, "read", [9002, 9003], null, [5], { final: true }),
];
const lost = workloadOf({
  valid: false,
  results: {
    "stable-count": 1,
    "lost-count": 1,
    "stable-latencies": { "0.5": 0, "0.99": 3, "1": 3 },
  },
  problems: [{ anomaly: "lost", what: "7 is gone", events: [0, 1, 4], value: 7 }],
});

/** Returns the report lines that trace how value 7 propagated. */
const path = (
  { faultEvents }: Pick<RunRecord, "faultEvents">,
  ...events: ReturnType<typeof messageEvents>[]
) => {
  const lines = report(recordOf({ history, faultEvents }), lost, { messages: () => events.flat() });
  const from = lines.findIndex((line) => line.includes("received it from a client"));
  return lines
    .slice(
      from,
      lines.findIndex((line) => line.startsWith("  operations")),
    )
    .map((line) => line.trim());
};

test("splits a long description at sentence boundaries but not at an ellipsis", () => {
  const quote = `line 1 of n1's output is no message: Unexpected token 'd', "debug: got"... is not valid JSON`;
  const what = `${quote}; ${"x".repeat(80)}. The end`;
  const problems = [{ anomaly: "bad-output", what, events: [] }];
  const lines = report(recordOf({ history }), workloadOf({ valid: false, problems }));
  const from = lines.findIndex((line) => line.includes("Unexpected token"));
  expect(lines.slice(from, from + 3).map((line) => line.trim())).toEqual([
    `bad-output: ${quote};`,
    `${"x".repeat(80)}.`,
    "The end",
  ]);
});

describe("report for a passing run", () => {
  const plan = { expectations: parseExpectations("ok-count>1"), faults: badLinks(0.05) };
  const record = recordOf({
    history,
    plan,
    firedCounts: [2],
    nodeMessageCount: 40,
    affectedCounts: new Map([[0, 2]]),
  });
  const lines = report(record, workloadOf(), { directory: "store/7" });

  test("starts with the verdict and has fewer than 15 lines", () => {
    expect(lines[0]).toBe("VALID  broadcast on 3 nodes, seed 7");
    expect(lines.length).toBeLessThan(15);
  });

  test("includes the summary metrics", () => {
    expect(lines.slice(1).map((line) => line.trim().replaceAll(/ +/g, " "))).toEqual([
      "operations 3 ok, 0 failed, 0 indeterminate; 100% available",
      "request latency broadcast 2 / 2 / 2, read 1 / 1 / 1 ms (median / p99 / max)",
      "messages 0 per operation: 40 between nodes; 0 with clients",
      "faults drop 5% of messages: dropped 2 of 40 messages",
      "expected ok-count > 1 (3)",
      "files store/7",
    ]);
  });
});

describe("failure report for a lost broadcast value", () => {
  const partition = { faultEvents: [{ atNs: 15e6, f: "cut" as const, what: "n2 is alone" }] };

  const origin = messageEvents(0, "c1", "n0", 10, broadcast);
  const toOne = messageEvents(1, "n0", "n1", 11, gossip);

  test("lists the relevant operations with their process, node and time", () => {
    expect(report(recordOf({ history }), lost).slice(0, 5)).toEqual([
      "INVALID  broadcast on 3 nodes, seed 7",
      "  lost: 7 is gone",
      "    0.010 s  process 0 at n0: broadcast 7 -> ok after 2 ms",
      "    9.002 s  process 2 at n2: read -> ok after 1 ms: [5]",
      "  operations       3 ok, 0 failed, 0 indeterminate; 100% available",
    ]);
  });

  test("for a lost element, lists the nodes it was never sent to", () => {
    expect(path(partition, origin, toOne)).toEqual([
      "n0 received it from a client at 0.011 s",
      "n0 forwarded it to n1 (0.012 s)",
      "it was never sent to n2",
      "7 is missing from the last read at n2 (9.002 s)",
    ]);
  });

  test("reports whether a message was dropped by a partition, dropped at random or still in flight", () => {
    const cut = messageEvents(2, "n0", "n2", 20, gossip, "cut");
    const dropped = [3, 4].map((id) => messageEvents(id, "n1", "n2", 20 + id, gossip, "loss"));
    const inFlight = messageEvents(5, "n1", "n2", 30, gossip).slice(0, 1);
    expect(path(partition, origin, toOne, cut, ...dropped, inFlight)[2]).toBe(
      "n2 never received it: n0 sent it once, dropped by a partition at 0.021 s (n2 is alone); " +
        "n1 sent it 3 times, 2 randomly dropped first at 0.024 s, 1 still in flight when the run ended",
    );
  });

  test("reports a message sent to a node that was down", () => {
    expect(
      path(partition, origin, toOne, messageEvents(2, "n0", "n2", 20, gossip, "down"))[2],
    ).toBe("n2 never received it: n0 sent it once, to a node that was down at 0.021 s");
  });

  test("reports a node that received the element but omitted it from a read", () => {
    expect(
      path(partition, origin, toOne, messageEvents(2, "n0", "n2", 20, gossip)).slice(1),
    ).toEqual([
      "n0 forwarded it to n1 (0.012 s), n2 (0.021 s)",
      "7 is missing from the last read at n2 (9.002 s, despite having received it)",
    ]);
  });

  test("explains that an element was lost because its node was killed", () => {
    const kills = [
      { atNs: 2980e6, f: "kill" as const, what: "kill n2", nodes: ["n2"] },
      { atNs: 4100e6, f: "restart" as const, what: "restart n2", nodes: ["n2"] },
    ];
    const delivered = messageEvents(2, "n0", "n2", 20, gossip);
    const end = (...events: ReturnType<typeof messageEvents>[]) =>
      path({ faultEvents: kills }, origin, toOne, ...events).slice(2);
    expect(end(delivered)).toEqual([
      "7 is missing from the last read at n2 (9.002 s)",
      "n2 received it, was killed at 2.980 s and restarted at 4.100 s without it",
    ]);
    // The kill does not explain the loss if the node received the value again afterward.
    expect(end(delivered, messageEvents(3, "n0", "n2", 5000, gossip))).toEqual([
      "7 is missing from the last read at n2 (9.002 s, despite having received it)",
    ]);
  });

  test("adds a note if no inter-node message contains the lost value", () => {
    expect(
      path(
        partition,
        origin,
        messageEvents(1, "n0", "n1", 11, { type: "gossip", bits: "gA==" }),
      )[1],
    ).toBe("no later message contains it as a JSON value: n1, n2 never received it");
  });
});

test("labels transactions consistently in the diagram and the description", () => {
  const cycle =
    "T0 appended 1 (key 9), T1 appended 2 after it; T1 appended 3 (key 8), T0 appended 4 after it. So T0 precedes itself, a contradiction. [T0: process 0, events 0 to 2; T1: process 1, events 1 to 3]";
  const a = operation(0, "txn", [0, 2], [["append", 9, 1]]);
  const b = operation(1, "txn", [1, 3], [["append", 8, 3]], [["append", 8, 3]], { type: "info" });
  const workload = workloadOf({
    valid: false,
    problems: [{ anomaly: "G0", what: cycle, events: [2, 3] }],
  });
  const record = recordOf({
    plan: { workload: "txn-list-append" },
    history: [a[0]!, b[0]!, a[1]!, b[1]!],
  });
  expect(report(record, workload).slice(1, 7)).toEqual([
    "  G0: T0 appended 1 (key 9), T1 appended 2 after it;",
    "    T1 appended 3 (key 8), T0 appended 4 after it.",
    "    So T0 precedes itself, a contradiction.",
    "    p0 n0  |T0 append 9 1|",
    "    p1 n1   |T1 append 8 3 ?…",
    "    starting at 0.000 s",
  ]);
});

test("shows a crashed node's last log lines without terminal control codes", () => {
  const crashes = [
    {
      node: "n1",
      atNs: 5e9,
      how: "exit code 1",
      lastLines: ["Trace\n  at x", "\u001b[2Jbye\u0007"],
    },
  ];
  const lines = report(recordOf({ history, crashes }), workloadOf());
  expect(lines.slice(1, 5)).toEqual([
    "  crash: n1 exited unexpectedly at 5.000 s: exit code 1",
    "    | Trace",
    "    |   at x",
    "    | bye",
  ]);
});

test("shows one problem each for the first three anomaly types and counts the rest", () => {
  const problems = ["lost", "lost", "lost", "stale", "phantom", "forgotten"].map((anomaly) => ({
    anomaly,
    what: "x",
    events: [],
    ...(anomaly === "forgotten" ? { count: 92 } : {}),
  }));
  const lines = report(recordOf({ history }), workloadOf({ valid: false, problems }));
  expect(lines.slice(1, 5)).toEqual([
    "  lost: x",
    "  stale: x",
    "  phantom: x",
    "  also in results.json: 2 more lost, 92 forgotten",
  ]);
});

test("explains why the verdict is unknown", () => {
  expect(report(recordOf({ history, abortReason: INTERRUPTED }), lost).slice(0, 2)).toEqual([
    "UNKNOWN  broadcast on 3 nodes, seed 7",
    "  interrupted: the test was interrupted",
  ]);
  expect(report(recordOf({ history }), workloadOf({ valid: "unknown", problems: [] }))[0]).toBe(
    "UNKNOWN  broadcast on 3 nodes, seed 7: " +
      "no violations found, but too little evidence to confirm correctness",
  );
});

test("uses color only when requested", () => {
  const outcome = checkRun(recordOf({ history }), NO_TRAFFIC, lost, "0");
  const plain = failureReport(outcome);
  const colored = failureReport(outcome, { color: true });
  expect(stripVTControlCharacters(plain)).toBe(plain);
  expect(colored).not.toBe(plain);
  expect(stripVTControlCharacters(colored)).toBe(plain);
});

/** Builds a fault event for one node. */
const fault = (atMs: number, f: "kill" | "restart" | "pause" | "resume", node: string) => ({
  atNs: atMs * 1e6,
  f,
  what: `${f} ${node}`,
  nodes: [node],
});

test("lists the faults that affected the nodes during an anomaly", () => {
  const workload = workloadOf({
    valid: false,
    problems: [{ anomaly: "nonlinearizable", what: "key 0: lost", events: [0, 2] }],
  });
  const register = [
    ...operation(0, "write", [1000, 1002], [0, 1]),
    ...operation(1, "read", [6000, 6001], [0, null], [0, 0]),
  ];
  const meanwhile = (faultEvents: RunRecord["faultEvents"], crashes: RunRecord["crashes"] = []) =>
    report(recordOf({ history: register, faultEvents, crashes }), workload).filter((line) =>
      line.includes("meanwhile"),
    );
  expect(
    meanwhile([
      fault(500, "pause", "n0"),
      fault(900, "resume", "n0"),
      fault(3200, "kill", "n0"),
      fault(3300, "kill", "n2"),
      fault(3400, "pause", "n0"),
      fault(3500, "resume", "n0"),
      fault(4100, "restart", "n0"),
      fault(4200, "pause", "n1"),
      {
        atNs: 5e9,
        f: "cut",
        what: "one: n1 | n0 n2",
        cuts: [["n1", "n0"]],
      },
      fault(7000, "resume", "n1"),
      { atNs: 8e9, f: "heal", what: "network healed" },
      fault(9000, "kill", "n1"),
    ]),
  ).toEqual([
    "    meanwhile: n0 was killed at 3.200 s, restarted at 4.100 s; " +
      "n1 was paused at 4.200 s, resumed at 7.000 s; " +
      "the network was partitioned at 5.000 s (one: n1 | n0 n2), healed at 8.000 s",
  ]);
  const manyFaults = Array.from({ length: 6 }, (_, at) => [
    fault(2000 + 100 * at, "kill", "n0"),
    fault(2050 + 100 * at, "restart", "n0"),
  ]);
  expect(meanwhile(manyFaults.flat())[0]).toMatch(/2\.300 s.*; and 2 more faults$/);
  expect(meanwhile([fault(500, "kill", "n0"), fault(600, "restart", "n0")])).toEqual([]);
  expect(meanwhile([fault(2000, "pause", "n1"), fault(3000, "resume", "n1")])).toEqual([]);
  const crash = { node: "n1", atNs: 2e9, how: "exit code 1", lastLines: [] };
  expect(meanwhile([], [crash])).toEqual(["    meanwhile: n1 crashed at 2.000 s"]);
});

test("shows the error that ended an operation", () => {
  expect(outcomeOf(["key-does-not-exist", "no 7"], "fail")).toBe(
    'fail after 2 ms: error 20 key-does-not-exist: "no 7"',
  );
  expect(outcomeOf(["unknown", "custom"])).toBe(
    'info after 2 ms: an error with a nonstandard code: "custom"',
  );
  expect(outcomeOf(["timeout", null])).toBe("info after 2 ms: error 0 timeout");
  expect(outcomeOf(["malformed-answer", "value must be there"])).toBe(
    "info after 2 ms: a malformed response: value must be there",
  );
  expect(outcomeOf("net-timeout")).toBe("info after 2 ms: a timeout");
});

/** Returns the outcome part of the report line for an operation that ended with `error`. */
function outcomeOf(error: Json, type: "fail" | "info" = "info"): string | undefined {
  const [invoked, ended] = operation(0, "read", [0, 2], null, null, { type });
  const workload = workloadOf({
    valid: false,
    problems: [{ anomaly: "x", what: "x", events: [0] }],
  });
  return report(recordOf({ history: [invoked!, { ...ended!, error }] }), workload)[2]!.split(
    "-> ",
  )[1];
}
