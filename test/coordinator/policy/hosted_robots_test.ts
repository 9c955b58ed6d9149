/** Tests each decision of a host's scheduling policy, in virtual time. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { HostLiveness } from "../../../coordinator/policy/host_liveness.ts";
import {
  ABANDONED_MS,
  HostedRobots,
  STOP_TIMEOUT_MS,
} from "../../../coordinator/policy/hosted_robots.ts";
import {
  BACKOFF_MS_MIN,
  EARLY_CRASHES_MAX,
  HEALTHY_MS,
} from "../../../coordinator/policy/restart_policy.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { after } from "../../../lib/platform/clock.ts";

const r1 = robotId("r1");
const r2 = robotId("r2");
const r3 = robotId("r3");
const FREE = new Map([[r3, undefined]]);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function fixture(share: number) {
  const actions: string[] = [];
  const requeue = (robot: RobotId) => void actions.push(`requeue ${robot}`);
  const robots = new HostedRobots({ nowMs: () => Date.now(), random: () => 1, after, requeue });
  robots.balance(share);
  return {
    robots,
    start: (robot: RobotId) => {
      expect(robots.request(robot)).toBe("start");
      const record = robots.recordOf(robot);
      robots.started(record, {
        stop: () => void actions.push(`stop ${robot}`),
        kill: () => void actions.push(`kill ${robot}`),
      });
      robots.notStarted(record);
      return record;
    },
    /** Advances the time, and returns the actions since the previous call. */
    advance: (byMs: number) => {
      vi.advanceTimersByTime(byMs);
      return actions.splice(0);
    },
  };
}

test("reserves capacity from the request on, and renews the lease once it is acquired", () => {
  const { robots } = fixture(1);
  expect([r1, r1, r2].map((robot) => robots.request(robot))).toEqual(["start", "running", "full"]);
  expect(robots.held).toEqual([]);
  robots.leaseAcquired(robots.recordOf(r1));
  expect([robots.held, robots.spareCapacity]).toEqual([[r1], 0]);
  robots.leaseLost(r1);
  expect([robots.held, robots.spareCapacity]).toEqual([[], 0]);
  robots.notStarted(robots.recordOf(r1));
  expect(robots.request(r2)).toBe("start");
});

test("keeps the lease during a requested downtime, which applies only once", () => {
  const { robots, start, advance } = fixture(1);
  const record = start(r1);
  expect(robots.restart(record)).toBe(false);
  record.downMs = 700;
  expect(robots.exited(record, HEALTHY_MS)).toBe(700);
  robots.notStarted(record);
  expect([advance(699), robots.held, robots.spareCapacity]).toEqual([[], [r1], 1]);
  expect([advance(1), robots.held]).toEqual([["requeue r1"], []]);
  expect(robots.exited(start(r1), HEALTHY_MS)).toBe(BACKOFF_MS_MIN);
});

test("releases a robot that has used up its restarts", () => {
  const { robots, start } = fixture(1);
  for (let crashes = 0; crashes < EARLY_CRASHES_MAX; crashes++) {
    robots.exited(start(r1), 0);
    expect(robots.restart(robots.recordOf(r1))).toBe(true);
  }
  expect([robots.exited(start(r1), 0), robots.held, vi.getTimerCount()]).toEqual(["failed", [], 0]);
});

test("starts and restarts nothing after the end", () => {
  const { robots, start, advance } = fixture(3);
  const running = start(r1);
  robots.exited(start(r2), 0);
  robots.end();
  expect([robots.exited(running, 0), robots.request(r3), advance(60_000)]).toEqual([
    undefined,
    "full",
    [],
  ]);
});

test("kills a robot, or cancels its restart, after losing its lease", () => {
  const { robots, start, advance } = fixture(2);
  const running = start(r1);
  robots.exited(start(r2), 0);
  for (const robot of [r1, r2, r3]) robots.leaseLost(robot);
  expect([robots.exited(running, 0), vi.getTimerCount()]).toEqual([undefined, 0]);
  expect([advance(0), robots.held, robots.spareCapacity]).toEqual([["kill r1"], [], 2]);
});

test("moves surplus robots one at a time, newest first, and kills one that does not exit", () => {
  const { robots, start, advance } = fixture(2);
  robots.recordOf(r2);
  const older = start(r1);
  const newer = start(r2);
  expect([2, 0, 0].map((share) => robots.balance(share))).toEqual([undefined, r2, undefined]);
  expect(robots.spareCapacity).toBe(-2);
  expect([advance(STOP_TIMEOUT_MS - 1), advance(1)]).toEqual([["stop r2"], ["kill r2"]]);
  expect([robots.exited(newer, 0), robots.balance(0), robots.exited(older, 0)]).toEqual([0, r1, 0]);
  expect(advance(STOP_TIMEOUT_MS)).toEqual(["stop r1", "requeue r2", "requeue r1"]);
});

test("considers a robot abandoned once its lease has been free without interruption", () => {
  const { robots, advance } = fixture(1);
  for (let round = 0; round < 2; round++) {
    const found = [0, ABANDONED_MS - 1, 1].map((byMs) => {
      advance(byMs);
      robots.balance(1);
      return robots.abandoned(FREE);
    });
    expect(found).toEqual([[], [], [r3]]);
    expect(robots.abandoned(new Map([[r3, "there"]]))).toEqual([]);
  }
});

test("forgets that a lease was free while the host is full", () => {
  const { robots, start, advance } = fixture(1);
  robots.abandoned(FREE);
  start(r1);
  robots.balance(1);
  advance(ABANDONED_MS);
  robots.balance(2);
  expect(robots.abandoned(FREE)).toEqual([]);
});

test("neither takes over nor moves robots while other hosts recover", () => {
  const { robots, start, advance } = fixture(2);
  start(r1);
  robots.awaitRecovery(3000);
  expect([robots.balance(0), robots.abandoned(FREE)]).toEqual([undefined, []]);
  advance(2999);
  expect(robots.abandoned(FREE)).toEqual([]);
  advance(1);
  expect([robots.abandoned(FREE), robots.balance(0)]).toEqual([[r3], r1]);
});

test("considers a host dead once its heartbeat counter has stood still for the limit", () => {
  const hosts = new HostLiveness(100);
  expect([50, 149, 150].map((nowMs) => hosts.isAlive("a", 7, nowMs))).toEqual([true, true, false]);
  expect([150, 249, 250].map((nowMs) => hosts.isAlive("a", 1, nowMs))).toEqual([true, true, false]);
});

test.for([
  [5000, true],
  [20_000, false],
] as const)(
  "whether failed starts %i ms apart use up the restarts: %s",
  ([intervalMs, givesUp]) => {
    const { robots, start, advance } = fixture(1);
    const results = Array.from({ length: 16 }, () => {
      advance(intervalMs);
      return robots.exited(start(r1), 0);
    });
    expect(results.includes("failed")).toBe(givesUp);
  },
);
