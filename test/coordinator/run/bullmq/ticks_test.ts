/**
 * Ticks: at their rate, by one process, and back soon whatever happens to Redis.
 *
 * @module
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { close, connect, whenReady } from "../../../../robots/redis/connect.ts";
import { runKeys } from "../../../../robots/redis/keys.ts";
import { Ticks } from "../../../../coordinator/run/bullmq/ticks.ts";
import { makeLogger } from "../../../../robots/platform/logger.ts";
import { BOUNDED_MS, eventually } from "../../../support/eventually.ts";
import { freshRun, redisUrl, startRedis } from "../../../support/redis.ts";

async function fixture(everyMs: number, url = redisUrl) {
  const prefix = runKeys(freshRun()).bull;
  const dues: number[] = [];
  const ticks = new Ticks({
    prefix,
    queue: "ticks-test",
    everyMs,
    redisUrl: url,
    onTick: (dueAtMs) => void dues.push(dueAtMs),
    logger: makeLogger("silent"),
  });
  onTestFinished(() => ticks.close());
  await ticks.start();
  return { prefix, dues, ticks };
}

async function admin(url = redisUrl) {
  const redis = connect(url);
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

/** Waits for a few more ticks and returns how long the first of them took. */
async function msUntilBack(dues: readonly number[], beforeMs: number): Promise<number> {
  const before = dues.length;
  // Two may have been on their way.
  await eventually(() => dues.length > before + 2);
  return performance.now() - beforeMs;
}

test("ticks at its rate, each when it is due", async () => {
  const { dues } = await fixture(50);
  await eventually(() => dues.length > 0);
  const beforeMs = performance.now();
  const before = dues.length;
  await eventually(() => dues.length >= before + 40);
  const tookMs = performance.now() - beforeMs;
  expect(tookMs).toBeGreaterThan(1600);
  expect(tookMs).toBeLessThan(BOUNDED_MS);
  for (const [i, dueAtMs] of dues.entries()) {
    expect(Math.abs(dueAtMs - Date.now())).toBeLessThan(60_000);
    expect(dueAtMs, "in order").toBeGreaterThan(dues[i - 1] ?? 0);
  }
});

test("comes back after its keys are gone, as after an empty restart", async () => {
  const { prefix, dues } = await fixture(50);
  const redis = await admin();
  await eventually(() => dues.length > 3);
  const keys = await redis.keys(`${prefix.replaceAll(/[{}]/g, "?")}*`);
  expect(keys.length).toBeGreaterThan(0);
  await redis.del(...keys);
  expect(await msUntilBack(dues, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("comes back after Redis was restarted empty", async () => {
  const first = await startRedis();
  const { dues } = await fixture(50, first.url);
  await eventually(() => dues.length > 3);
  process.kill(first.pid, "SIGKILL");
  await first.exited;
  await startRedis({ port: first.port });
  expect(await msUntilBack(dues, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("comes back after every connection was killed", async () => {
  const { url } = await startRedis();
  const { dues } = await fixture(50, url);
  const redis = await admin(url);
  await eventually(() => dues.length > 3);
  await redis.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
  expect(await msUntilBack(dues, performance.now())).toBeLessThan(BOUNDED_MS);
});

test.each([-600_000, 600_000])("goes on when the clock is set by %d ms", async (byMs) => {
  const { dues } = await fixture(50);
  await eventually(() => dues.length > 3);
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + byMs);
  onTestFinished(() => clock.mockRestore());
  expect(await msUntilBack(dues, performance.now())).toBeLessThan(BOUNDED_MS);
});

test("close() removes the scheduler, ends every connection and ticks no more", async () => {
  const { url } = await startRedis();
  const { prefix, dues, ticks } = await fixture(20, url);
  const redis = await admin(url);
  await eventually(() => dues.length > 3);
  expect(await redis.zcard(`${prefix}:ticks-test:repeat`)).toBe(1);
  await ticks.close();
  const after = dues.length;
  expect(await redis.zcard(`${prefix}:ticks-test:repeat`)).toBe(0);
  await eventually(async () => !String(await redis.client("LIST")).includes("hearsay-bullmq"));
  await ticks.close();
  expect(dues).toHaveLength(after);
});

test("two processes of one run keep their own time", async () => {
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

test("whoever needs ticks is told that they are late, once a period", async () => {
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

test("closing takes bounded time also when Redis is away", async () => {
  const { url, pid, exited } = await startRedis();
  const { ticks, dues } = await fixture(50, url);
  await eventually(() => dues.length > 0);
  process.kill(pid, "SIGKILL");
  await exited;
  const beforeMs = performance.now();
  await ticks.close();
  expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
});
