/**
 * Tests tick, lifecycle and store faults.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { LifecycleFaults } from "../../../lib/faults/lifecycle_faults.ts";
import type { FaultPlan, Rule } from "../../../lib/faults/plan.ts";
import { CLAIM_UNAFFECTED, StoreFaults } from "../../../lib/faults/store_faults.ts";
import { ON_TIME, TickFaults } from "../../../lib/faults/tick_faults.ts";

const ROBOTS = ["r1", "r2", "r3"];

type RecordFiring = (rule: number, count?: number) => void;

/** Instantiates a fault class with `rules` and records how often each rule fires. */
function createFaults<T>(
  Faults: new (
    plan: FaultPlan,
    seed: string,
    robots: readonly string[],
    recordFiring: RecordFiring,
  ) => T,
  ...rules: Rule[]
): { faults: T; fired: number[] } {
  const fired = rules.map(() => 0);
  const faults = new Faults({ rules }, "7", ROBOTS, (rule, count = 1) => {
    fired[rule]! += count;
  });
  return { faults, fired };
}

/**
 * Asserts that `count` is within five standard deviations of 3,000, the expected result of 10,000
 * trials at a rate of 30%.
 */
function expectAbout30Percent(count: number): void {
  expect(Math.abs(count - 3000)).toBeLessThan(230);
}

const MANY = Array.from({ length: 10_000 }, (_, i) => i);

test("message rules cause no tick, lifecycle or store faults", () => {
  const loss: Rule = { kind: "loss", rate: 1 };
  const ticks = createFaults(TickFaults, loss).faults;
  const lifecycle = createFaults(LifecycleFaults, loss).faults;
  const store = createFaults(StoreFaults, loss).faults;
  expect([ticks.idle, lifecycle.idle, store.idle]).toEqual([true, true, true]);
  expect(ticks.decide(0, 1, 0)).toBe(ON_TIME);
  expect([lifecycle.lateStartMs(0), lifecycle.slowMs(0, 0)]).toEqual([0, 0]);
  expect(lifecycle.crashAfterStart(0, 0)).toBeUndefined();
  expect([lifecycle.crashesAtClaim(0, 0), lifecycle.crashesAtWrite(0, 0)]).toEqual([false, false]);
  expect(store.claim(0, 1, 0)).toBe(CLAIM_UNAFFECTED);
  expect([store.failsToWrite(0, 1, 0), store.outageMs(0, 0)]).toEqual([false, 0]);
});

describe("TickFaults", () => {
  test("tick-loss skips ticks at the configured rate, independently per robot", () => {
    const { faults, fired } = createFaults(TickFaults, { kind: "tick-loss", rate: 0.3 });
    const lost = (robot: number) => MANY.map((tick) => faults.decide(robot, tick, 0).ticks === 0);
    const first = lost(0);
    const second = lost(1);
    expectAbout30Percent(first.filter(Boolean).length);
    expect(first).not.toEqual(second);
    expect(lost(0)).toEqual(first);
    const all = [...first, ...second, ...first];
    expect(fired).toEqual([all.filter(Boolean).length]);
  });

  test("a tick-burst rule duplicates the configured fraction of ticks", () => {
    const { faults, fired } = createFaults(TickFaults, {
      kind: "tick-burst",
      rate: 0.3,
      copies: 2,
    });
    const ticks = MANY.map((tick) => faults.decide(0, tick, 0).ticks);
    expect(new Set(ticks)).toEqual(new Set([1, 3]));
    expectAbout30Percent(ticks.filter((count) => count === 3).length);
    expect(fired[0]).toBe(ticks.filter((count) => count === 3).length);
  });

  test("tick-jitter adds a uniformly distributed delay of up to jitterMs", () => {
    const { faults } = createFaults(TickFaults, { kind: "tick-jitter", jitterMs: 30 });
    const delays = MANY.map((tick) => faults.decide(0, tick, 0).delayMs);
    expect(Math.max(...delays)).toBeLessThan(30);
    expectAbout30Percent(delays.filter((delayMs) => delayMs < 9).length);
  });

  test("combines tick-burst and tick-jitter rules, and gives tick-loss precedence", () => {
    const burst: Rule = { kind: "tick-burst", rate: 1, copies: 2 };
    const both = createFaults(TickFaults, burst, { kind: "tick-jitter", jitterMs: 5 }, burst);
    const outcome = both.faults.decide(0, 1, 0);
    expect(outcome.ticks).toBe(5);
    expect(outcome.delayMs).toBeGreaterThan(0);
    expect(both.fired).toEqual([1, 1, 1]);
    const alone = createFaults(TickFaults, burst, { kind: "tick-loss", rate: 1 });
    expect(alone.faults.decide(0, 1, 0)).toEqual({ ticks: 0, delayMs: 0 });
    expect(alone.fired).toEqual([0, 1]);
  });

  test("applies a rule only to its listed robots and within its time window", () => {
    const window = { robots: ["r2"], afterMs: 10, untilMs: 20 };
    const { faults } = createFaults(TickFaults, { kind: "tick-loss", rate: 1, ...window });
    const lost = (robot: number, atMs: number) => faults.decide(robot, 1, atMs).ticks === 0;
    expect([lost(1, 9), lost(1, 10), lost(1, 19), lost(1, 20), lost(0, 10)]).toEqual([
      false,
      true,
      true,
      false,
      false,
    ]);
  });
});

describe("LifecycleFaults", () => {
  test("adds up the delays of all matching 'late-start' and 'slow' rules", () => {
    const { faults, fired } = createFaults(
      LifecycleFaults,
      { kind: "late-start", delayMs: 100, robots: ["r1", "r2"] },
      { kind: "late-start", delayMs: 50, robots: ["r2"] },
      { kind: "slow", delayMs: 3, afterMs: 10 },
    );
    expect(ROBOTS.map((_, robot) => faults.lateStartMs(robot))).toEqual([100, 150, 0]);
    expect([faults.slowMs(0, 9), faults.slowMs(0, 10)]).toEqual([0, 3]);
    expect(fired).toEqual([2, 1, 1]);
  });

  test("a crash-loop rule crashes a robot the configured number of times", () => {
    const rule: Rule = { kind: "crash-loop", times: 3, downMs: 20, robots: ["r2"], afterMs: 100 };
    const { faults, fired } = createFaults(LifecycleFaults, rule);
    expect(faults.crashAfterStart(1, 0), "before the window").toBeUndefined();
    expect(faults.crashAfterStart(1, 100), "before the initial crash").toBeUndefined();
    expect(faults.crashAfterStart(0, 200), "another robot").toBeUndefined();
    const crashes = [1, 2, 3].map(() => faults.crashAfterStart(1, 200)!);
    for (const { afterMs, downMs } of crashes) {
      expect(afterMs).toBeGreaterThanOrEqual(0);
      expect(afterMs).toBeLessThan(20);
      expect(downMs).toBe(20);
    }
    expect(new Set(crashes.map(({ afterMs }) => afterMs)).size).toBe(3);
    expect(faults.crashAfterStart(1, 200), "fourth restart").toBeUndefined();
    expect(fired).toEqual([3]);
  });

  test("crash-loop targets exactly one robot", () => {
    const { faults } = createFaults(LifecycleFaults, { kind: "crash-loop", times: 3, downMs: 20 });
    const crashed = ROBOTS.map((_, robot) => faults.crashAfterStart(robot, 200) !== undefined);
    expect(crashed.filter(Boolean)).toHaveLength(1);
  });

  test("a crash-loop rule causes no crashes after its end time", () => {
    const rule: Rule = { kind: "crash-loop", times: 3, downMs: 20, robots: ["r2"], untilMs: 100 };
    const { faults } = createFaults(LifecycleFaults, rule);
    expect(faults.crashAfterStart(1, 99)).toBeDefined();
    expect(faults.crashAfterStart(1, 100)).toBeUndefined();
    const never = createFaults(LifecycleFaults, { ...rule, untilMs: 1e-9 });
    expect(never.faults.crashAfterStart(1, 0)).toBeUndefined();
  });

  test("all robots share the 'times' limit of a crash-at-claim or crash-at-write rule", () => {
    const { faults, fired } = createFaults(
      LifecycleFaults,
      { kind: "crash-at-claim", times: 2 },
      { kind: "crash-at-write", times: 1, robots: ["r3"] },
      { kind: "crash-at-claim", times: 1, robots: ["r1"] },
    );
    expect([0, 1, 1, 0, 0].map((robot) => faults.crashesAtClaim(robot, 0))).toEqual([
      true,
      true,
      false,
      true,
      false,
    ]);
    expect([0, 2, 2].map((robot) => faults.crashesAtWrite(robot, 0))).toEqual([false, true, false]);
    expect(fired).toEqual([2, 1, 1]);
  });

  test("crashes that occurred before a restart count toward the rule's `times` limit", () => {
    const rules: Rule[] = [{ kind: "crash-at-claim", times: 3 }];
    const faults = new LifecycleFaults({ rules }, "7", ROBOTS, () => {}, [2]);
    expect([faults.crashesAtClaim(0, 0), faults.crashesAtClaim(0, 0)]).toEqual([true, false]);
  });
});

describe("StoreFaults", () => {
  test("delays or drops the response when a robot claims the winner key", () => {
    const { faults, fired } = createFaults(
      StoreFaults,
      { kind: "claim-reply-loss", rate: 0.3 },
      { kind: "claim-delay", delayMs: 40, robots: ["r1"] },
    );
    const lost = MANY.filter((attempt) => faults.claim(1, attempt, 0).replyLost);
    expectAbout30Percent(lost.length);
    expect(faults.claim(0, 1, 0).delayMs).toBe(40);
    expect(fired[1]).toBe(1);
  });

  test("fails file writes at the configured rate", () => {
    const { faults, fired } = createFaults(StoreFaults, { kind: "write-error", rate: 0.3 });
    const failed = MANY.filter((attempt) => faults.failsToWrite(1, attempt, 0));
    expectAbout30Percent(failed.length);
    expect(fired).toEqual([failed.length]);
  });

  test("reports the same remaining outage time to all robots", () => {
    const { faults, fired } = createFaults(StoreFaults, {
      kind: "store-outage",
      everyMs: 100,
      forMs: 30,
    });
    const times = Array.from({ length: 1000 }, (_, i) => i);
    const outages = times.map((atMs) => faults.outageMs(0, atMs));
    expect(outages.filter((outageMs) => outageMs > 0)).toHaveLength(300);
    expect(fired).toEqual([300]);
    expect(times.map((atMs) => faults.outageMs(1, atMs))).toEqual(outages);
    const start = times.findIndex(
      (atMs) => atMs > 0 && outages[atMs]! > 0 && outages[atMs - 1] === 0,
    );
    expect(outages[start]).toBeGreaterThan(29);
    expect(faults.outageMs(0, start + outages[start]! + 0.001)).toBe(0);
  });

  test("the seed determines when store outages start", () => {
    const rules: Rule[] = [{ kind: "store-outage", everyMs: 100, forMs: 30 }];
    const start = ["7", "8", "9", "10"].map((seed) => {
      const faults = new StoreFaults({ rules }, seed, ROBOTS, () => {});
      return MANY.findIndex((atMs) => faults.outageMs(0, atMs) > 29);
    });
    expect(new Set(start).size).toBeGreaterThan(2);
  });

  test("a store outage affects only the targeted robots and ends at untilMs", () => {
    const { faults } = createFaults(StoreFaults, {
      kind: "store-outage",
      everyMs: 100,
      forMs: 100,
      robots: ["r1"],
      untilMs: 50,
    });
    expect(faults.outageMs(0, 49)).toBe(1);
    expect(faults.outageMs(0, 50)).toBe(0);
    expect(faults.outageMs(1, 0)).toBe(0);
  });
});
