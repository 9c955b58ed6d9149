/**
 * Tests that TickRelay ticks each robot once per interval, at staggered times.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SLACK_MS, TickRelay } from "../../../coordinator/host/tick_relay.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const PERIOD_MS = 100;
const ROBOTS = ["a", "b", "c", "d", "e"];

/** Relays an overdue tick and returns the delivery delay for each robot. */
async function spread(
  lateMs: number,
  robots: readonly string[] = ROBOTS,
  periodMs = PERIOD_MS,
): Promise<[string, number][]> {
  const startMs = Date.now();
  const ticked: [string, number][] = [];
  const relay = new TickRelay<string>((robot) => ticked.push([robot, Date.now() - startMs]));
  relay.spread(robots, startMs - lateMs, periodMs);
  expect(ticked, "no robot is ticked synchronously").toEqual([]);
  await vi.advanceTimersByTimeAsync(10 * periodMs);
  expect(vi.getTimerCount()).toBe(0);
  return ticked;
}

test("staggers the robots' ticks evenly across the interval", async () => {
  expect(await spread(0)).toEqual(ROBOTS.map((robot, i) => [robot, SLACK_MS + i * 20]));
});

test("stays on schedule when a tick arrives at most SLACK_MS late", async () => {
  const onTime = await spread(0);
  const late = await spread(SLACK_MS);
  expect(late.map(([robot, atMs]) => [robot, atMs + SLACK_MS])).toEqual(onTime);
});

test("relays a very late tick to all robots immediately", async () => {
  expect(await spread(10 * PERIOD_MS)).toEqual(ROBOTS.map((robot) => [robot, 0]));
});

test("delays a future-dated tick by at most two intervals", async () => {
  const ticked = await spread(-3_600_000);
  expect(ticked.map(([robot]) => robot)).toEqual(ROBOTS);
  for (const [, atMs] of ticked) expect(atMs).toBe(2 * PERIOD_MS);
});

test("caps the jitter buffer delay at half the tick interval", async () => {
  expect(await spread(0, ["a", "b"], 10)).toEqual([
    ["a", 5],
    ["b", 10],
  ]);
});

test("accepts an empty list of robots", async () => {
  expect(await spread(0, [])).toEqual([]);
});

test("close() cancels pending ticks and ignores later ones", async () => {
  const ticked: string[] = [];
  const relay = new TickRelay<string>((robot) => ticked.push(robot));
  relay.spread(ROBOTS, Date.now(), PERIOD_MS);
  await vi.advanceTimersByTimeAsync(SLACK_MS);
  relay.close();
  relay.spread(ROBOTS, Date.now(), PERIOD_MS);
  expect(vi.getTimerCount()).toBe(0);
  await vi.advanceTimersByTimeAsync(10 * PERIOD_MS);
  expect(ticked).toEqual(["a"]);
});
