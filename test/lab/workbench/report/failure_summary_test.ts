/**
 * Tests the summary lines of the report.
 *
 * @module
 */
import { expect, test } from "vitest";
import { badLinks } from "../../../../lab/workbench/plan.ts";
import { checkRun } from "../../../../lab/workbench/report/verdict.ts";
import type { RunRecord } from "../../../../lab/workbench/record/record.ts";
import { summaryLines } from "../../../../lab/workbench/report/failure_summary.ts";
import { NO_TRAFFIC, recordOf, workloadOf } from "../fixtures.ts";

const row = (label: string, record: RunRecord) =>
  summaryLines(checkRun(record, NO_TRAFFIC, workloadOf(), "0"))
    .find((line) => line.trim().startsWith(label))
    ?.replace(/^ *\w+ +/, "");

test("omits availability when there were no operations", () => {
  expect(row("operations", recordOf())).toBe("none");
});

test("marks nemesis faults that never fired", () => {
  const nemesis = { faults: ["pause", "kill"] as const, intervalMs: 1e9 };
  const short = recordOf({ plan: { nemesis, timeLimitMs: 1000 } });
  expect(row("faults", short)).toBe("pause (not exercised), kill (not exercised)");
});

test("marks fault rules that were never triggered", () => {
  const faults = badLinks(0.05, 0.1);
  const all = "drop 5% of messages, deliver 10% of messages 2 times";
  expect(row("faults", recordOf({ plan: { faults } }))).toBe(all);
  const idle = recordOf({ plan: { faults }, idleRules: faults.rules.slice(1) });
  expect(row("faults", idle)).toBe(`${all} (not exercised)`);
});
