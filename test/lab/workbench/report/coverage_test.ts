/** Tests that the workbench never passes a run that tested nothing. */
import { describe, expect, test } from "vitest";

import { DEFAULT_PLAN, WORKLOADS } from "../../../../lab/workbench/plan.ts";
import { coverageProblems, shareHits } from "../../../../lab/workbench/report/coverage.ts";
import { testInVirtualTime } from "../../../../lab/workbench/run/run_test.ts";
import { trial } from "../parts/trial.ts";
import { NO_EVIDENCE, recordOf, workloadOf } from "../fixtures.ts";
import { recordedRuns } from "../oracle_runs.ts";

const ECHO = { workload: "echo", rate: 10 } as const;
const REQUESTS = "echo generate broadcast add read write cas txn send poll".split(" ");

describe.each(WORKLOADS)("%s", (workload) => {
  test.each([{ rate: 0 }, { timeLimitMs: 0 }])("is not valid with %j", async (change) => {
    const file = `correct/${workload.replaceAll("-", "_")}`;
    const { outcome } = await trial(file, { workload, checkMode: "compat", ...change });
    expect(outcome.valid).not.toBe(true);
  });

  test.each(["fails", "times out"])("is invalid if every request %s", async (behavior) => {
    const { outcome } = await testInVirtualTime({
      plan: { ...DEFAULT_PLAN, workload, nodes: ["n0"], concurrency: 2, timeLimitMs: 3000 },
      program(node) {
        node.on("topology", () => ({ type: "topology_ok" }));
        if (behavior === "times out") for (const type of REQUESTS) node.on(type, () => {});
      },
    });
    expect(outcome.valid).toBe(false);
  });
});

test("a fault rule that starts after the time limit makes the verdict unknown", async () => {
  const faults = { rules: [{ kind: "loss" as const, rate: 1, afterMs: 60_000 }] };
  const { outcome } = await trial("correct/echo", { ...ECHO, faults });
  expect(outcome).toMatchObject({ valid: "unknown", problems: [{ anomaly: "untested" }] });
});

test.each(["kill", "pause"] as const)("%s fires in a test shorter than its interval", async (f) => {
  const nemesis = { faults: [f], intervalMs: 1e9 };
  const { outcome } = await trial("correct/echo", { ...ECHO, nemesis });
  expect(outcome.record.faultEvents[0]).toMatchObject({ f });
});

test("no run recorded by Maelstrom counts as untested", () => {
  const untested = recordedRuns().filter(
    ({ history }) =>
      coverageProblems(recordOf({ history }), workloadOf({ unchecked: ["crash"] }), []).length > 0,
  );
  expect(untested.map(({ name }) => name)).toEqual([]);
});

const run = (hits: number) => ({
  valid: hits > 0 || ("unknown" as const),
  lacksOnlyHits: hits === 0,
  evidence: {
    ...NO_EVIDENCE,
    faults: [{ fault: "kill", hitCount: hits, isMissed: hits === 0 }],
  },
});

test.each([
  [0, "unknown"],
  [3, true],
])(
  "if a fault missed with one seed and had %i hits with another, both are %s",
  (hitCount, valid) => {
    expect(shareHits([run(0), run(hitCount)])).toMatchObject([{ valid }, { valid }]);
  },
);
