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

test("shows the hits of a fault rule", () => {
  const record = recordOf({
    plan: { faults: badLinks(0.05, 0) },
    messageHits: new Map([[0, 1200]]),
  });
  expect(row("faults", record)).toBe("drop 5% of messages: hit the workload 1,200 times");
});
