/**
 * Tests the explanations of incorrect counter reads.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { checkRun } from "../../../../workbench/maelstrom/report/verdict.ts";
import type { MessageEvent, RunRecord } from "../../../../workbench/maelstrom/record/record.ts";
import { reportLines } from "../../../../workbench/maelstrom/report/failure_lines.ts";
import { StaleReadLog } from "../../../../workbench/maelstrom/services/stale_reads.ts";
import { pnCounter } from "../../../../workbench/maelstrom/workloads/counters.ts";
import { testNode } from "../../../../workbench/testing/mod.ts";
import staleCounter from "../broken/g_counter_stale_reads.ts";
import { operation, NO_TRAFFIC, recordOf, messageEvents } from "../fixtures.ts";

/**
 * Returns the report's explanation of an incorrect counter value. Omits the heading and the line
 * showing the read.
 */
function explain(
  history: readonly HistoryEvent[],
  events: readonly MessageEvent[] = [],
  more: Partial<Pick<RunRecord, "faultEvents" | "staleReads">> = {},
): string[] {
  const record = recordOf({ history, plan: { workload: "pn-counter" }, ...more });
  const outcome = checkRun(record, NO_TRAFFIC, pnCounter(record.plan), "0");
  const lines = reportLines(outcome, { messages: () => events }).map(({ text }) => text.trim());
  return lines.slice(
    3,
    lines.findIndex((line) => line.startsWith("operations")),
  );
}

const add = (process: number, atMs: number, delta: number, type: "ok" | "info" = "ok") =>
  operation(process, "add", [atMs, atMs + 1], delta, delta, { type });
const final = (process: number, atMs: number, value: number) =>
  operation(process, "read", [atMs, atMs + 1], null, value, { final: true });

const gossip = (delta: Json) => ({ type: "gossip", delta });

/** The additions total 4, which is the value that n1 should read. */
const adds = [...add(0, 1000, 2), ...add(1, 2000, 5), ...add(2, 3000, -3)];
const good = [...final(0, 20_000, 4), ...final(2, 20_010, 4)];
const summary = [
  "acknowledged: n0 2 (1 addition), n1 5 (1 addition), n2 -3 (1 addition); total 4",
  "other final reads: n0 4, n2 4",
];

test("identifies the dropped message that explains why the final count is too low", () => {
  const history = [...adds, ...good, ...final(1, 20_020, 2)];
  const loss = messageEvents(3, "n0", "n1", 1010, gossip(2), "loss");
  const toOtherNode = messageEvents(4, "n0", "n2", 1010, gossip(2), "loss");
  const other = messageEvents(5, "n2", "n1", 3010, gossip(-3), "loss");
  expect(explain(history, [...loss, ...toOtherNode, ...other])).toEqual([
    ...summary,
    "message n0 -> n1 containing 2 was dropped at 1.011 s",
  ]);
  expect(explain(history)).toEqual(summary);
});

test("traces a double-counted addition to the duplicated message", () => {
  const history = [...adds, ...good, ...final(1, 20_020, 1)];
  const [sent, received] = messageEvents(3, "n2", "n1", 3010, gossip(-3));
  const again = { ...received!, atNs: 3200e6 };
  const duplicated = [sent!, { ...sent!, event: "duplicated" as const }, received!, again];
  const lines = [...summary, "message n2 -> n1 containing -3 was redelivered at 3.200 s"];
  expect(explain(history, duplicated)).toEqual(lines);
  expect(explain(history, duplicated.slice(0, 3))).toEqual(summary);
});

test("does not guess which of several equal additions is missing", () => {
  const many = Array.from({ length: 9 }, (_, at) => add(0, 1000 + 10 * at, 1)).flat();
  const loss = messageEvents(3, "n0", "n1", 1010, gossip(1), "loss");
  expect(explain([...many, ...final(1, 20_000, 8)], loss)).toEqual([
    "acknowledged: n0 9 (9 additions); total 9",
  ]);
});

test("lists indeterminate additions instead of guessing why the total is wrong", () => {
  expect(explain([...add(0, 1000, 2), ...add(2, 3000, 9, "info"), ...final(1, 20_000, 0)])).toEqual(
    [
      "acknowledged: n0 2 (1 addition); total 2",
      "indeterminate additions that may have been applied: 9 at n2 (3.000 s)",
    ],
  );
});

test("reports that a node was killed after acknowledging an addition", () => {
  const faultEvents = [
    { atNs: 4e9, f: "kill" as const, what: "kill n0", nodes: ["n0"] },
    { atNs: 5e9, f: "restart" as const, what: "restart n0", nodes: ["n0"] },
  ];
  expect(explain([...adds, ...good, ...final(1, 20_020, 2)], [], { faultEvents }).at(-1)).toBe(
    "meanwhile: n0 was killed at 4.000 s, restarted at 5.000 s",
  );
});

test("says that seq-kv served an old value, and omits a partition that dropped nothing", async () => {
  const { explanation } = await testNode(staleCounter, {
    workload: "g-counter",
    nodeCount: 3,
    rate: 100,
    timeLimitMs: 5000,
    nemesis: ["partition"],
    nemesisIntervalMs: 500,
  });
  const [, read, expected] = /returned (\d+), expected (\d+)/.exec(explanation)!;
  expect(explanation).toMatch(
    new RegExp(
      `seq-kv served n\\d an old value of key "counter" at .*: ${read} instead of ${expected}`,
    ),
  );
  expect(explanation).not.toMatch(/meanwhile|does not apply/);
  expect(explanation).toMatch(/: 0 between nodes and [\d,]+ with services;/);
  expect(explanation.match(/seq-kv may do so/g)).toHaveLength(1);
});

test("lists an old value once if seq-kv served it repeatedly", () => {
  const log = new StaleReadLog();
  for (let i = 0; i < 6; i++) log.record("n1", "sum", { served: 2, latest: 4 }, 20_020e6);
  const lines = explain([...adds, ...good, ...final(1, 20_020, 2)], [], { staleReads: log.reads });
  expect(lines.filter((line) => line.includes("old value"))).toHaveLength(1);
});

test("blames an old seq-kv value only until the node requests that key again", () => {
  const history = [...adds, ...good, ...final(1, 20_020, 2)];
  const log = new StaleReadLog();
  log.record("n1", "sum", { served: 2, latest: 4 }, 5e9);
  log.record("n0", "sum", undefined, 6e9);
  log.record("n1", "other", undefined, 6e9);
  expect(explain(history, [], { staleReads: log.reads })).toContainEqual(
    expect.stringContaining("2 instead of 4"),
  );
  log.record("n1", "sum", undefined, 7e9);
  expect(explain(history, [], { staleReads: log.reads })).toEqual(summary);
});
