/**
 * Tests that TickRelay ticks each robot once per interval, at staggered times.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SLACK_MS, TickRelay } from "../../../coordinator/host/tick_relay.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const PERIOD_MS = 100;

/** Creates a relay for three robots, and records their ticks relative to time zero. */
function setUp(noticeMs: number) {
  const startedAtMs = monotonicNowMs() + noticeMs;
  const times: number[] = [];
  const relay = new TickRelay<number>({
    periodMs: PERIOD_MS,
    robots: () => [0, 30, 60],
    phaseMs: (robot) => robot,
    tick: () => times.push(Math.round(monotonicNowMs() - startedAtMs)),
  });
  return { relay, times, start: () => relay.startAt(startedAtMs) };
}

test.for([0, 1, 14, 15, 16, 50, 70, 99])(
  "begins the first round at time zero if that is %d ms after a tick",
  (offsetMs) => {
    const { relay, times, start } = setUp(300 + offsetMs);
    setInterval(() => relay.spread(0), PERIOD_MS);
    vi.advanceTimersByTime(250 + offsetMs);
    expect(times).toEqual([]);
    start();
    vi.advanceTimersByTime(249);
    expect(times).toEqual([0, 30, 60, 100, 130, 160]);
  },
);

test.for([
  ["stays on schedule if a tick is at most SLACK_MS late", SLACK_MS, [100, 130, 160]],
  ["relays a very late tick to all robots immediately", 1000, [1085, 1085, 1085]],
  ["treats a future-dated tick as due", -3_600_000, [100, 130, 160]],
] as const)("%s", ([, lateMs, expected]) => {
  const { relay, times, start } = setUp(SLACK_MS);
  start();
  relay.spread(0);
  vi.advanceTimersByTime(PERIOD_MS + Math.max(0, lateMs));
  relay.spread(lateMs);
  vi.runAllTimers();
  expect(times).toEqual([0, 30, 60, ...expected]);
});

test("ticks no robot if the queue was paused before time zero", () => {
  const { relay, times, start } = setUp(1000);
  relay.spread(0);
  vi.advanceTimersByTime(950);
  start();
  vi.runAllTimers();
  expect(times).toEqual([]);
});

test("close() cancels pending ticks and ignores later ones", () => {
  const { relay, times, start } = setUp(SLACK_MS);
  start();
  relay.spread(0);
  vi.advanceTimersByTime(SLACK_MS);
  relay.close();
  relay.spread(0);
  expect([vi.getTimerCount(), times]).toEqual([0, [0]]);
});
