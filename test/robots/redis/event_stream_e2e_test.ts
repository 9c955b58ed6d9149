/**
 * Tests the event and quarantine streams, including recovery after Redis loses its data.
 *
 * @module
 */
import type { RedisClient } from "../../../redis/client.ts";
import { expect, onTestFinished, test } from "vitest";
import { close, connect, type RedisRole, whenReady } from "../../../redis/connect.ts";
import { appendEvents, EventReader, quarantine } from "../../../robots/redis/event_stream.ts";
import { RedisClock } from "../../../redis/redis_clock.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { robotId } from "../../../lib/ids.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

async function open(role: RedisRole): Promise<RedisClient> {
  const redis = connect(redisUrl(), { role });
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

async function fixture() {
  const [redis, blocking] = await Promise.all([open("commands"), open("blocking")]);
  const keys = runKeys(freshRun());
  return { redis, blocking, keys, reader: new EventReader(blocking, keys) };
}

function sent(from: number, count: number): HearsayEvent[] {
  return Array.from({ length: count }, (_, i) => ({ kind: "sent", robot: "r1", count: from + i }));
}

function countsOf(events: readonly HearsayEvent[]): unknown[] {
  return events.map(({ count }) => count);
}

test("reads every event once and in order across several pages", async () => {
  const { redis, keys, reader } = await fixture();
  await appendEvents(redis, keys, sent(1, 1200));
  await appendEvents(redis, keys, []);
  await appendEvents(redis, keys, sent(1201, 5));
  const steps: number[] = [];
  const all: HearsayEvent[] = [];
  for (;;) {
    const events = await reader.read(1);
    if (events.length === 0) break;
    steps.push(events.length);
    all.push(...events);
  }
  expect(steps).toEqual([1000, 205]);
  expect(countsOf(all)).toEqual(Array.from({ length: 1205 }, (_, i) => i + 1));
});

test("blocks until an event arrives or the timeout elapses", async () => {
  const { redis, keys, reader } = await fixture();
  expect(await reader.read(5)).toEqual([]);
  const waiting = reader.read(900);
  await appendEvents(redis, keys, sent(1, 1));
  expect(await waiting).toMatchObject([{ kind: "sent", robot: "r1", count: 1 }]);
});

test("stores kind, robot and count as plain-text fields", async () => {
  const { redis, keys } = await fixture();
  await appendEvents(redis, keys, [{ kind: "lost", cause: "injected", robot: "r2", count: 7 }]);
  const [[, fields]] = (await redis.xrange(keys.events, "-", "+")) as [[string, string[]]];
  expect(fields.slice(0, 6)).toEqual(["kind", "lost", "robot", "r2", "count", "7"]);
});

test("skips invalid entries and continues reading", async () => {
  const { redis, keys, reader } = await fixture();
  await redis.xadd(keys.events, "*", "garbage", "x");
  await redis.xadd(keys.events, "*", "body", "garbage");
  await appendEvents(redis, keys, sent(1, 1));
  expect(countsOf(await reader.read(1))).toEqual([1]);
  expect(await reader.read(1)).toEqual([]);
});

test("stores the events once if their log lines cannot be stored", async () => {
  const { redis, keys } = await fixture();
  await redis.set(keys.log, "no list");
  await appendEvents(redis, keys, [{ kind: "warning", robot: "", reason: "logged" }]);
  expect(await redis.xlen(keys.events)).toBe(1);
});

test("throws when events cannot be appended to the stream", async () => {
  const { redis, keys } = await fixture();
  await redis.set(keys.events, "no stream");
  await expect(appendEvents(redis, keys, sent(1, 3))).rejects.toThrow("WRONGTYPE");
  await close(redis);
  await expect(appendEvents(redis, keys, sent(1, 3))).rejects.toThrow(Error);
});

test("stores the exact bytes of a quarantined message", async () => {
  const { redis, keys } = await fixture();
  const evidence = Uint8Array.from({ length: 256 }, (_, i) => i);
  const refused = { robot: robotId("r1"), reason: "bad checksum", source: "5-0", evidence };
  await quarantine(redis, keys, refused);
  const [[, fields]] = (await redis.xrangeBuffer(keys.quarantine, "-", "+")) as [
    [Buffer, Buffer[]],
  ];
  expect(fields.slice(0, 6).map(String)).toEqual([
    "robot",
    "r1",
    "reason",
    "bad checksum",
    "source",
    "5-0",
  ]);
  expect(Uint8Array.from(fields[7]!)).toEqual(evidence);
});

test("describes each event in its text field", async () => {
  const { redis, keys } = await fixture();
  const robot = "r1";
  const table: [HearsayEvent, string][] = [
    [{ kind: "sent", robot, count: 3, peers: ["r2", "r4"] }, "r1 sent 3 messages to r2, r4"],
    [
      { kind: "lost", cause: "injected", robot, peers: [], reason: "10% loss" },
      "r1 lost 1 message: 10% loss",
    ],
    [{ kind: "received", robot, peers: ["r2"] }, "r1 received 1 message from r2"],
    [{ kind: "rejected", robot, peers: ["r2"] }, "r1 could not deliver 1 message to r2"],
    [
      { kind: "merged", robot, count: 2, peers: ["r2"], known: 4, total: 8 },
      "r1 learned 2 words from r2 (has 4 of 8 words)",
    ],
    [{ kind: "started", robot, total: 8 }, "r1 started (has 0 of 8 words)"],
    [{ kind: "ticked", robot, count: 2 }, "r1 ran 2 gossip rounds"],
    [{ kind: "winner", robot, host: "box" }, "r1 won"],
    [{ kind: "written", robot, file: { path: "/x" } }, "r1 wrote /x"],
    [{ kind: "warning", robot: "", host: "box", reason: "x" }, "warning: host box: x"],
    [{ kind: "hindered", robot, reason: "cannot claim: why" }, "r1 cannot claim: why"],
    [{ kind: "planned", robot: "", reason: '{"rules":[]}' }, "the run has a new fault plan"],
    [{ kind: "stuck", robot: "", reason: "why" }, "the run cannot finish: why"],
    [{ kind: "stuck", robot: "" }, "the run can finish again"],
    [
      { kind: "died", cause: "injected", robot, reason: "x".repeat(291) },
      `r1 died: ${"x".repeat(291)}`,
    ],
    [
      { kind: "died", cause: "injected", robot, reason: "x".repeat(292) },
      `r1 died: ${"x".repeat(291)}...`,
    ],
  ];
  await appendEvents(
    redis,
    keys,
    table.map(([event]) => event),
  );
  const rows = await redis.xrange(keys.events, "-", "+");
  expect(rows.map(([, fields]) => fields[fields.indexOf("text") + 1])).toEqual(
    table.map(([, text]) => text),
  );
});

test("the log keeps the latest lines of the current attempt, and expires", async () => {
  const { redis, keys } = await fixture();
  await redis.hset(keys.run, "id", "new");
  await redis.rpush(keys.log, ...Array.from({ length: 10_000 }, () => "earlier"));
  const clock = new RedisClock();
  const converged = { kind: "converged", robot: "r1-r9", count: 4 } as const;
  await appendEvents(redis, keys, [converged, ...sent(1, 1)], { id: "new", clock });
  await appendEvents(redis, keys, [{ kind: "winner", robot: "r2" }], { id: "old", clock });
  expect(await redis.lrange(keys.log, 9999, -1)).toEqual(["r1-r9 has 4 more complete robots"]);
  expect(await redis.pttl(keys.log)).toBeGreaterThan(0);
});
