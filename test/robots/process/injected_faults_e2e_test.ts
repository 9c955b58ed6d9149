/**
 * Tests fault injection inside a robot process.
 *
 * @module
 */
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { ClaimOutcome } from "../../../robots/secret/winner_protocol.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import {
  GroupFaults,
  type GroupFaultsOptions,
  type RobotFaults,
} from "../../../robots/process/injected_faults.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { makeRun } from "../../cli/fixture.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";

const [R1, R2] = ["r1", "r2"].map(robotId) as [
  ReturnType<typeof robotId>,
  ReturnType<typeof robotId>,
];

afterEach(() => void vi.restoreAllMocks());

async function fixture(...rules: Rule[]) {
  const { store } = await makeRun();
  const { redis, keys } = store;
  const fired: number[] = rules.map(() => 0);
  const make = ({
    robot = R1,
    generation = 1,
    ...more
  }: Partial<GroupFaultsOptions & { robot: RobotId; generation: number }> = {}): RobotFaults => {
    const faults = new GroupFaults({
      plan: { rules },
      version: "v1",
      seed: "7",
      robots: [...new Set([R1, R2, robot])],
      startedAtMs: monotonicNowMs(),
      attempt: store,
      fired: (rule, count) => (fired[rule]! += count),
      report: async () => {},
      ...more,
    }).forRobot(robot, generation);
    onTestFinished(() => faults.close());
    return faults;
  };
  return { make, fired, redis, keys };
}

const won = async (): Promise<ClaimOutcome> => "won";

/** Mocks `process.kill` and returns the recorded calls. */
function mockKill(): string[] {
  const killed: string[] = [];
  vi.spyOn(process, "kill").mockImplementation((pid, signal) => {
    killed.push(`${pid === process.pid} ${signal}`);
    return true;
  });
  return killed;
}

/** Checks the robot's clock against real readings taken before and after it, to within 1 ms. */
function expectSkew(faults: RobotFaults, skewMs: number): void {
  const beforeMs = monotonicNowMs();
  const unskewedMs = faults.now() - skewMs;
  expect(unskewedMs).toBeGreaterThanOrEqual(beforeMs - 1);
  expect(unskewedMs).toBeLessThanOrEqual(monotonicNowMs() + 1);
}

test("skews the clock until the clock-skew rule expires", async () => {
  const { make, fired } = await fixture({ kind: "clock-skew", skewMs: -3_600_000, untilMs: 5000 });
  const faults = make();
  expectSkew(faults, -3_600_000);
  expect(make({ robot: R2 }).now()).toBeLessThan(monotonicNowMs() - 3_000_000);
  expect(fired).toEqual([2]);
  const later = make({ startedAtMs: monotonicNowMs() - 6000 });
  expectSkew(later, 0);
});

test("a rule that targets all robots also applies to late joiners", async () => {
  const { make, fired } = await fixture({ kind: "slow", delayMs: 5 });
  expect(make({ robot: robotId("guest") }).slowMs()).toBe(5);
  expect(fired).toEqual([1]);
});

test("applies the tick-loss, tick-burst and tick-jitter rules", async () => {
  const lost = await fixture({ kind: "tick-loss", rate: 1 });
  const tick = vi.fn<() => void>();
  lost.make().tick(tick);
  expect(tick).not.toHaveBeenCalled();
  const duplicated = await fixture({ kind: "tick-burst", rate: 1, copies: 2 });
  duplicated.make().tick(tick);
  expect(tick).toHaveBeenCalledTimes(3);
  const late = await fixture({ kind: "tick-jitter", jitterMs: 20 });
  const faults = late.make();
  faults.tick(tick);
  expect(tick).toHaveBeenCalledTimes(3);
  await eventually(() => tick.mock.calls.length === 4);
  faults.tick(tick);
  faults.close();
  await new Promise((resolve) => setTimeout(resolve, 40));
  expect(tick).toHaveBeenCalledTimes(4);
  expect([lost.fired, duplicated.fired, late.fired]).toEqual([[1], [1], [2]]);
});

test("a claim-reply-loss rule drops the response after a robot sets the winner key", async () => {
  const { make, fired } = await fixture({ kind: "claim-reply-loss", rate: 1 });
  const send = vi.fn<() => Promise<ClaimOutcome>>(won);
  await expect(make().claim(send)).rejects.toThrow(/after writing the winner key/);
  expect(send).toHaveBeenCalledOnce();
  expect(fired).toEqual([1]);
});

test("a 'claim-delay' rule delays claiming the winner key", async () => {
  const { make } = await fixture({ kind: "claim-delay", delayMs: 50 });
  const beforeMs = performance.now();
  expect(await make().claim(won)).toBe("won");
  expect(performance.now() - beforeMs).toBeGreaterThanOrEqual(49);
});

test("claim() fails during a store outage and succeeds afterward", async () => {
  const outage = { kind: "store-outage", everyMs: 1000, forMs: 1000, untilMs: 5000 } as const;
  const { make, fired } = await fixture(outage);
  const send = vi.fn<() => Promise<ClaimOutcome>>(won);
  const faults = make();
  await expect(faults.claim(send)).rejects.toThrow(/the store is unavailable/);
  expect(() => faults.checkReachable()).toThrow(/the store is unavailable/);
  expect(send).not.toHaveBeenCalled();
  expect(fired).toEqual([2]);
  expect(await make({ startedAtMs: monotonicNowMs() - 6000 }).claim(send)).toBe("won");
});

test("opening the result file throws ENOSPC under a write-error rule", async () => {
  const { make } = await fixture({ kind: "write-error", rate: 1 });
  expect(() => make().openFile()).toThrow(expect.objectContaining({ code: "ENOSPC" }));
});

test("a crash-at-claim rule enforces its crash limit across all robots and restarts", async () => {
  const { make, fired } = await fixture({ kind: "crash-at-claim", times: 2 });
  const killed = mockKill();
  const report = vi.fn<() => Promise<void>>(async () => {});
  void make({ report }).claim(won);
  await eventually(() => killed.length === 1);
  // The fault is reported before the crash.
  expect(report).toHaveBeenCalledOnce();
  void make({ robot: R2, report }).claim(won);
  await eventually(() => killed.length === 2);
  expect(await make({ generation: 2 }).claim(won)).toBe("won");
  expect(killed).toEqual(["true SIGKILL", "true SIGKILL"]);
  expect(fired).toEqual([2]);
  // A new plan version has its own crash count.
  void make({ version: "v2" }).claim(won);
  await eventually(() => killed.length === 3);
});

test("crashes only the targeted robot, even if reporting the fault fails", async () => {
  const { make } = await fixture({ kind: "crash-at-write", times: 1, robots: ["r2"] });
  const killed = mockKill();
  await make().halfWritten();
  expect(await make({ robot: R2 }).claim(won)).toBe("won");
  expect(killed).toEqual([]);
  void make({
    robot: R2,
    report: () => Promise.reject(markConnectionError(new Error("Command timed out"))),
  }).halfWritten();
  await eventually(() => killed.length === 1);
});

test("delays startup only for the targeted robots", async () => {
  const { make, fired } = await fixture({ kind: "late-start", delayMs: 300, robots: ["r2"] });
  expect([make().lateStartMs(), make({ robot: R2 }).lateStartMs()]).toEqual([0, 300]);
  expect(fired).toEqual([1]);
});

test("only one of two robots crashes if both reach the last allowed crash at once", async () => {
  const { make } = await fixture({ kind: "crash-at-write", times: 1 });
  const killed = mockKill();
  let survivors = 0;
  for (const robot of [R1, R2])
    void make({ robot })
      .halfWritten()
      .then(() => (survivors += 1));
  await eventually(() => killed.length + survivors >= 2);
  expect([killed.length, survivors]).toEqual([1, 1]);
});

test("decides anew for each tick and generation", async () => {
  const { make } = await fixture({ kind: "tick-loss", rate: 0.5 });
  const [first, second] = [1, 2].map((generation) => {
    const faults = make({ generation });
    const passed: number[] = [];
    for (let i = 0; i < 40; i++) faults.tick(() => passed.push(i));
    expect(Math.abs(passed.length - 20)).toBeLessThan(15);
    return passed;
  });
  expect(first).not.toEqual(second);
});

test("delays at most 1,000 ticks at a time", async () => {
  const faults = (await fixture({ kind: "tick-jitter", jitterMs: 20 })).make({ startedAtMs: 0 });
  useVirtualTime();
  let ticks = 0;
  for (const expected of [1000, 2000]) {
    for (let i = 0; i < 1100; i++) faults.tick(() => (ticks += 1));
    vi.advanceTimersByTime(20);
    expect(ticks).toBe(expected);
  }
});
