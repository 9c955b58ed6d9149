/**
 * Tests connectivity under each kind of random partition.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Rule, ShapeRule } from "../../../lib/faults/plan.ts";
import { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { BYTES } from "../../support/fault_outcomes.ts";

function robotsOf(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `r${i + 1}`);
}

/** Maps each robot to the robots it can receive from at `atMs`, including itself. */
function connectivity(
  rule: Rule,
  robots: readonly string[],
  atMs = 0,
  injector = new FaultInjector({ rules: [rule] }, "7", robots),
): Map<string, string> {
  const receives = (to: string, from: string) =>
    from === to || injector.decide(from, to, atMs, BYTES).kind === "pass";
  return new Map(robots.map((to) => [to, robots.filter((from) => receives(to, from)).join(" ")]));
}

/** Returns the distinct groups of connected robots, largest last. */
function groupsOf(senders: Map<string, string>): string[] {
  return [...new Set(senders.values())].sort((a, b) => a.length - b.length);
}

function sizesOf(senders: Map<string, string>): number[] {
  return [...senders.values()].map((group) => group.split(" ").length).sort((a, b) => a - b);
}

const TEN = robotsOf(10);

describe("halves", () => {
  test.each([2, 3, 5, 10, 11])("splits %i robots into two groups of nearly equal size", (count) => {
    const groups = groupsOf(connectivity({ kind: "halves" }, robotsOf(count)));
    expect(groups.map((group) => group.split(" ").length).sort((a, b) => a - b)).toEqual([
      Math.floor(count / 2),
      Math.ceil(count / 2),
    ]);
    expect(groups.join(" ").split(" ").sort()).toEqual(robotsOf(count).sort());
  });

  test("reshuffles the partition only if everyMs is set", () => {
    expect(connectivity({ kind: "halves" }, TEN, 100_000)).toEqual(
      connectivity({ kind: "halves" }, TEN, 0),
    );
    const rule: Rule = { kind: "halves", everyMs: 100 };
    const at = (atMs: number) => groupsOf(connectivity(rule, TEN, atMs)).join(" | ");
    const partitions = [0, 100, 200, 300, 400].map(at);
    expect(new Set(partitions).size).toBe(5);
    expect(at(199)).toBe(partitions[1]);
  });

  test("computes the same partition regardless of query order or rule start time", () => {
    const rule: Rule = { kind: "halves", everyMs: 100 };
    const injector = new FaultInjector({ rules: [rule] }, "7", TEN);
    const forward = [0, 100, 200].map((atMs) => connectivity(rule, TEN, atMs, injector));
    const back = [200, 100, 0].map((atMs) => connectivity(rule, TEN, atMs, injector));
    expect(back.toReversed()).toEqual(forward);
    expect(connectivity({ ...rule, afterMs: 150 }, TEN, 200)).toEqual(forward[2]);
  });

  test("two given robots end up on the same side of the partition with the expected probability", () => {
    const rule: Rule = { kind: "halves", everyMs: 1 };
    const injector = new FaultInjector({ rules: [rule] }, "7", TEN);
    let together = 0;
    for (let atMs = 0; atMs < 2000; atMs++) {
      if (injector.decide("r1", "r2", atMs, BYTES).kind === "pass") together += 1;
    }
    // Four of the other nine robots are on r1's side. The tolerance of 111 is five standard
    // deviations.
    expect(Math.abs(together - (2000 * 4) / 9)).toBeLessThan(111);
  });

  test("does not affect robots that the rule does not list", () => {
    const rule: Rule = { kind: "halves", robots: ["r1", "r2"] };
    const senders = connectivity(rule, robotsOf(4));
    expect(senders.get("r1")).toBe("r1 r3 r4");
    expect(senders.get("r2")).toBe("r2 r3 r4");
    expect(senders.get("r3")).toBe("r1 r2 r3 r4");
  });

  test("produces the same partition for the same shared seed", () => {
    const rule: Rule = { kind: "halves" };
    const withSeeds = (seed: string, shared: string) =>
      connectivity(rule, TEN, 0, new FaultInjector({ rules: [rule] }, seed, TEN, shared));
    expect(withSeeds("7:1", "7")).toEqual(withSeeds("7:2", "7"));
    expect(withSeeds("7:1", "7")).not.toEqual(withSeeds("7:1", "8"));
  });

  test("always produces the same partition for a given seed", () => {
    expect(groupsOf(connectivity({ kind: "halves" }, TEN))).toMatchInlineSnapshot(`
      [
        "r1 r3 r5 r8 r9",
        "r2 r4 r6 r7 r10",
      ]
    `);
  });
});

describe("setRobots", () => {
  test("creates no partition until setRobots() is called", () => {
    const injector = new FaultInjector({ rules: [{ kind: "isolate" }] }, "7");
    const { size } = new Set(connectivity({ kind: "isolate" }, TEN, 0, injector).values());
    expect(size).toBe(1);
    injector.setRobots(TEN);
    expect(sizesOf(connectivity({ kind: "isolate" }, TEN, 0, injector))).toEqual([
      1, 9, 9, 9, 9, 9, 9, 9, 9, 9,
    ]);
  });

  test("includes newly added robots in the partition", () => {
    const rule: Rule = { kind: "halves" };
    const injector = new FaultInjector({ rules: [rule] }, "7", robotsOf(5));
    connectivity(rule, TEN, 0, injector);
    injector.setRobots(TEN);
    expect(connectivity(rule, TEN, 0, injector)).toEqual(connectivity(rule, TEN));
  });

  test("recomputes the partition when robots are removed or reordered", () => {
    const rule: Rule = { kind: "halves" };
    for (const others of [robotsOf(5), TEN.toReversed()]) {
      const injector = new FaultInjector({ rules: [rule] }, "7", TEN);
      connectivity(rule, TEN, 0, injector);
      injector.setRobots(others);
      expect(connectivity(rule, TEN, 0, injector)).toEqual(
        connectivity(rule, TEN, 0, new FaultInjector({ rules: [rule] }, "7", others)),
      );
      expect(connectivity(rule, TEN, 0, injector)).not.toEqual(connectivity(rule, TEN));
    }
  });

  test("ignores duplicate robot names", () => {
    const rule: Rule = { kind: "majorities-ring" };
    const twice = new FaultInjector({ rules: [rule] }, "7", ["r1", "r1", "r2", "r3"]);
    expect(connectivity(rule, robotsOf(3), 0, twice)).toEqual(connectivity(rule, robotsOf(3)));
  });

  test("setRobots() preserves partitions and per-link state if the robot list is unchanged", () => {
    const rules: Rule[] = [{ kind: "periodic-loss", every: 2 }, { kind: "halves" }];
    const injector = new FaultInjector({ rules }, "7", ["a", "b"]);
    injector.decide("a", "c", 0, BYTES);
    injector.setRobots(["a", "b"]);
    expect(injector.decide("a", "c", 0, BYTES)).toEqual({ kind: "drop", rule: 0 });
    expect(injector.decide("a", "b", 0, BYTES)).toEqual({ kind: "drop", rule: 1 });
  });
});

test("an isolate rule disconnects one randomly chosen robot per period", () => {
  const rule: Rule = { kind: "isolate", everyMs: 10 };
  const isolated = Array.from({ length: 50 }, (_, i) => {
    const [alone, others] = groupsOf(connectivity(rule, TEN, i * 10));
    expect(others!.split(" ")).toHaveLength(9);
    return alone;
  });
  expect(new Set(isolated).size).toBe(10);
});

test("a one-way partition drops messages in only one direction", () => {
  const senders = connectivity({ kind: "one-way" }, TEN);
  expect(sizesOf(senders)).toEqual([5, 5, 5, 5, 5, 10, 10, 10, 10, 10]);
});

test.each([3, 4, 5, 10])(
  "a bridge partition splits %i robots into halves linked by one robot",
  (count) => {
    const robots = robotsOf(count);
    const senders = connectivity({ kind: "bridge" }, robots);
    const bridges = robots.filter((robot) => senders.get(robot)!.split(" ").length === count);
    expect(bridges).toHaveLength(1);
    const [bridge] = bridges;
    const halves = groupsOf(senders).filter((group) => group.split(" ").length < count);
    expect(halves).toHaveLength(2);
    for (const half of halves) expect(half.split(" ")).toContain(bridge);
    const sizes = halves.map((half) => half.split(" ").length);
    expect(Math.abs(sizes[0]! - sizes[1]!)).toBeLessThanOrEqual(1);
    expect(sizes[0]! + sizes[1]!).toBe(count + 1);
  },
);

describe("majorities-ring", () => {
  // Skip a cluster size of 7. Each robot would need exactly three neighbors, which is impossible
  // with two-way links and an odd number of robots.
  test.each([3, 4, 5, 6, 8, 9, 10])(
    "connects each of %i robots to a different minimal majority of the cluster",
    (count) => {
      const senders = connectivity({ kind: "majorities-ring" }, robotsOf(count));
      expect(new Set(senders.values()).size).toBe(count);
      expect(sizesOf(senders)).toEqual(Array(count).fill(Math.floor(count / 2) + 1));
    },
  );

  test.each([4, 5, 6, 7, 8, 9])("keeps links symmetric with %i robots", (count) => {
    const senders = connectivity({ kind: "majorities-ring" }, robotsOf(count));
    for (const [robot, group] of senders) {
      for (const other of group.split(" ")) expect(senders.get(other)!.split(" ")).toContain(robot);
    }
  });

  test("'majorities-ring' leaves a two-robot cluster connected", () => {
    expect(sizesOf(connectivity({ kind: "majorities-ring" }, robotsOf(2)))).toEqual([2, 2]);
  });
});

describe("flapping", () => {
  const rule: Rule = { kind: "flapping", everyMs: 100, forMs: 40 };

  test("splits the robots into random halves each period and heals after forMs", () => {
    const cut = [0, 39, 40, 99, 100, 139, 140].map(
      (atMs) => groupsOf(connectivity(rule, TEN, atMs)).length === 2,
    );
    expect(cut).toEqual([true, true, false, false, true, true, false]);
    const partitions = [0, 100, 200, 300].map((atMs) =>
      groupsOf(connectivity(rule, TEN, atMs)).join("|"),
    );
    expect(new Set(partitions).size).toBe(4);
  });

  test("the partition never heals if forMs equals everyMs", () => {
    const always: Rule = { kind: "flapping", everyMs: 100, forMs: 100 };
    for (const atMs of [0, 50, 99.9, 100]) {
      expect(groupsOf(connectivity(always, TEN, atMs))).toHaveLength(2);
    }
  });
});

test("'deaf' drops incoming messages and 'mute' drops outgoing messages", () => {
  const deaf = connectivity({ kind: "deaf", robots: ["r1", "r2"] }, robotsOf(3));
  expect([...deaf.values()]).toEqual(["r1", "r2", "r1 r2 r3"]);
  const mute = connectivity({ kind: "mute", robots: ["r1", "r2"] }, robotsOf(3));
  expect([...mute.values()]).toEqual(["r1 r3", "r2 r3", "r3"]);
});

test.each<ShapeRule>([
  { kind: "halves" },
  { kind: "isolate" },
  { kind: "one-way" },
  { kind: "bridge" },
  { kind: "majorities-ring" },
  { kind: "flapping", everyMs: 10, forMs: 10 },
])("a $kind rule drops no messages if there are fewer than two robots", (rule) => {
  expect(sizesOf(connectivity(rule, ["r1"]))).toEqual([1]);
  const injector = new FaultInjector({ rules: [rule] }, "7", []);
  expect(injector.decide("r1", "r2", 0, BYTES).kind).toBe("pass");
});
