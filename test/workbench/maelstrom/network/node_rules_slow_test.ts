/** Tests that every kind of fault plan rule either affects Maelstrom nodes or is rejected. */
import { describe, expect, it } from "vitest";

import { findUnsupportedRule } from "../../../../workbench/maelstrom/network/node_rules.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  testInVirtualTime,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import type { Rule } from "../../../../lib/faults/plan.ts";
import type { Node, NodeProgram } from "../../../../workbench/node/node.ts";
import { EXAMPLE_ROBOTS, examplePlan } from "../../../support/example_plan.ts";
import { runs } from "../../../support/runs.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "echo",
  nodes: EXAMPLE_ROBOTS,
  rate: 1,
  timeLimitMs: 60_000,
};

function run(
  rules: readonly Rule[],
  program: NodeProgram = timeBroadcaster,
  seed = "1",
): Promise<TestResult> {
  return testInVirtualTime({ plan: { ...PLAN, seed, faults: { rules } }, program });
}

/** Node that sends its local time to all peers every `periodMs`. */
function timeBroadcaster(node: Node, periodMs = 50): void {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
  node.every(periodMs, () => {
    for (const peer of node.peers) node.send(peer, { type: "hello", atMs: node.now() });
  });
}

/**
 * One example of each kind of fault rule. The `carrying` filter is removed because the workbench
 * does not support it.
 */
const EXAMPLES: readonly Rule[] = examplePlan().rules.map((rule) => {
  const { carrying: _, ...rest } = { carrying: undefined, ...rule };
  return rest;
});

describe("fault rule support", () => {
  const rules = EXAMPLES;
  const unsupported = rules.filter(
    (rule) => findUnsupportedRule({ rules: [rule] }, true) !== undefined,
  );

  it("applies every supported kind of fault rule", async () => {
    const forNodes = rules.filter((rule) => !unsupported.includes(rule));
    expect(forNodes.length).toBeGreaterThan(35);
    for (const rule of forNodes) {
      // Only throttling needs heavy traffic in order to fire.
      const periodMs = rule.kind === "throttle" ? 50 : runs(500, 50);
      const { outcome } = await run([rule], (node) => timeBroadcaster(node, periodMs));
      expect(outcome.record.firedCounts).not.toContain(0);
    }
  });

  it("rejects unsupported rules with a one-line reason", () => {
    expect(unsupported.map(({ kind }) => kind)).toEqual([
      "echo",
      "crash-stop",
      "crash-at-claim",
      "crash-at-write",
      "late-start",
      "tick-loss",
      "tick-burst",
      "tick-jitter",
      "claim-reply-loss",
      "claim-delay",
      "store-outage",
      "store-amnesia",
      "write-error",
    ]);
    const ticks: Rule = { kind: "tick-loss", rate: 1 };
    expect(findUnsupportedRule({ rules: [{ kind: "halves" }, ticks] }, true)).toBe(
      "rules[1] (tick-loss) is not supported for nodes: nodes have no ticks",
    );
    const clock: Rule = { kind: "clock-skew", skewMs: 5 };
    expect(findUnsupportedRule({ rules: [clock] }, false)).toMatch(
      /processes use the system clock/,
    );
    const filtered: Rule = { kind: "loss", rate: 1, carrying: "update" };
    expect(findUnsupportedRule({ rules: [filtered] }, true)).toMatch(/filtered by payload type$/);
  });
});

it("produces the same trace for the same plan and seed", async () => {
  const rules = EXAMPLES.filter((rule) => !findUnsupportedRule({ rules: [rule] }, true));
  const once = await run(rules);
  const again = await run(rules);
  const other = await run(rules, undefined, "2");
  expect(again.trace).toBe(once.trace);
  expect(other.trace).not.toBe(once.trace);
});

/**
 * Creates a node program with a persistent start counter. Each start logs the time and the
 * counter's previous value.
 */
function startRecorder(): { program: NodeProgram; generations: string[] } {
  const generations: string[] = [];
  const program: NodeProgram = (node) => {
    generations.push(
      `${node.id} ${Math.round(node.now())} ${[...node.disk.texts("starts")].length}`,
    );
    node.disk.append("starts", "one");
    timeBroadcaster(node);
  };
  return { program, generations };
}

describe("crash rules", () => {
  const window = { robots: ["r1"], everyMs: 100, afterMs: 1000, untilMs: 1100 };

  it("a crash rule restarts the node and preserves its disk", async () => {
    const { program, generations } = startRecorder();
    const { outcome } = await run([{ kind: "crash", downMs: 5000, ...window }], program);
    expect(generations).toHaveLength(6);
    expect(generations[5]).toMatch(/^r1 60\d\d 1$/);
    expect(outcome.record.faultEvents.map(({ f, what }) => `${f}: ${what}`)).toEqual([
      "kill: kill r1",
      "restart: restart r1",
    ]);
  });

  it("a crash-amnesia rule restarts the node with an empty disk", async () => {
    const { program, generations } = startRecorder();
    await run([{ kind: "crash-amnesia", downMs: 5000, ...window }], program);
    expect(generations[5]).toMatch(/^r1 60\d\d 0$/);
  });

  it("a crash-loop rule kills the node again after each restart", async () => {
    const { program, generations } = startRecorder();
    await run([{ kind: "crash-loop", times: 3, downMs: 50, robots: ["r1"] }], program);
    expect(generations.filter((generation) => generation.startsWith("r1"))).toHaveLength(5);
  });

  it("a power-cut rule kills all nodes in a single event", async () => {
    const { program } = startRecorder();
    const rule: Rule = { kind: "power-cut", everyMs: 100, downMs: 200, untilMs: 100 };
    const { outcome } = await run([rule], program);
    expect(outcome.record.faultEvents.map(({ nodes }) => nodes)).toEqual([
      EXAMPLE_ROBOTS,
      EXAMPLE_ROBOTS,
    ]);
  });
});

it("heals partitions at the time limit but keeps random message loss active", async () => {
  const lastReceived = new Map<string, number>();
  const rules: Rule[] = [
    { kind: "mute", robots: ["r1"] },
    { kind: "loss", rate: 1, from: ["r2"] },
  ];
  const plan = { ...PLAN, workload: "g-set", timeLimitMs: 1000, faults: { rules } } as const;
  const { outcome } = await testInVirtualTime({
    plan,
    program: (node) => {
      timeBroadcaster(node);
      node.on<{ atMs: number }>("hello", ({ src, body }) => void lastReceived.set(src, body.atMs));
      node.on("add", () => ({ type: "add_ok" }));
      node.on("read", () => ({ type: "read_ok", value: [] }));
    },
  });
  expect(lastReceived.get("r1")).toBeGreaterThan(1000);
  expect(lastReceived.has("r2")).toBe(false);
  expect(outcome.record.faultEvents).toMatchObject([
    { f: "cut", what: "mute: drop all messages from r1", atNs: 0 },
    { f: "heal", atNs: 1e9 },
  ]);
});

it("applies slow-node delays and clock skew", async () => {
  const times: number[] = [];
  const { outcome } = await run(
    [
      { kind: "slow", delayMs: 30, robots: ["r1"] },
      { kind: "clock-skew", skewMs: 7_200_000, robots: ["r2"] },
    ],
    (node) => {
      timeBroadcaster(node);
      if (node.id === "r2") node.after(100, () => void times.push(node.now()));
    },
  );
  const { quantilesMs } = outcome.latencies[0]!;
  expect([quantilesMs["0.5"], quantilesMs["1"]]).toEqual([0, 30]);
  expect(times).toEqual([7_200_100]);
});
