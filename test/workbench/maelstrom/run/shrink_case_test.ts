/** Tests reducing a failing run to a minimal case and saving it as a replay file. */
import { describe, expect, it } from "vitest";

import { parseReplay, replayText } from "../../../../lib/simulation/replay_file.ts";
import { parseExpectations } from "../../../../workbench/maelstrom/expectation.ts";
import { TEST_REPLAY } from "../../../../workbench/maelstrom/run/case_file.ts";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../../workbench/maelstrom/run/run_test.ts";
import { anomalyOf, shrink } from "../../../../workbench/maelstrom/run/shrink_case.ts";
import type { Node } from "../../../../workbench/node/node.ts";
import unreplicated from "../correct/lin_kv.ts";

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

const LIN_KV: TestPlan = {
  ...DEFAULT_PLAN,
  nodes: ["n0", "n1", "n2"],
  concurrency: 6,
  rate: 20,
  timeLimitMs: 10_000,
  seed: "2",
};

/**
 * A deliberately buggy node that sends each element to its peers only once. If a message is
 * dropped, its receiver never gets the element.
 */
function sendOnce(node: Node): void {
  const seen = new Set<unknown>();
  node.on("add", ({ body }) => {
    seen.add(body["element"]);
    for (const peer of node.peers) node.send(peer, { type: "gossip", element: body["element"] });
    return { type: "add_ok" };
  });
  node.on("gossip", ({ body }) => void seen.add(body["element"]));
  node.on("read", () => ({ type: "read_ok", value: [...seen] }));
}

/** A store that refuses every `cas`. */
function withoutCas(node: Node): void {
  const values = new Map<unknown, unknown>();
  node.on("read", ({ body }) => {
    if (!values.has(body["key"])) throw node.error("key-does-not-exist");
    return { type: "read_ok", value: values.get(body["key"]) };
  });
  node.on("write", ({ body }) => {
    values.set(body["key"], body["value"]);
    return { type: "write_ok" };
  });
  node.on("cas", () => {
    throw node.error("temporarily-unavailable");
  });
}

describe("shrink", () => {
  it("reduces a failing run to one operation and one fault", async () => {
    const failed = await testInVirtualTime({ plan: PLAN, program: sendOnce });
    expect(anomalyOf(failed)).toBe("lost");
    const { case: small, tested } = await shrink(failed, { program: sendOnce });
    expect(anomalyOf(tested)).toBe("lost");
    expect(small.script.operations).toHaveLength(1);
    expect(small.plan.latency.meanMs).toBe(0);
    expect(small.plan.delivery).toBe("exact");
    // Either message loss or a partition is enough to reproduce the failure.
    expect(small.script.faultEvents.length + small.plan.faults.rules.length).toBe(1);
    const again = await testInVirtualTime({ ...small, program: sendOnce });
    expect(again.trace).toBe(tested.trace);
  });

  it("shrinks a failing case to one operation by raising the loss rate to 1", async () => {
    const plan: TestPlan = { ...PLAN, nemesis: { faults: [], intervalMs: 1000 } };
    const failed = await testInVirtualTime({ plan, program: sendOnce });
    const { case: small } = await shrink(failed, { program: sendOnce });
    expect(small.plan.faults.rules).toMatchObject([{ kind: "loss", rate: 1 }]);
    expect(small.script.faultEvents).toEqual([]);
    expect(small.script.operations).toHaveLength(1);
  });

  it.each([
    ["no targets", {}],
    ["an availability that it meets", { availability: 0.6 }],
    ["an expectation that it meets", { expectations: parseExpectations("all.msg-count>100") }],
  ])("adds no anomaly to a test with %s", async (_, targets) => {
    const program = unreplicated;
    const failed = await testInVirtualTime({ plan: { ...LIN_KV, ...targets }, program });
    const { case: small, tested } = await shrink(failed, { program });
    for (const { outcome } of [failed, tested])
      expect(outcome.problems).toMatchObject([{ anomaly: "nonlinearizable" }]);
    expect(small.script.operations).toHaveLength(4);
  });

  it("keeps the type of operation that never succeeded", async () => {
    const plan = { ...LIN_KV, nodes: ["n0"], concurrency: 2 };
    const failed = await testInVirtualTime({ plan, program: withoutCas });
    const { tested } = await shrink(failed, { program: withoutCas });
    expect(tested.outcome.problems).toMatchObject([
      { anomaly: "never-ok", what: expect.stringContaining("none of 1 cas operations") },
    ]);
  });

  it("returns the original test case when shrinking runs out of attempts or time", async () => {
    const failed = await testInVirtualTime({ plan: PLAN, program: sendOnce });
    const { case: same, attempts } = await shrink(failed, { program: sendOnce, attemptsMax: 0 });
    expect(attempts).toBe(0);
    expect(same.script).toBe(failed.script);
    const late = await shrink(failed, { program: sendOnce, shouldStop: () => true });
    expect(late.attempts).toBe(0);
  });
});

/** Parses a replay file, throwing if it is invalid. */
function read(text: string) {
  const parsed = parseReplay(text, TEST_REPLAY);
  if (!parsed.ok) throw new Error(parsed.problem);
  return parsed.replay;
}

describe("replay files", () => {
  it("reproduces the same trace after the test case is saved and loaded", async () => {
    const { outcome, script, trace } = await testInVirtualTime({ plan: PLAN, program: sendOnce });
    const { plan } = outcome.record;
    const file = { plan, script, trace, module: "n.ts", anomaly: "lost" };
    const { plan: same, script: steps } = read(replayText(TEST_REPLAY, file));
    expect(same).toEqual(plan);
    const again = await testInVirtualTime({ plan: same, script: steps, program: sendOnce });
    expect(again.trace).toBe(trace);
  });

  it.each([
    ["{", /^invalid JSON/],
    ["{}", /^version must be 2/],
    [`{"version":1,"plan":{},"script":{}}`, /^version must be 2, got 1$/],
    [`{"version":2,"kind":"scenario"}`, /^this file must be opened with hearsay sim --replay$/],
    [`{"version":2,"kind":"test","hearsay":"1"}`, /^trace must be .*, got undefined$/],
  ])("throws a one-line error for an invalid file: %s", (text, expected) => {
    expect(() => read(text)).toThrow(expected);
  });
});
