/**
 * Tests the rate of BullMQ ticks and their recovery from Redis failures.
 *
 * @module
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { Ticks } from "../../../coordinator/bullmq/ticks.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { freshRun, redisUrl, startRedis } from "../../support/redis.ts";

async function fixture(everyMs: number, url = redisUrl) {
  const prefix = runKeys(freshRun()).bull;
  const dueTimes: number[] = [];
  const ticks = new Ticks({
    prefix,
    queue: "ticks-test",
    everyMs,
    redisUrl: url,
    onTick: (dueAtMs) => void dueTimes.push(dueAtMs),
    logger: makeLogger("silent"),
  });
  onTestFinished(() => ticks.close());
  await ticks.start();
  return { prefix, dueTimes, ticks };
}

async function admin(url = redisUrl) {
  const redis = connect(url);
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

/** Waits until ticks resume and returns the milliseconds elapsed since `beforeMs`. */
async function msUntilResumed(dueTimes: readonly number[], beforeMs: number): Promise<number> {
  const before = dueTimes.length;
  // Wait for three more ticks, because the first two may already have been in flight.
  await eventually(() => dueTimes.length > before + 2);
  return performance.now() - beforeMs;
}

test("emits ticks at the configured interval, ordered by scheduled time", async () => {
  const { dueTimes } = await fixture(50);
  await eventually(() => dueTimes.length > 0);
  const beforeMs = performance.now();
  const before = dueTimes.length;
  await eventually(() => dueTimes.length >= before + 40);
  const tookMs = performance.now() - beforeMs;
  expect(tookMs).toBeGreaterThan(1600);
  expect(tookMs).toBeLessThan(BOUNDED_MS);
  for (const [i, dueAtMs] of dueTimes.entries()) {
    expect(Math.abs(dueAtMs - Date.now())).toBeLessThan(60_000);
    expect(dueAtMs, "in order").toBeGreaterThan(dueTimes[i - 1] ?? 0);
  }
});

test("resumes ticking after its Redis keys are deleted", async () => {
  const { prefix, dueTimes } = await fixture(50);
  const redis = await admin();
  await eventually(() => dueTimes.length > 3);
  const keys = await redis.keys(`${prefix.replaceAll(/[{}]/g, "?")}*`);
  expect(keys.length).toBeGreaterThan(0);
  await redis.del(...keys);
  expect(await msUntilResumed(dueTimes, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("resumes ticking after Redis restarts and loses its data", async () => {
  const first = await startRedis();
  const { dueTimes } = await fixture(50, first.url);
  await eventually(() => dueTimes.length > 3);
  process.kill(first.pid, "SIGKILL");
  await first.exited;
  await startRedis({ port: first.port });
  expect(await msUntilResumed(dueTimes, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("resumes ticking after all Redis connections are killed", async () => {
  const { url } = await startRedis();
  const { dueTimes } = await fixture(50, url);
  const redis = await admin(url);
  await eventually(() => dueTimes.length > 3);
  await redis.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
  expect(await msUntilResumed(dueTimes, performance.now())).toBeLessThan(BOUNDED_MS);
});

test.each([-600_000, 600_000])("keeps ticking when the clock jumps by %d ms", async (byMs) => {
  const { dueTimes } = await fixture(50);
  await eventually(() => dueTimes.length > 3);
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + byMs);
  onTestFinished(() => clock.mockRestore());
  expect(await msUntilResumed(dueTimes, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("close() removes the scheduler, closes all connections and stops ticking", async () => {
  const { url } = await startRedis();
  const { prefix, dueTimes, ticks } = await fixture(20, url);
  const redis = await admin(url);
  await eventually(() => dueTimes.length > 3);
  expect(await redis.zcard(`${prefix}:ticks-test:repeat`)).toBe(1);
  await ticks.close();
  const after = dueTimes.length;
  expect(await redis.zcard(`${prefix}:ticks-test:repeat`)).toBe(0);
  await eventually(async () => !String(await redis.client("LIST")).includes("hearsay-bullmq"));
  await ticks.close();
  expect(dueTimes).toHaveLength(after);
});

test("tick queues in the same run have independent intervals", async () => {
  const run = runKeys(freshRun());
  const counts = [0, 0];
  const both = [100, 1000].map(
    (everyMs, i) =>
      new Ticks({
        prefix: run.bull,
        queue: `ticks-${i}`,
        everyMs,
        redisUrl,
        onTick: () => (counts[i]! += 1),
        logger: makeLogger("silent"),
      }),
  );
  onTestFinished(async () => void (await Promise.all(both.map((ticks) => ticks.close()))));
  await Promise.all(both.map((ticks) => ticks.start()));
  await eventually(() => counts[1]! >= 3 && counts[0]! > 2 * counts[1]!);
  expect(counts[1]).toBeLessThan(counts[0]!);
});

test("calls onLate at most once per interval while Redis is down", async () => {
  const { url, pid, exited } = await startRedis();
  process.kill(pid, "SIGKILL");
  await exited;
  const lateMs: number[] = [];
  const ticks = new Ticks({
    prefix: runKeys(freshRun()).bull,
    queue: "ticks-test",
    everyMs: 500,
    redisUrl: url,
    onTick: () => {},
    onLate: () => void lateMs.push(performance.now()),
    logger: makeLogger("silent"),
  });
  onTestFinished(() => ticks.close());
  ticks.start().catch(() => {});
  await eventually(() => lateMs.length >= 3);
  expect(lateMs[2]! - lateMs[0]!).toBeGreaterThan(900);
});

test("close() does not hang while Redis is down", async () => {
  const { url, pid, exited } = await startRedis();
  const { ticks, dueTimes } = await fixture(50, url);
  await eventually(() => dueTimes.length > 0);
  process.kill(pid, "SIGKILL");
  await exited;
  const beforeMs = performance.now();
  await ticks.close();
  expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
});
