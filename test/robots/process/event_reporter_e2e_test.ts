/**
 * Tests the timestamps and aggregation of events, and that they survive a Redis outage.
 *
 * @module
 */
import { RedisClock } from "../../../redis/redis_clock.ts";
import { expect, test, vi } from "vitest";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { membersOf } from "../../../robots/redis/robot_groups.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import { EventReporter } from "../../../robots/process/event_reporter.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import { robotId } from "../../../lib/ids.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../../support/redis.ts";

async function fixture(url = redisUrl(), group = robotId("r1")) {
  const redis = await openRedis(url);
  const keys = runKeys(freshRun());
  const reporter = new EventReporter(
    { redis, keys, id: undefined, clock: new RedisClock() },
    group,
    2,
    "here",
  );
  return { reporter, redis, keys };
}

test("timestamps events with the real time", async () => {
  const { reporter, redis, keys } = await fixture();
  const beforeMs = Date.now() - 1;
  reporter.record("converged", { alone: true });
  reporter.record("faulted", { reason: "stop r1", count: 3 });
  await reporter.send();
  // Keep the times on the Redis clock, which is this machine's. `EventReader` would convert them
  // with an estimated offset, which is off by several milliseconds when Redis is slow to respond.
  const events = (await newestEntries(redis, keys.events, 10)).map((entry) => eventOf(entry)!);
  expect(events).toMatchObject([
    { kind: "converged", robot: "r1", generation: 2, host: "here" },
    { kind: "faulted", count: 3, reason: "stop r1" },
  ]);
  for (const { atMs } of events) expect(atMs).toBeGreaterThanOrEqual(beforeMs);
});

test("serves all calls that wait for a slow send with one more send", async () => {
  const { reporter, redis, keys } = await fixture();
  const drain = vi.spyOn(reporter, "drain");
  const sends = [];
  for (let i = 0; i < 20; i++) {
    reporter.record("faulted", { reason: `fault ${i}` });
    sends.push(reporter.send());
    // This lets the first send begin, but its reply cannot arrive yet.
    await Promise.resolve();
  }
  await sends.at(-1);
  expect([drain.mock.calls.length, await redis.xlen(keys.events)]).toEqual([2, 20]);
});

test("preserves buffered events and their order after a failed send", async () => {
  const server = await startRedis();
  const { reporter } = await fixture(server.url);
  reporter.record("started", { alone: true });
  process.kill(server.pid, "SIGKILL");
  await server.exited;
  await expect(reporter.send()).rejects.toThrow(Error);
  reporter.record("stopped", { alone: true });
  expect(reporter.drain().map(({ kind }) => kind)).toEqual(["started", "stopped"]);
});

test("bounds the batch of a large group, keeps its counts exact and names the winner", async () => {
  const group = robotId("r1-r5000");
  const { reporter } = await fixture(redisUrl(), group);
  const progress = { known: 1, knownSum: 5014, total: 3, robotsStarted: 5000, robotsComplete: 7 };
  reporter.trackProgress(() => progress);
  for (const robot of membersOf(group)) {
    reporter.forRobot(robot, 2).record("started", { alone: true });
    reporter.forRobot(robot, 2).record("died", { alone: true });
  }
  reporter.forRobot(robotId("r9"), 3).record("winner", { alone: true });
  const events = reporter.drain();
  expect(events).toHaveLength(102);
  expect(events[0]).toMatchObject({ kind: "started", robot: group, count: 5000, ...progress });
  expect(events.slice(-2)).toMatchObject([
    { kind: "died", robot: "r100" },
    { kind: "winner", robot: "r9", generation: 3 },
  ]);
});

test("a group reports each count once, and before its stop", async () => {
  const { reporter } = await fixture(redisUrl(), robotId("r1-r2"));
  reporter.counter("sent").add(2, true);
  reporter.counter("sent").add(3);
  reporter.record("stopped");
  const events = reporter.drain();
  expect(events).toMatchObject([{ kind: "sent", count: 5, payloads: 2 }, { kind: "stopped" }]);
  expect(events[1]).not.toHaveProperty("payloads");
  expect(reporter.drain()).toEqual([]);
});

test("a group names crashed robots again in the next batch", async () => {
  const { reporter } = await fixture(redisUrl(), robotId("r1-r2"));
  const robot = reporter.forRobot(robotId("r2"), 1);
  for (let batch = 0; batch < 2; batch++) {
    for (let i = 0; i < 100; i++) robot.record("died", { alone: true });
    expect(reporter.drain()).toHaveLength(100);
  }
});

test("a single robot adds its knowledge to the last progress event of a batch", async () => {
  const { reporter } = await fixture();
  const known = new Bitset(8);
  known.add(1);
  reporter.trackKnowledge(() => ({ robot: robotId("r1"), known }));
  for (const kind of ["started", "ticked", "ticked", "sent"] as const) reporter.record(kind);
  expect(reporter.drain().filter((event) => event.knownWords)).toMatchObject([
    { kind: "ticked", count: 2, known: 1, total: 8, knownWords: { robot: "r1", count: 1 } },
  ]);
});
