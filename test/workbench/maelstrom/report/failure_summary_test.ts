/**
 * Tests the summary lines of the report.
 *
 * @module
 */
import { expect, test } from "vitest";
import { badLinks } from "../../../../workbench/maelstrom/plan.ts";
import { checkRun } from "../../../../workbench/maelstrom/report/verdict.ts";
import type { RunRecord } from "../../../../workbench/maelstrom/record/record.ts";
import { summaryLines } from "../../../../workbench/maelstrom/report/failure_summary.ts";
import { NO_TRAFFIC, recordOf, workloadOf } from "../fixtures.ts";

const row = (label: string, record: RunRecord) =>
  summaryLines(checkRun(record, NO_TRAFFIC, workloadOf(), "0"))
    .find((line) => line.trim().startsWith(label))
    ?.replace(/^ *\w+ +/, "");

test("omits availability when there were no operations", () => {
  expect(row("operations", recordOf())).toBe("none");
});

test("shows how many messages a fault rule affected", () => {
  const record = recordOf({
    plan: { faults: badLinks(0.05, 0) },
    affectedCounts: new Map([[0, 1200]]),
    firedCounts: [1200],
    nodeMessageCount: 24_000,
  });
  expect(row("faults", record)).toBe("drop 5% of messages: dropped 1,200 of 24,000 messages");
});

test("ends a pause when its node is killed", () => {
  const faultEvents = (["pause", "kill", "restart"] as const).map((f, at) => ({
    f,
    atNs: at * 1e9,
    what: f,
    nodes: ["n0"],
  }));
  expect(row("faults", recordOf({ faultEvents }))).toBe("pause: fired once, longest outage 1 s");
});
