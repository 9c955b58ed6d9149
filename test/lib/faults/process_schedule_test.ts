/**
 * Tests the timing and targets of scheduled faults.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { KeyedRandom } from "../../../lib/random.ts";
import { ruleKeys } from "../../../lib/faults/draws.ts";
import { RULE_KINDS } from "../../../lib/faults/plan.ts";
import {
  isScheduledRule,
  NO_ROBOT,
  type ProcessFault,
  Schedule,
  type ScheduledRule,
} from "../../../lib/faults/process_schedule.ts";
import { examplePlan } from "../../support/example_plan.ts";

const ROBOTS = ["r1", "r2", "r3", "r4", "r5"];
const CRASH: ScheduledRule = { kind: "crash", everyMs: 100, downMs: 20 };

function between(rule: ScheduledRule, fromMs: number, untilMs: number, seed = "7"): ProcessFault[] {
  const schedule = new Schedule(rule, ruleKeys([rule])[0]!, new KeyedRandom(seed), ROBOTS);
  return schedule.between(fromMs, untilMs);
}

describe("fault times", () => {
  test("schedules one fault at a random time in each period", () => {
    const all = between({ ...CRASH, afterMs: 50 }, 0, 10_050);
    expect(all).toHaveLength(100);
    const offsets = all.map(({ atMs }, n) => atMs - 50 - n * 100);
    expect(Math.min(...offsets)).toBeGreaterThanOrEqual(0);
    expect(Math.min(...offsets)).toBeLessThan(10);
    expect(Math.max(...offsets)).toBeGreaterThan(90);
    expect(Math.max(...offsets)).toBeLessThan(100);
  });

  test("returns the same faults when a time range is split across queries", async () => {
    const anyCuts = fc.array(fc.double({ min: 0, max: 2000, noNaN: true }), { maxLength: 10 });
    await fc.assert(
      fc.property(anyCuts, (cuts) => {
        const ends = [0, ...cuts.sort((a, b) => a - b), 2000];
        const pieces = ends.slice(1).map((untilMs, i) => between(CRASH, ends[i]!, untilMs));
        expect(pieces.flat()).toEqual(between(CRASH, 0, 2000));
      }),
    );
  });

  test("schedules no faults after untilMs, and delays all faults by afterMs", () => {
    const all = between(CRASH, 0, 5000);
    const until = between({ ...CRASH, untilMs: 2500 }, 0, 5000);
    expect(until).toEqual(all.filter(({ atMs }) => atMs < 2500));
    expect(until.length).toBeGreaterThan(20);
    const later = between({ ...CRASH, afterMs: 500 }, 0, 5500);
    expect(later.map(({ atMs }) => atMs - 500)).toEqual(
      all.map(({ atMs }) => expect.closeTo(atMs, 6) as number),
    );
  });

  test("rejects an unbounded time range unless the rule has an end time", () => {
    expect(() => between(CRASH, 0, Infinity)).toThrow("untilMs must be finite, got Infinity");
    expect(between({ ...CRASH, untilMs: 1000 }, 0, Infinity)).toHaveLength(10);
    // Validation rejects a period of 0, but the schedule must still handle it.
    expect(between({ ...CRASH, everyMs: 0 }, 0, 50)).toHaveLength(50);
  });
});

describe("fault targets", () => {
  test("targets all robots about equally often", () => {
    const counts = ROBOTS.map(
      (_, robot) => between(CRASH, 0, 500_000).filter((fault) => fault.robot === robot).length,
    );
    // Each robot should be targeted about 1,000 times. The tolerance is five standard deviations.
    for (const count of counts) expect(Math.abs(count - 1000)).toBeLessThan(141);
  });

  test("targets only the listed robots that exist in the run", () => {
    const rule: ScheduledRule = { ...CRASH, robots: ["r5", "r9", "r2"] };
    expect(new Set(between(rule, 0, 5000).map(({ robot }) => robot))).toEqual(new Set([1, 4]));
    expect(between({ ...CRASH, robots: ["r9"] }, 0, 5000)).toEqual([]);
  });

  test("a power-cut rule targets all eligible robots at the same time", () => {
    const rule: ScheduledRule = { kind: "power-cut", everyMs: 100, downMs: 20 };
    const cuts = Map.groupBy(between(rule, 0, 500), ({ atMs }) => atMs);
    expect(cuts.size).toBe(5);
    for (const cut of cuts.values()) expect(cut.map(({ robot }) => robot)).toEqual([0, 1, 2, 3, 4]);
    const some = between({ ...rule, robots: ["r4", "r1"] }, 0, 100);
    expect(some.map(({ robot }) => robot)).toEqual([3, 0]);
  });

  test("a store-amnesia fault does not target any robot", () => {
    const faults = between({ kind: "store-amnesia", everyMs: 100 }, 0, 300);
    expect(faults.map(({ robot, forMs }) => [robot, forMs])).toEqual([
      [NO_ROBOT, 0],
      [NO_ROBOT, 0],
      [NO_ROBOT, 0],
    ]);
  });

  test("schedules only the first crash of a crash-loop rule in advance", () => {
    const rule: ScheduledRule = { kind: "crash-loop", times: 5, downMs: 20, afterMs: 100 };
    const [first, ...others] = between(rule, 0, 100_000);
    expect(others).toEqual([]);
    expect(first!.atMs).toBeGreaterThanOrEqual(100);
    expect(first!.atMs).toBeLessThan(120);
    expect(between(rule, first!.atMs + 0.001, 100_000)).toEqual([]);
  });
});

test("reports the duration of each fault", () => {
  const rules: ScheduledRule[] = [
    { kind: "crash", everyMs: 100, downMs: 20 },
    { kind: "pause", everyMs: 100, forMs: 30 },
    { kind: "clock-freeze", everyMs: 100, forMs: 40 },
    { kind: "clock-jump", everyMs: 100, jumpMs: -5 },
  ];
  expect(rules.map((rule) => between(rule, 0, 1000)[0]!.forMs)).toEqual([20, 30, 40, 0]);
});

test("isScheduledRule matches exactly eight rule kinds", () => {
  const kinds = examplePlan()
    .rules.filter(isScheduledRule)
    .map(({ kind }) => kind);
  expect(kinds).toEqual([
    "crash",
    "crash-amnesia",
    "crash-loop",
    "power-cut",
    "pause",
    "clock-jump",
    "clock-freeze",
    "store-amnesia",
  ]);
  expect(RULE_KINDS).toEqual(expect.arrayContaining(kinds));
});

test("produces different schedules for different seeds and rules", () => {
  const [one, other] = ["7", "8"].map((seed) => between(CRASH, 0, 1000, seed));
  expect(one).not.toEqual(other);
  expect(between({ kind: "pause", everyMs: 100, forMs: 20 }, 0, 1000)).not.toEqual(one);
});
