/** Tests the live page's snapshots of inboxes, BullMQ queues and the winner key. */
import { Queue, Worker } from "bullmq";
import { expect, onTestFinished, test, vi } from "vitest";

import { RedisProbe } from "../../../coordinator/page/redis_probe.ts";
import { robotId } from "../../../lib/ids.ts";
import { close, connect } from "../../../redis/connect.ts";
import { START_QUEUE } from "../../../robots/redis/keys.ts";
import type { RedisState } from "../../../ui/web/client/panel_data.ts";
import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { addToInbox, makeRun, message, r1, type RunShape } from "../../cli/fixture.ts";
import { redisUrl } from "../../support/redis.ts";
import { advance, useVirtualTime } from "../../support/virtual_time.ts";

const POLL_MS = 500;

async function setUp(shape: RunShape = {}) {
  const { store } = await makeRun(shape);
  const { config } = (await store.describe())!;
  useVirtualTime();
  const connection = connect(redisUrl(), { role: "bullmq" });
  onTestFinished(() => close(connection));
  const feed = new LiveFeed();
  const onTicksPaused = vi.fn<() => void>();
  const probe = new RedisProbe(redisUrl(), store, config, feed, onTicksPaused);
  return {
    store,
    feed,
    probe,
    connection,
    onTicksPaused,
    listeners: vi.spyOn(feed, "listeners", "get").mockReturnValue(1),
    addHost: async (number: number) => {
      const { name, prefix } = store.keys.tickQueue(number, config);
      await store.redis.hset(
        store.keys.hosts,
        number,
        JSON.stringify({ number, name: `h${number}` }),
      );
      const queue = new Queue(name, { prefix, connection, streams: { events: { maxLen: 7 } } });
      await queue.upsertJobScheduler("tick", { every: 60_000 });
      return queue;
    },
    snapshot: async () => {
      const { promise, resolve } = Promise.withResolvers<unknown>();
      vi.spyOn(feed, "broadcast").mockImplementation((_, state) => resolve(state));
      await advance(store.redis, POLL_MS);
      return (await promise) as RedisState;
    },
  };
}

test("lists the 30 longest inboxes in order, and truncates the winner key", async () => {
  const { store, probe, snapshot } = await setUp({ robots: 32, config: { ticks: "timer" } });
  for (const to of ["r2", "r32", "r32"]) await addToInbox(store, robotId(to), [message(r1, [])]);
  await store.redis.set(store.keys.winner, "x".repeat(400));
  const state = await snapshot();
  await probe.close();
  expect(state).toMatchObject({ inboxCount: 32, inboxEntries: 3, tickQueues: null });
  expect(state.inboxes.slice(28)).toEqual([
    ["r29", 0],
    ["r32", 2],
  ]);
  expect(state.winner.value).toHaveLength(300);
});

test("follows each tick queue, and reports when the remaining ones are all paused", async () => {
  const { store, probe, addHost, snapshot, onTicksPaused } = await setUp();
  await snapshot();
  const queue = await addHost(2);
  await snapshot();
  await (await addHost(1)).pause();
  expect((await snapshot()).tickQueues).toMatchObject([
    { host: "h1", state: "paused", jobs: 1 },
    { host: "h2", state: "running", jobs: 1 },
  ]);
  expect(onTicksPaused).not.toHaveBeenCalled();
  await store.redis.hdel(store.keys.hosts, "2");
  expect((await snapshot()).tickQueues).toMatchObject([{ state: "paused" }, { state: "stopped" }]);
  expect(onTicksPaused).toHaveBeenCalledOnce();
  await probe.close();
  expect(await store.redis.hget(queue.toKey("meta"), "opts.maxLenEvents")).toBe("7");
});

test("lists the six newest restart jobs with their outcomes", async () => {
  const { store, probe, connection, snapshot } = await setUp();
  const options = { prefix: store.keys.bull, connection };
  const queue = new Queue(START_QUEUE, options);
  for (let i = 0; i < 7; i++) await queue.add("start", { robot: r1, reason: "died" });
  const worker = new Worker(START_QUEUE, null, options);
  await worker.waitUntilReady();
  const take = () => worker.getNextJob("token", { block: false });
  for (let i = 0; i < 2; i++) await (await take()).moveToCompleted(null, "token", false);
  await (await take()).moveToFailed(new Error("no host"), "token");
  await worker.close();
  const { restartJobs, supervision } = await snapshot();
  await probe.close();
  expect(supervision).toEqual({ isPaused: false, waiting: 4 });
  expect(restartJobs.slice(3)).toEqual([
    { id: "4", robot: r1, reason: "died", state: "waiting" },
    { id: "3", robot: r1, reason: "died (no host)", state: "failed" },
    { id: "2", robot: r1, reason: "died", state: "completed" },
  ]);
});

test("without viewers, reads only a last snapshot when it is closed", async () => {
  const { store, feed, probe, listeners, addHost } = await setUp();
  const reads = vi.spyOn(store.roster, "slots");
  const publish = vi.spyOn(feed, "publish");
  const closeQueue = vi.spyOn(Queue.prototype, "close");
  await addHost(1);
  listeners.mockReturnValue(0);
  await advance(store.redis, POLL_MS);
  await probe.close();
  listeners.mockReturnValue(1);
  await advance(store.redis, POLL_MS);
  expect(reads).toHaveBeenCalledOnce();
  expect(publish.mock.calls).toMatchObject([["redis", { tickQueues: [{ state: "stopped" }] }]]);
  expect(closeQueue).toHaveBeenCalledTimes(2);
});
