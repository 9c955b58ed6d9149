/**
 * Goal: the fault plans of robots strike nodes, too, whatever the kind of the rule, or are refused.
 */
import { describe, expect, it } from "vitest";

import { flawForNodes } from "../../../../coordinator/workbench/network/node_rules.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../../coordinator/workbench/plan.ts";
import { type Tested, testInVirtualTime } from "../../../../coordinator/workbench/run/run_test.ts";
import type { Rule } from "../../../../robots/faults/plan.ts";
import type { Node, NodeProgram } from "../../../../robots/node/node.ts";
import { EXAMPLE_ROBOTS, examplePlan } from "../../../support/example_plan.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "echo",
  nodes: EXAMPLE_ROBOTS,
  rate: 1,
  timeLimitMs: 60_000,
};

function run(rules: readonly Rule[], program: NodeProgram = chat, seed = "1"): Promise<Tested> {
  return testInVirtualTime({ plan: { ...PLAN, seed, faults: { rules } }, program });
}

/** Says something to everybody all the time, and looks at its clock. */
function chat(node: Node): void {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
  node.every(50, () => {
    for (const peer of node.peers) node.send(peer, { type: "hello", atMs: node.now() });
  });
}

/** Examples of all kinds. Nodes' messages are not told apart by what they carry. */
const EXAMPLES: readonly Rule[] = examplePlan().rules.map((rule) => {
  const { carrying: _, ...rest } = { carrying: undefined, ...rule };
  return rest;
});

describe("each kind of rule", () => {
  const rules = EXAMPLES;
  const refused = rules.filter((rule) => flawForNodes({ rules: [rule] }, true) !== undefined);

  it("strikes nodes, or is none for them", async () => {
    const forNodes = rules.filter((rule) => !refused.includes(rule));
    expect(forNodes.length).toBeGreaterThan(35);
    for (const rule of forNodes) {
      const { outcome } = await run([rule]);
      expect(outcome.record.idleRules).toEqual([]);
    }
  });

  it("is refused in one line when it means nothing to them", () => {
    expect(refused.map(({ kind }) => kind)).toEqual([
      "echo",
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
    expect(flawForNodes({ rules: [{ kind: "halves" }, ticks] }, true)).toBe(
      "rules[1] (tick-loss) is not for nodes: they have no ticks",
    );
    const clock: Rule = { kind: "clock-skew", skewMs: 5 };
    expect(flawForNodes({ rules: [clock] }, false)).toMatch(/the clock of this machine/);
    const words: Rule = { kind: "loss", rate: 1, carrying: "update" };
    expect(flawForNodes({ rules: [words] }, true)).toMatch(/by what they carry$/);
  });
});

it("the same plan and seed take the same steps, and others with another seed", async () => {
  const rules = EXAMPLES.filter((rule) => !flawForNodes({ rules: [rule] }, true));
  const [once, again, other] = [
    await run(rules),
    await run(rules),
    await run(rules, undefined, "2"),
  ];
  expect(again.trace).toBe(once.trace);
  expect(other.trace).not.toBe(once.trace);
});

/** When each life of a node began, and how many before it had left a mark on its disk. */
function diary(): { program: NodeProgram; generations: string[] } {
  const generations: string[] = [];
  const program: NodeProgram = (node) => {
    generations.push(
      `${node.id} ${Math.round(node.now())} ${[...node.disk.texts("lives")].length}`,
    );
    node.disk.append("lives", "one");
    chat(node);
  };
  return { program, generations };
}

describe("a crash", () => {
  const window = { robots: ["r1"], everyMs: 100, afterMs: 1000, untilMs: 1100 };

  it("takes a node's memory and leaves its disk", async () => {
    const { program, generations } = diary();
    const { outcome } = await run([{ kind: "crash", downMs: 5000, ...window }], program);
    expect(generations).toHaveLength(6);
    expect(generations[5]).toMatch(/^r1 60\d\d 1$/);
    expect(outcome.record.faultEvents.map(({ f, what }) => `${f}: ${what}`)).toEqual([
      "kill: kill r1",
      "restart: restart r1",
    ]);
  });

  it("with amnesia takes the disk, too", async () => {
    const { program, generations } = diary();
    await run([{ kind: "crash-amnesia", downMs: 5000, ...window }], program);
    expect(generations[5]).toMatch(/^r1 60\d\d 0$/);
  });

  it("in a loop comes again after each start", async () => {
    const { program, generations } = diary();
    await run([{ kind: "crash-loop", times: 3, downMs: 50, robots: ["r1"] }], program);
    expect(generations.filter((generation) => generation.startsWith("r1"))).toHaveLength(5);
  });

  it("of all at once is one event", async () => {
    const { program } = diary();
    const rule: Rule = { kind: "power-cut", everyMs: 100, downMs: 200, untilMs: 100 };
    const { outcome } = await run([rule], program);
    expect(outcome.record.faultEvents.map(({ nodes }) => nodes)).toEqual([
      EXAMPLE_ROBOTS,
      EXAMPLE_ROBOTS,
    ]);
  });
});

it("what cuts nodes off ends with the time limit, and a loss goes on", async () => {
  const heard = new Map<string, number>();
  const rules: Rule[] = [
    { kind: "mute", robots: ["r1"] },
    { kind: "loss", rate: 1, from: ["r2"] },
  ];
  const plan = { ...PLAN, workload: "g-set", timeLimitMs: 1000, faults: { rules } } as const;
  const { outcome } = await testInVirtualTime({
    plan,
    program: (node) => {
      chat(node);
      node.on<{ atMs: number }>("hello", ({ src, body }) => void heard.set(src, body.atMs));
      node.on("add", () => ({ type: "add_ok" }));
      node.on("read", () => ({ type: "read_ok", value: [] }));
    },
  });
  expect(heard.get("r1")).toBeGreaterThan(1000);
  expect(heard.has("r2")).toBe(false);
  expect(outcome.record.faultEvents).toMatchObject([
    { f: "cut", what: "mute: drop all messages from r1", atNs: 0 },
    { f: "heal", atNs: 1e9 },
  ]);
});

it("a slow node answers late, and a clock that is off shows it", async () => {
  const times: number[] = [];
  const { outcome } = await run(
    [
      { kind: "slow", delayMs: 30, robots: ["r1"] },
      { kind: "clock-skew", skewMs: 7_200_000, robots: ["r2"] },
    ],
    (node) => {
      chat(node);
      if (node.id === "r2") node.after(100, () => void times.push(node.now()));
    },
  );
  const { quantilesMs } = outcome.latencies[0]!;
  expect([quantilesMs["0.5"], quantilesMs["1"]]).toEqual([0, 30]);
  expect(times).toEqual([7_200_100]);
});
