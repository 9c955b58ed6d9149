/**
 * Goal: of a long test that failed as little is left as it takes to fail so, and a file says it all.
 */
import { describe, expect, it } from "vitest";

import {
  parseReplay,
  replayText,
} from "../../../../coordinator/simulator/experiment/replay_file.ts";
import { TEST_REPLAY } from "../../../../coordinator/workbench/run/case_file.ts";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../coordinator/workbench/plan.ts";
import { testInVirtualTime } from "../../../../coordinator/workbench/run/run_test.ts";
import { anomalyOf, shrink } from "../../../../coordinator/workbench/run/shrink_case.ts";
import type { Node } from "../../../../robots/node/node.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "g-set",
  nodes: ["n0", "n1", "n2"],
  concurrency: 3,
  rate: 50,
  timeLimitMs: 10_000,
  faults: badLinks(0.1),
  latency: { meanMs: 10, distribution: "uniform" },
  delivery: "maelstrom",
  nemesis: { faults: ["partition", "pause"], intervalMs: 1000 },
};

/** Tells its peers once: what a cut swallows is lost. */
function tellsOnce(node: Node): void {
  const seen = new Set<unknown>();
  node.on("add", ({ body }) => {
    seen.add(body["element"]);
    for (const peer of node.peers) node.send(peer, { type: "tell", element: body["element"] });
    return { type: "add_ok" };
  });
  node.on("tell", ({ body }) => void seen.add(body["element"]));
  node.on("read", () => ({ type: "read_ok", value: [...seen] }));
}

describe("shrinking", () => {
  it("leaves one operation and what makes it fail", async () => {
    const failed = await testInVirtualTime({ plan: PLAN, program: tellsOnce });
    expect(anomalyOf(failed)).toBe("lost");
    const { case: small, tested } = await shrink(failed, { program: tellsOnce });
    expect(anomalyOf(tested)).toBe("lost");
    expect(small.script.operations).toHaveLength(1);
    expect(small.plan.latency.meanMs).toBe(0);
    expect(small.plan.delivery).toBe("exact");
    // Either a lost message or a cut is enough.
    expect(small.script.faultEvents.length + small.plan.faults.rules.length).toBe(1);
    const again = await testInVirtualTime({ ...small, program: tellsOnce });
    expect(again.trace).toBe(tested.trace);
  });

  it("makes sure of losses that happened by chance", async () => {
    const plan: TestPlan = { ...PLAN, nemesis: { faults: [], intervalMs: 1000 } };
    const failed = await testInVirtualTime({ plan, program: tellsOnce });
    const { case: small } = await shrink(failed, { program: tellsOnce });
    expect(small.plan.faults.rules).toMatchObject([{ kind: "loss", rate: 1 }]);
    expect(small.script.faultEvents).toEqual([]);
    expect(small.script.operations).toHaveLength(1);
  });

  it("keeps to its limits", async () => {
    const failed = await testInVirtualTime({ plan: PLAN, program: tellsOnce });
    const { case: same, attempts } = await shrink(failed, { program: tellsOnce, attemptsMax: 0 });
    expect(attempts).toBe(0);
    expect(same.script).toBe(failed.script);
    const late = await shrink(failed, { program: tellsOnce, isLate: () => true });
    expect(late.attempts).toBe(0);
  });
});

/** What a replay file of a test holds. */
function read(text: string) {
  const parsed = parseReplay(text, TEST_REPLAY);
  if (!parsed.ok) throw new Error(parsed.problem);
  return parsed.replay;
}

describe("a case file", () => {
  it("holds all that is needed", async () => {
    const { outcome, script, trace } = await testInVirtualTime({ plan: PLAN, program: tellsOnce });
    const { plan } = outcome.record;
    const file = { plan, script, trace, module: "n.ts", anomaly: "lost" };
    const { plan: same, script: steps } = read(replayText(TEST_REPLAY, file));
    expect(same).toEqual(plan);
    const again = await testInVirtualTime({ plan: same, script: steps, program: tellsOnce });
    expect(again.trace).toBe(trace);
  });

  it("of the first version is read: two numbers for faults, and messages that came when due", () => {
    const { faults: _, delivery: __, ...plan } = PLAN;
    const strikes = [{ atNs: 0, f: "cut", what: "n1 hears nothing of n0", cuts: [["n0", "n1"]] }];
    const old = {
      version: 1,
      hearsay: "0.1.0",
      module: "n.ts",
      anomaly: "lost",
      trace: "0123456789abcdef",
      plan: { ...plan, loss: 0, duplicate: 0.5 },
      script: { operations: [], strikes },
    };
    expect(read(JSON.stringify(old))).toMatchObject({
      plan: { faults: badLinks(0, 0.5), delivery: "exact" },
      script: { faultEvents: strikes },
    });
  });

  it.each([
    ["{", /^it is not JSON/],
    ["{}", /^version must be 2/],
    [`{"version":1,"scenario":{}}`, /^it is one for hearsay sim --replay$/],
    [`{"version":2,"kind":"test","hearsay":"1"}`, /^trace must be .*: got nothing$/],
  ])("that is none is refused in one line: %s", (text, said) => {
    expect(() => read(text)).toThrow(said);
  });
});
