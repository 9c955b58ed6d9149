/**
 * Tests results.json against results recorded by Maelstrom.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { availability } from "../../../../workbench/checkers/availability.ts";
import { setFull } from "../../../../workbench/checkers/set_full.ts";
import { asFloat32 } from "../../../../workbench/maelstrom/report/results.ts";
import { checkRun } from "../../../../workbench/maelstrom/report/verdict.ts";
import type { NetCounts } from "../../../../workbench/maelstrom/record/record.ts";
import { recordOf, workloadOf } from "../fixtures.ts";
import { recordedRuns, type RecordedCounts } from "../oracle_runs.ts";

const runs = recordedRuns();

describe("recorded Maelstrom runs", () => {
  test("the fixtures contain more than 40 runs recorded by Maelstrom", () =>
    expect(runs.length).toBeGreaterThan(40));

  test.for(runs)(
    "matches Maelstrom's statistics, availability and message counts for $name",
    (run) => {
      const { history, results: expected } = run;
      const net = {
        all: countsOf(expected.net["all"]!),
        clients: countsOf(expected.net["clients"]!),
        servers: countsOf(expected.net["servers"]!),
      };
      const workload = workloadOf({ unchecked: ["crash"] });
      const actual = checkRun(
        recordOf({ history, plan: { checkMode: "compat" } }),
        net,
        workload,
        "0",
      ).results;
      expect(actual).toMatchObject({
        stats: expected.stats,
        availability: expected.availability,
        net: expected.net,
      });
    },
  );

  const sets = runs.filter(({ results }) => "stable-latencies" in results.workload);

  test.for(sets)(
    "matches Maelstrom's 'stable-latencies' result for $name",
    ({ history, results: { workload } }) => {
      const { stableLatencies } = setFull(history, "compat");
      expect(stableLatencies).toEqual(workload["stable-latencies"]);
    },
  );
});

test("formats availability as a 32-bit float, like Maelstrom", () => {
  expect(asFloat32(2 / 3)).toBe(0.6666667);
  expect(asFloat32(0.1)).toBe(0.1);
  expect(asFloat32(16777216)).toBe(16777216);
  expect(availability([], "compat").okFraction).toBe(1);
});

function countsOf(counts: RecordedCounts): NetCounts {
  return {
    sendCount: counts["send-count"],
    recvCount: counts["recv-count"],
    msgCount: counts["msg-count"],
  };
}
