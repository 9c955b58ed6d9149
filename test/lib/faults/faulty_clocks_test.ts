/**
 * Tests clock faults against hand-computed readings.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { KeyedRandom } from "../../../lib/random.ts";
import { ruleKeys } from "../../../lib/faults/draws.ts";
import { FaultyClocks } from "../../../lib/faults/faulty_clocks.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { Schedule, type ScheduledRule } from "../../../lib/faults/process_schedule.ts";

const ROBOTS = ["r1", "r2", "r3"];

interface Fixture {
  readonly clocks: FaultyClocks;
  /** Number of times each rule has fired, by rule index. */
  readonly fired: number[];
}

function createClocks(rules: readonly Rule[], robots: readonly string[] = ROBOTS): Fixture {
  const fired = rules.map(() => 0);
  const recordFiring = (rule: number, count = 1): void => {
    fired[rule]! += count;
  };
  return { clocks: new FaultyClocks({ rules }, "7", robots, recordFiring), fired };
}

/** Reads a single robot's clock at the given true times. */
function readAt(rules: readonly Rule[], ...timesMs: number[]): number[] {
  const { clocks } = createClocks(rules, ["r1"]);
  return timesMs.map((trueMs) => clocks.read(0, trueMs));
}

/** Returns the times at which `rules[index]` fires in a single-robot run. */
function timesOf(rules: readonly ScheduledRule[], untilMs: number, index = 0): number[] {
  const key = ruleKeys(rules)[index]!;
  const all = new Schedule(rules[index]!, key, new KeyedRandom("7"), ["r1"]).between(0, untilMs);
  return all.map(({ atMs }) => atMs);
}

test("returns the time unchanged when the plan has no clock rules", () => {
  const { clocks } = createClocks([{ kind: "loss", rate: 1 }]);
  expect(clocks.idle).toBe(true);
  expect(clocks.read(1, 1234.5)).toBe(1234.5);
});

test("applies positive or negative skew only within the time window", () => {
  const rule: Rule = { kind: "clock-skew", skewMs: -500, afterMs: 100, untilMs: 200 };
  expect(readAt([rule], 99, 100, 199, 200)).toEqual([99, -400, -301, 200]);
  expect(readAt([rule, { kind: "clock-skew", skewMs: 3_600_000 }], 150)).toEqual([3_599_650]);
});

test("a clock drifts while the rule is active and returns to the true time afterward", () => {
  const fast: Rule = { kind: "clock-drift", rate: 3, afterMs: 100, untilMs: 200 };
  expect(readAt([fast], 100, 150, 199, 200)).toEqual([100, 250, 397, 200]);
  const slow: Rule = { kind: "clock-drift", rate: 0.5 };
  expect(readAt([slow], 0, 100, 1000)).toEqual([0, 50, 500]);
});

describe("clock-jump", () => {
  const forward: ScheduledRule = { kind: "clock-jump", everyMs: 100, jumpMs: 1000, untilMs: 1000 };
  const back: ScheduledRule = { ...forward, jumpMs: -250 };

  test("accumulates clock jumps until the rule's time window ends", () => {
    const [first, second] = timesOf([forward], 1000);
    expect(readAt([forward], first! - 0.01, first!, second! - 0.01, second!, 999, 1000)).toEqual([
      first! - 0.01,
      first! + 1000,
      second! - 0.01 + 1000,
      second! + 2000,
      10_999,
      1000,
    ]);
  });

  test("moves the clock backward for a negative jump", () => {
    const [first] = timesOf([back], 1000);
    const [before, after] = readAt([back], first! - 1, first! + 1);
    expect(before).toBe(first! - 1);
    expect(after).toBe(first! - 249);
  });

  test("counts each clock jump exactly once in a long run", () => {
    const frequent: Rule = { kind: "clock-jump", everyMs: 10, jumpMs: 1 };
    const { clocks, fired } = createClocks([frequent], ["r1"]);
    for (const trueMs of [100, 500, 1000, 5000]) {
      expect(clocks.read(0, trueMs)).toBe(trueMs + trueMs / 10);
      expect(fired).toEqual([trueMs / 10]);
    }
  });

  test("applies each clock jump to only one robot", () => {
    const { clocks, fired } = createClocks([forward]);
    const jumps = ROBOTS.map((_, robot) => (clocks.read(robot, 999) - 999) / 1000);
    expect(jumps.reduce((sum, count) => sum + count, 0)).toBe(10);
    expect(Math.max(...jumps)).toBeLessThan(10);
    expect(fired).toEqual([10]);
  });
});

describe("clock-freeze", () => {
  const freeze: ScheduledRule = { kind: "clock-freeze", everyMs: 1000, forMs: 100 };

  test("stops the clock during a freeze and restores the true time afterward", () => {
    const [atMs] = timesOf([freeze], 1000);
    expect(readAt([freeze], atMs! - 1, atMs!, atMs! + 50, atMs! + 99, atMs! + 101)).toEqual([
      atMs! - 1,
      atMs,
      atMs,
      atMs,
      atMs! + 101,
    ]);
  });

  test("unfreezes the clock when the rule ends", () => {
    const [atMs] = timesOf([freeze], 1000);
    const ended: Rule = { ...freeze, untilMs: atMs! + 10 };
    expect(readAt([ended], atMs! + 9, atMs! + 10)).toEqual([atMs, atMs! + 10]);
  });

  test("does not apply a new clock skew until the current freeze ends", () => {
    const [atMs] = timesOf([freeze], 1000);
    const skew: Rule = { kind: "clock-skew", skewMs: 7, afterMs: atMs! + 50 };
    expect(readAt([freeze, skew], atMs! + 60, atMs! + 101)).toEqual([atMs, atMs! + 108]);
  });

  test("keeps the clock frozen across overlapping freezes", () => {
    const always: ScheduledRule = { kind: "clock-freeze", everyMs: 100, forMs: 100 };
    const times = timesOf([always], 10_000);
    // Start time of the current chain of overlapping freezes.
    let first = times[0]!;
    let chains = 0;
    for (const [i, atMs] of times.entries()) {
      const overlaps = i > 0 && atMs < times[i - 1]! + 100;
      if (overlaps) chains += 1;
      else first = atMs;
      expect(readAt([always], atMs + 99.9)).toEqual([first]);
    }
    expect(chains).toBeGreaterThan(20);
  });

  test("counts a freeze only if the clock is read while frozen", () => {
    const { clocks, fired } = createClocks([freeze], ["r1"]);
    const times = timesOf([freeze], 10_000);
    clocks.read(0, times[4]! + 1);
    expect(fired).toEqual([1]);
    clocks.read(0, times[4]! + 2);
    clocks.read(0, times[6]! + 1);
    expect(fired).toEqual([2]);
  });

  test("keeps the clock frozen when freezes from different rules overlap", () => {
    const long: ScheduledRule = { kind: "clock-freeze", everyMs: 1000, forMs: 130, untilMs: 1000 };
    const [atMs] = timesOf([long], 1000);
    const next: ScheduledRule = { ...long, everyMs: 100, forMs: 100, afterMs: atMs! + 20 };
    const [nextMs] = timesOf([long, next], 1000, 1);
    // The second freeze starts during the first and ends after it.
    expect(nextMs! + 100).toBeGreaterThan(atMs! + 130);
    expect(readAt([long, next], nextMs! + 99)).toEqual([atMs]);
  });
});

test("returns the same clock readings regardless of query order", async () => {
  const rules: Rule[] = [
    { kind: "clock-jump", everyMs: 100, jumpMs: -70, afterMs: 200, untilMs: 1500 },
    { kind: "clock-freeze", everyMs: 150, forMs: 100 },
    { kind: "clock-freeze", everyMs: 60, forMs: 60, afterMs: 300, robots: ["r2", "r3"] },
    { kind: "clock-drift", rate: 1.5, untilMs: 900 },
    { kind: "clock-skew", skewMs: 11, robots: ["r1"] },
  ];
  const anyReading = fc.record({
    robot: fc.nat(2),
    trueMs: fc.double({ min: 0, max: 3000, noNaN: true }),
  });
  await fc.assert(
    fc.property(fc.array(anyReading, { minLength: 1, maxLength: 20 }), (readings) => {
      const { clocks } = createClocks(rules);
      for (const { robot, trueMs } of readings) {
        expect(clocks.read(robot, trueMs)).toBe(createClocks(rules).clocks.read(robot, trueMs));
      }
    }),
  );
});

test("records each clock fault once, when it is first observed", () => {
  const rules: Rule[] = [
    { kind: "clock-skew", skewMs: 5, afterMs: 1000, robots: ["r1", "r3"] },
    { kind: "clock-drift", rate: 2, afterMs: 1000 },
    { kind: "clock-jump", everyMs: 100, jumpMs: 1, robots: ["r1"], untilMs: 1000 },
    { kind: "clock-freeze", everyMs: 100, forMs: 100, robots: ["r1"], untilMs: 1000 },
    { kind: "clock-skew", skewMs: 0 },
  ];
  const { clocks, fired } = createClocks(rules);
  const readAll = (): void => {
    for (let trueMs = 0; trueMs < 2000; trueMs += 0.5) {
      for (const robot of ROBOTS.keys()) clocks.read(robot, trueMs);
    }
  };
  readAll();
  expect(fired).toEqual([2, 3, 10, 10, 0]);
  readAll();
  expect(fired).toEqual([2, 3, 10, 10, 0]);
});

test("counts no clock jumps if the rule expires before the clock is first read", () => {
  const { clocks, fired } = createClocks([
    { kind: "clock-jump", everyMs: 100, jumpMs: 1, untilMs: 1000 },
  ]);
  expect(clocks.read(0, 1000)).toBe(1000);
  expect(fired).toEqual([0]);
});
