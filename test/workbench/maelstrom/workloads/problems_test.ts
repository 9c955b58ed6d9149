/**
 * Tests how the echo, unique-ids, set and counter workloads describe the anomalies that they find.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { WorkloadFactory } from "../../../../workbench/maelstrom/workload.ts";
import { broadcast } from "../../../../workbench/maelstrom/workloads/broadcast.ts";
import { gCounter, pnCounter } from "../../../../workbench/maelstrom/workloads/counters.ts";
import { echo } from "../../../../workbench/maelstrom/workloads/echo.ts";
import { gSet } from "../../../../workbench/maelstrom/workloads/g_set.ts";
import { uniqueIds } from "../../../../workbench/maelstrom/workloads/unique_ids.ts";
import { PROBLEMS_MAX } from "../../../../workbench/maelstrom/workloads/verdicts.ts";
import { done } from "../../checkers/oracle.ts";

const checkCompat = (factory: WorkloadFactory, history: readonly HistoryEvent[]) =>
  factory({ ...DEFAULT_PLAN, checkMode: "compat" }).check(history);
const strict = (factory: WorkloadFactory, history: readonly HistoryEvent[]) =>
  factory(DEFAULT_PLAN).check(history);

/** Returns a copy of the history with timestamps that are 250 ms apart. */
const withTimestamps = (history: readonly HistoryEvent[]) =>
  history.map((event, at) => ({ ...event, timeNs: at * 250_000_000 }));

const final = { final: true };
const finalRead = (value: number) => done(1, "read", null, value, "ok", final);

test("reports when a lost element was acknowledged, last read and found missing", () => {
  const history = withTimestamps([
    ...done(0, "broadcast", 7),
    ...done(1, "read", null, [7]),
    ...done(0, "read", null, [7], "ok", final),
    ...done(1, "read", null, [], "ok", final),
  ]);
  const { valid, problems } = checkCompat(broadcast, history);
  expect(valid).toBe(false);
  expect(problems).toEqual([
    {
      anomaly: "lost",
      what:
        "7 was acknowledged to process 0 at 0.250 s, last read by process 0 at 1.000 s, " +
        "and is missing from the read by process 1 at 1.500 s; " +
        "missing from 1 of 2 final reads: process 1",
      events: [0, 1, 4, 6, 7],
      value: 7,
    },
  ]);
});

test("explains a lost element that was acknowledged but never read, or vice versa", () => {
  const never = [...done(0, "add", 7), ...done(0, "read", null, [], "ok", final)];
  expect(checkCompat(gSet, never).problems).toMatchObject([
    {
      what: expect.stringMatching(
        /^7 was acknowledged .* event 1, never read, .*; missing from all final/,
      ),
    },
  ]);
  const seen = [
    ...done(0, "add", 7, 7, "info"),
    ...done(1, "read", null, [7]),
    ...done(1, "read", null, []),
  ];
  expect(checkCompat(gSet, seen).problems).toMatchObject([
    { what: expect.stringMatching(/^7 was first read by process 1 at event 3, .* event 4$/) },
  ]);
});

test("truncates the list of processes whose final read lacks an element", () => {
  const readers = Array.from({ length: 9 }, (_, at) => 8 - at);
  const history = [
    ...done(0, "add", 7),
    ...readers.flatMap((reader) =>
      done(reader, "read", null, reader === 8 ? [7] : [], "ok", final),
    ),
  ];
  expect(checkCompat(gSet, history).problems[0]!.what).toMatch(
    /; missing from 8 of 9 final reads: processes 0, 1, 2, 3, 4 and 3 more$/,
  );
});

test("limits the number of lost elements listed and reports the total", () => {
  const elements = Array.from({ length: 30 }, (_, at) => at);
  const history = [
    ...elements.flatMap((element) => done(0, "add", element)),
    ...done(0, "read", null, []),
  ];
  const { problems } = checkCompat(gSet, history);
  expect(problems.length).toBeLessThanOrEqual(PROBLEMS_MAX + 1);
  expect(problems.at(-1)!.what).toMatch(/^\d+ more \(30 total\)$/);
  expect(problems.at(-1)!.count).toBe(30 - (problems.length - 1));
  expect(new Set(problems.map(({ anomaly }) => anomaly))).toEqual(new Set(["lost"]));
});

test("returns 'unknown' with operation counts if no element becomes stable", () => {
  const { valid, problems } = checkCompat(broadcast, done(0, "broadcast", 1, 1, "info"));
  expect(valid).toBe("unknown");
  const what = "no stable elements: 1 adds invoked, 0 acknowledged, 0 successful reads";
  expect(problems).toEqual([{ anomaly: "nothing-stable", what, events: [] }]);
});

test("strict mode reports set anomalies that compat mode ignores", () => {
  const history = [
    ...done(0, "broadcast", 1),
    ...done(0, "broadcast", 2),
    ...done(1, "broadcast", 3, 3, "fail"),
    ...done(0, "read", null, [1, 1, 2, 9]),
    ...done(0, "read", null, [2]),
    ...done(1, "read", null, [1, 2]),
    ...done(2, "read", null, [2, 1], "ok", final),
    ...done(0, "read", null, [1], "ok", final),
    ...done(1, "read", null, [1, 2, 3], "ok", final),
  ];
  expect(checkCompat(broadcast, history).valid).toBe(true);
  const { valid, results, problems } = strict(broadcast, history);
  expect(valid).toBe(false);
  expect(results).toMatchObject({
    "duplicated-count": 1,
    duplicated: { "1": 2 },
    breaches: { phantom: { count: 1, elements: [9] } },
  });
  const reported = problems.map(({ anomaly, value, events }) => [anomaly, value, events]);
  expect(reported).toEqual([
    ["duplicated", 1, [0, 6, 7]],
    ["phantom", 9, [6, 7]],
    ["forgotten", 1, [0, 7, 8, 9]],
    ["forgotten", 2, [2, 9, 14, 15]],
    ["missing-at-the-end", 2, [2, 3, 14, 15]],
    ["failed-yet-read", 3, [4, 16, 17]],
  ]);
});

test("reports incorrect and missing echo responses", () => {
  const wrong = done(0, "echo", "a", { type: "echo_ok", echo: "b", in_reply_to: 1 });
  const missing = done(1, "echo", "c", "c", "info");
  expect(checkCompat(echo, [...wrong, ...missing]).problems).toMatchObject([
    {
      what: 'process 0 at event 0 sent "a" and got {"type":"echo_ok","echo":"b","in_reply_to":1}',
      events: [0, 1],
      value: "a",
    },
    { what: 'process 1 at event 2 sent "c" and got no response', events: [2, 3] },
  ]);
});

/** Returns the report text for a failed echo operation. */
const describeError = (error: Json, type: "info" | "fail" = "info") => {
  const [invoked, ended] = done(0, "echo", "a", "a", type);
  const { problems } = checkCompat(echo, [invoked!, { ...ended!, error }]);
  return problems[0]!.what.split(" and got ")[1];
};

test("describes the error or timeout that ended an echo operation", () => {
  expect(describeError("net-timeout")).toBe("no response within 5 s");
  expect(describeError(["unknown", "custom"])).toBe('an error with a nonstandard code: "custom"');
  expect(describeError(["not-supported", "echo?"], "fail")).toBe('error 10 not-supported: "echo?"');
});

test("truncates long IDs and event lists when reporting duplicate IDs", () => {
  const id = "x".repeat(10_000);
  const history = Array.from({ length: 500 }, (_, at) => done(at, "generate", null, id)).flat();
  const { valid, problems } = checkCompat(uniqueIds, history);
  expect(valid).toBe(false);
  expect(problems).toHaveLength(1);
  expect(problems[0]!.what).toMatch(
    /^id "x+… was issued 500 times, first to process 0 at event 1, then to process 1 at event 3$/,
  );
  expect(problems[0]!.what.length).toBeLessThan(250);
  expect(problems[0]!.events).toHaveLength(PROBLEMS_MAX);
});

test("reports how many duplicate IDs were omitted from the list", () => {
  const history = Array.from({ length: 200 }, (_, at) => done(0, "generate", null, at % 100));
  const { problems } = checkCompat(uniqueIds, history.flat());
  expect(problems).toHaveLength(PROBLEMS_MAX + 1);
  expect(problems.at(-1)!.what).toBe("90 more (100 total)");
});

test("reports the difference between the final counter value and the expected sum", () => {
  const adds = [...done(0, "add", 4), ...done(0, "add", -1)];
  expect(checkCompat(pnCounter, [...adds, ...finalRead(3)]).problems).toEqual([]);
  expect(checkCompat(pnCounter, [...adds, ...finalRead(1)]).problems).toEqual([
    {
      anomaly: "final-read",
      what: "the final read by process 1 at event 5 returned 1, expected 3 (2 too low)",
      events: [4, 5],
    },
  ]);
  const open = done(2, "add", 4, 4, "info");
  expect(checkCompat(pnCounter, [...adds, ...open, ...finalRead(5)]).problems[0]!.what).toBe(
    "the final read by process 1 at event 7 returned 5, which is not a possible sum of the additions (nearest: 3 or 7)",
  );
});

test("strict mode reports counter anomalies that compat mode ignores", () => {
  const early = [...done(0, "read", null, 5), ...done(0, "add", 1)];
  const good = done(0, "read", null, 1, "ok", final);
  expect(strict(gCounter, [...early, ...good]).problems).toMatchObject([
    { anomaly: "impossible-read", events: [0, 1] },
  ]);
  const open = [
    ...done(0, "add", 1, 1, "info"),
    ...done(1, "read", null, 1, "ok", final),
    ...done(2, "read", null, 0, "ok", final),
  ];
  expect(strict(gCounter, open).problems).toMatchObject([
    {
      anomaly: "diverged",
      what: "the final read by process 2 at event 5 returned 0, but the one by process 1 at event 3 returned 1",
    },
  ]);
  const unanswered = [...done(0, "add", 1), ...done(0, "read", null, null, "info", final)];
  expect(strict(gCounter, unanswered).problems).toMatchObject([{ anomaly: "no-final-read" }]);
  expect(strict(gCounter, done(0, "add", 1))).toMatchObject({
    valid: "unknown",
    problems: [{ anomaly: "no-final-read" }],
  });
  expect(checkCompat(gCounter, unanswered).valid).toBe(true);
});

test("truncates the list of incorrect reads and reports the total", () => {
  const reads = Array.from({ length: 60 }, () => done(0, "read", null, 5)).flat();
  const history = [...reads, ...done(1, "read", null, 2, "ok", final)];
  const { problems } = strict(gCounter, history);
  expect(problems).toHaveLength(PROBLEMS_MAX + 2);
  expect(problems.at(-1)).toMatchObject({
    anomaly: "impossible-read",
    what: "50 more incorrect reads (61 total)",
    count: 50,
  });
});

test("strict mode reports 'unknown' for an empty history and explains why", () => {
  for (const factory of [echo, uniqueIds, broadcast, gSet, gCounter]) {
    const { valid, problems } = strict(factory, []);
    expect(valid).toBe("unknown");
    expect(problems).toHaveLength(1);
  }
});

test("reports a malformed history as a problem instead of throwing", () => {
  for (const factory of [echo, uniqueIds, broadcast, gSet, gCounter, pnCounter]) {
    const { valid, results, problems } = checkCompat(factory, done(0, "read", null).slice(1));
    expect(valid).toBe("unknown");
    const what = "invalid history at event 0: process 0 has no pending operation to complete";
    expect(results).toEqual({ "valid?": "unknown", error: what });
    expect(problems).toEqual([{ anomaly: "unreadable-history", what, events: [] }]);
  }
  const noList = done(0, "read", null, 3);
  const deep = JSON.parse("[".repeat(50_000) + "]".repeat(50_000)) as Json;
  expect(checkCompat(uniqueIds, done(0, "generate", null, deep)).problems).toMatchObject([
    { anomaly: "unreadable-history" },
  ]);
  expect(checkCompat(broadcast, noList).problems[0]!.what).toContain(
    "a successful read must return an array",
  );
});
