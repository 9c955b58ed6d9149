/** Tests in virtual time how the live page follows a run from before its start to its outcome. */
import { resolve } from "node:path";
import { expect, test, vi } from "vitest";

import { Liveness } from "../../../coordinator/progress/liveness.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import { LiveRun } from "../../../coordinator/page/live_run.ts";
import { RunFollower } from "../../../coordinator/page/run_follower.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { makeRun } from "../../cli/fixture.ts";
import { redisUrl } from "../../support/redis.ts";
import { advance, useVirtualTime } from "../../support/virtual_time.ts";
import { RedisProbe } from "../../../coordinator/page/redis_probe.ts";

const STARTED = { kind: "started", robot: "r1", generation: 1 } as const;
const SENT: HearsayEvent = { ...STARTED, kind: "sent" };

/** Prepares a follower that reads one of the queued `events` at a time. */
async function setUp(config: Partial<RunConfig> = {}) {
  const { store } = await makeRun({ robots: 1, config });
  useVirtualTime();
  const feed = new LiveFeed();
  const { calls } = vi.spyOn(feed, "publish").mock;
  const events: HearsayEvent[] = [];
  const reader = new EventReader(store.redis, store.keys);
  const read = vi.spyOn(reader, "read").mockImplementation(async (blockMs) => {
    if (events.length === 0) await sleep(blockMs);
    return events.splice(0, 1);
  });
  const wait = async (reads: number) => {
    for (let i = 0; i < reads; i++) await advance(store.redis, 100);
  };
  const closeProbe = vi.spyOn(RedisProbe.prototype, "close");
  return {
    /** Awaits a follower that has ended by itself. `wait` does not cover the probe's own connections. */
    finish: async (follower: RunFollower) => {
      expect(closeProbe).toHaveBeenCalledOnce();
      await follower.close();
    },
    store,
    feed,
    events,
    read,
    wait,
    check: vi.spyOn(Liveness.prototype, "check").mockResolvedValue([]),
    published: (name: string) => calls.filter(([each]) => each === name).map(([, value]) => value),
    follow: async (directory?: string) => {
      const follower = new RunFollower({ store, feed, reader, directory, redisUrl: redisUrl() });
      await advance(store.redis);
      return follower;
    },
    close: (follower: RunFollower) => Promise.all([follower.close(), wait(3)]),
  };
}

test("shows a run once its secret is distributed, and can be closed before that", async () => {
  const { store, follow, wait, close, published } = await setUp();
  await store.redis.hset(store.keys.run, "state", "dealing");
  await close(await follow());
  const follower = await follow();
  expect(follower.live).toBeUndefined();
  await store.setPreview(["one"]);
  await store.open();
  await wait(1);
  await close(follower);
  expect(published("secret")).toEqual([{ wordCount: 8, shownCount: 8, words: ["one"] }]);
  expect(published("metadata")).toMatchObject([
    { title: `${store.run}: 1 robot, seed test`, isPaused: false },
  ]);
  expect(published("redis")).toHaveLength(1);
  expect(published("over")).toEqual([]);
});

test("survives a failed read, and looks for vanished robots once a second", async () => {
  const { follow, wait, close, check, read } = await setUp();
  const died: HearsayEvent = { ...STARTED, kind: "died", cause: "injected" };
  const onEvent = vi.spyOn(LiveRun.prototype, "onEvent");
  check.mockResolvedValue([died]);
  read.mockRejectedValueOnce(markConnectionError(new Error("timed out")));
  const follower = await follow();
  await wait(15);
  await close(follower);
  expect(onEvent.mock.calls).toEqual([[died], [died]]);
});

test("starts over when a pause ends, and keeps the earlier events", async () => {
  const { store, feed, events, follow, wait, close, published } = await setUp({
    startsPaused: true,
  });
  events.push(SENT);
  const follower = await follow();
  const resets = [vi.spyOn(follower.live!, "close"), vi.spyOn(feed, "clearHistory")];
  await store.unpause();
  await store.start();
  await wait(1);
  expect(published("metadata")[0]).toMatchObject({ isPaused: true });
  expect(published("metadata").at(-1)).toMatchObject({ isPaused: false, isWaiting: false });
  await close(follower);
  expect(follower.live!.tally.messages.sent).toBe(1);
  for (const reset of resets) expect(reset).toHaveBeenCalledOnce();
});

test.each<[HearsayEvent["kind"][], string | undefined, unknown]>([
  [[], undefined, expect.stringMatching(/^Stopped: 0 of 1 robot reconstructed/)],
  [
    ["written"],
    "out",
    expect.stringContaining(`; the full report is in ${resolve("out/report.html")}`),
  ],
])("describes the outcome after the events %j", async (kinds, directory, outcome) => {
  const { store, events, follow, close, published } = await setUp();
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  events.push(STARTED, SENT, ...kinds.map((kind) => ({ ...STARTED, kind }) as HearsayEvent));
  await close(await follow(directory));
  expect(published("over")).toEqual([outcome]);
});

test("waits for the coordinator's verdict, and shows its caveats", async () => {
  const { store, follow, wait, finish, published } = await setUp();
  await store.end({ cause: "measured", reason: "measured" });
  const follower = await follow();
  await wait(50);
  expect(published("over")).toEqual([]);
  const caveats = [{ code: "death", fact: "r1 died", advice: null }];
  const verdict = JSON.stringify({ status: "inconclusive", answer: "Inconclusive", caveats });
  await store.redis.hset(store.keys.run, { reported: 1, verdict });
  await wait(3);
  await finish(follower);
  expect(published("over")).toEqual(["Inconclusive"]);
  expect(published("caveats")).toEqual([["Inconclusive: r1 died"]]);
});

test("ends a finished run at its stored duration and totals, however old it is", async () => {
  const { store, events, follow, wait, published } = await setUp();
  await store.start();
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  const totals = {
    elapsedMs: 1570,
    messages: { sent: 900, lost: 9 },
    restarts: 1,
    faultHistory: [{ what: "kill r1", fromMs: 500, toMs: 700 }],
  };
  await wait(200);
  const follower = await follow();
  events.push({ ...SENT, atMs: store.startedAtMs! + 1000 });
  await wait(70);
  await store.redis.hset(store.keys.run, { reported: 1, totals: JSON.stringify(totals) });
  await wait(3);
  await follower.close();
  expect(published("silence")).toEqual(["ended"]);
  expect(published("block")).toMatchObject([
    { untilS: expect.closeTo(1.57), figures: { sent: 900, lost: 9, restarts: 1 } },
  ]);
  expect(published("metadata").at(-1)).toMatchObject({
    faults: ["kill r1 (from 500 ms until 700 ms)"],
  });
});

test("shows the stored plan, and since when it counts, if Redis has trimmed the events", async () => {
  const { store, events, follow, wait, close, published } = await setUp();
  await store.start();
  await store.faults.set({ rules: [{ kind: "loss", rate: 0.3 }] });
  await wait(100);
  events.push({ ...SENT, atMs: store.startedAtMs! + 4000 });
  const follower = await follow();
  await wait(10);
  await close(follower);
  expect(published("metadata").at(-1)).toMatchObject({
    faults: ["drop 30% of messages"],
    network: { loss: 0.3 },
    metadata: { knownFromS: expect.closeTo(4, 1) },
  });
  expect(published("block").at(-1)).toMatchObject({ figures: { sinceS: expect.closeTo(4, 1) } });
});

test("gives a verdict of its own if no coordinator has stored one within 10 s", async () => {
  const { store, follow, wait, finish, published } = await setUp();
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  const follower = await follow();
  await wait(99);
  expect(published("over")).toEqual([]);
  await wait(20);
  await finish(follower);
  expect(published("over")).toEqual([expect.stringMatching(/^Stopped: /)]);
});
