/** Tests lists of robots with ranges, and the fault rules that use them. */
import { expect, test } from "vitest";
import { describeRule } from "../../lib/faults/describe.ts";
import { FaultInjector } from "../../lib/faults/fault_injector.ts";
import { tryParsePlan } from "../../lib/faults/parse_plan.ts";
import type { Rule } from "../../lib/faults/plan.ts";
import { schedulesOf } from "../../lib/faults/process_schedule.ts";
import { TickFaults } from "../../lib/faults/tick_faults.ts";
import { hasOverlap, overlapOf, RobotRanges } from "../../lib/robot_list.ts";
import { slotNames } from "../../robots/redis/robot_names.ts";

/** More robots than a process could list by name. */
const ALL = "r1-r900000000";

function dropsOf(rule: Rule, robots = ALL) {
  const injector = new FaultInjector({ rules: [rule] }, "seed", [robots], "seed", 0);
  return (from: string, to: string, atMs = 0) =>
    injector.decide(from, to, atMs, new Uint8Array()).kind === "drop";
}

test("RobotRanges behaves like the array of its robots", () => {
  const ranges = new RobotRanges(["r2-r3", "r4-r5", "guest", "r6-r7", "r10-r11", "r1", "r9-r8"]);
  const names = "r2 r3 r4 r5 guest r6 r7 r10 r11 r1 r9-r8".split(" ");
  expect(ranges).toHaveLength(names.length);
  for (let i = 0; i <= names.length; i++) expect(ranges.at(i)).toBe(names[i]);
  for (const name of [...names, "r8", "r9", "r12", "r02", "r2-r3"])
    expect(ranges.indexOf(name), name).toBe(names.indexOf(name));
  const missing = ["r1-r7", "guest", "r1-r8", ALL, "other"].map((name) => ranges.findMissing(name));
  expect(missing).toEqual([undefined, undefined, "r8", "r8", "other"]);
});

test.each([
  ["r1-r5", "r3-r9", "r3-r5"],
  ["r5-r9", "r1-r5", "r5"],
  ["r6-r9", "r1-r5", undefined],
  ["r1-r5", "r2", "r2"],
  ["guest", "guest", "guest"],
  ["guest", "r1", undefined],
])("the overlap of %s and %s is %s", (a, b, overlap) => {
  expect([overlapOf(a, b), hasOverlap([a, b])]).toEqual([overlap, overlap !== undefined]);
});

test.each<Rule>([
  { kind: "partition", groups: [["r1-r500000"]] },
  { kind: "cut", from: ["r1-r500000"], to: [ALL] },
  { kind: "mute", robots: ["r1-r500000"] },
  { kind: "deaf", robots: ["r2-r500001"] },
  { kind: "halves", robots: ["r500000-r500001"] },
])("a range in a $kind rule stands for its members", (rule) => {
  const drops = dropsOf(rule);
  expect([drops("r500000", "r500001"), drops("r500001", "r500002")]).toEqual([true, false]);
});

test("a range in a process rule stands for those of its members that exist", () => {
  const rules: Rule[] = [
    { kind: "tick-loss", rate: 1, robots: ["r2-r3"] },
    { kind: "power-cut", everyMs: 10, downMs: 1, robots: ["r3-r900000000"] },
  ];
  const faults = new TickFaults({ rules }, "seed", new RobotRanges([ALL]), () => {});
  expect([0, 1, 2, 3].map((robot) => faults.decide(robot, 1, 0).ticks)).toEqual([1, 0, 0, 1]);
  const [cut] = schedulesOf({ rules }, "seed", slotNames(4));
  expect(cut!.schedule.between(0, 10)).toMatchObject([{ robot: 2 }, { robot: 3 }]);
});

test("validation and descriptions count the members of a range", () => {
  const rules = [
    { kind: "bridge", robots: ["r1-r3"] },
    { kind: "bridge", robots: ["r1-r2"] },
    { kind: "partition", groups: [["r1-r5"], ["r5"]] },
  ];
  expect(rules.map((rule) => tryParsePlan({ rules: [rule] }).ok)).toEqual([true, false, false]);
  expect(describeRule({ kind: "mute", robots: ["r1-r5", "r6-r10", "a"] })).toMatch(/ r1-r10, a$/);
  expect(describeRule({ kind: "crash-at-claim", times: 1, robots: [ALL] })).toContain("one of");
});

test("a random partition of a large run has exact halves, which change in each period", () => {
  const rule: Rule = { kind: "halves", everyMs: 10 };
  const drops = dropsOf(rule, "r1-r20000");
  const [first, second] = [0, 10].map(
    (atMs) => new Set(slotNames(20_000).filter((robot) => drops("r1", robot, atMs))),
  );
  expect([first!.size, second!.size]).toEqual([10_000, 10_000]);
  expect([...first!].filter((robot) => second!.has(robot)).length / 10_000).toBeCloseTo(0.5, 1);
  expect(dropsOf(rule)("r1", "r1")).toBe(false);
});
