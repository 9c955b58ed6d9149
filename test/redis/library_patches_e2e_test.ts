/**
 * Tests what each patch relies on. A case named "plain" runs without the patch: if it fails after an
 * upgrade, the library has changed, and the patch may be unnecessary. The patches for Redis Cluster are
 * tested in cluster_client_e2e_test.ts, and the TLS server names in connect_e2e_test.ts.
 *
 * @module
 */
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { type Job, Queue, type QueueOptions, Worker } from "bullmq";
import { Redis, type RedisOptions } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import type { RedisClient } from "../../redis/client.ts";
import { close, connect } from "../../redis/connect.ts";
import {
  dueTimeMs,
  failWhenSilent,
  isLost,
  queueKeys,
  removeOnCompletion,
  restoreEventLimit,
  socketOf,
} from "../../redis/library_patches.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../support/redis.ts";
import { startRedisProxy } from "../support/redis_proxy.ts";

const CLIENTS = ["patched", "plain"] as const;

/** Opens a client with the options that BullMQ needs. */
function openClient(
  kind: (typeof CLIENTS)[number],
  url = redisUrl(),
  options: Pick<RedisOptions, "commandTimeout" | "reconnectOnError"> = {},
): Redis {
  const redis =
    kind === "patched"
      ? (connect(url, { role: "bullmq" }) as Redis)
      : new Redis(url, { maxRetriesPerRequest: null, ...options }).on("error", () => {});
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** Opens a new queue, and a worker that takes a job only when asked to. */
function openQueue(connection: RedisClient, options: Partial<QueueOptions> = {}) {
  const name = freshRun();
  const queue = new Queue(name, { connection, ...options }).on("error", () => {});
  const worker = new Worker(name, null, { connection }).on("error", () => {});
  onTestFinished(async () => void (await Promise.allSettled([worker.close(true), queue.close()])));
  const take = (): Promise<Job> => worker.getNextJob("token");
  return { queue, worker, take, keys: queueKeys(queue.qualifiedName) };
}

/** Returns the URL of a proxy that refuses the first command with this name. */
async function refusingOnce(name: string, url = redisUrl()): Promise<string> {
  const names = new Set([name]);
  const refuse = ([command]: readonly string[]) => (names.delete(command!) ? "busy" : undefined);
  return (await startRedisProxy(url, refuse)).url;
}

function spyOnConsole() {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return warn;
}

describe("info and duplicate", () => {
  it.for(CLIENTS)(
    "only a plain client makes BullMQ warn of an eviction policy (%s)",
    async (kind) => {
      const redis = openClient(kind, (await startRedis()).url);
      await redis.config("SET", "maxmemory-policy", "volatile-lru");
      const warn = spyOnConsole();
      const { queue, worker } = openQueue(redis);
      await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
      expect(warn.mock.calls.length > 0).toBe(kind === "plain");
    },
  );

  it.for(CLIENTS)(
    "only a plain client warns and fails if the ACL denies INFO (%s)",
    async (kind) => {
      const { url } = await startRedis();
      await (await openRedis(url)).acl("SETUSER", "default", "-info");
      const warn = spyOnConsole();
      const { queue, worker } = openQueue(openClient(kind, url));
      const results = await Promise.allSettled([queue.waitUntilReady(), worker.waitUntilReady()]);
      const expected = kind === "plain" ? "rejected" : "fulfilled";
      expect(results.map(({ status }) => status)).toEqual([expected, expected]);
      expect(warn.mock.calls.length > 0).toBe(kind === "plain");
    },
  );

  it("a plain worker with skipVersionCheck blocks for whole seconds", async () => {
    const { url } = await startRedis();
    const connection = openClient("plain", url);
    const monitor = await connection.monitor();
    onTestFinished(() => monitor.disconnect());
    const timeouts: number[] = [];
    monitor.on("monitor", (_time: string, [command, , timeout]: string[]) => {
      if (command?.toLowerCase() === "bzpopmin") timeouts.push(Number(timeout));
    });
    const options = { connection, skipVersionCheck: true, drainDelay: 1.5 };
    const worker = new Worker(freshRun(), async () => {}, options).on("error", () => {});
    onTestFinished(() => worker.close(true));
    await eventually(() => timeouts.length > 0);
    expect(timeouts[0]).toBe(2);
  });

  it("INFO hides the eviction policy and an error reply, but not a lost connection", async () => {
    const redis = await openRedis((await startRedis()).url);
    expect(await redis.info("memory")).not.toMatch(/maxmemory_policy|redis_version/);
    await redis.acl("SETUSER", "default", "-info");
    expect(await redis.info()).toBe("redis_version:6.2.0\r\n");
    await close(redis);
    const callback = vi.fn<() => void>();
    await expect(redis.info(callback)).rejects.toThrow("Connection is closed");
    expect(callback).toHaveBeenCalledExactlyOnceWith(expect.any(Error));
  });
});

describe("error replies of a proxy", () => {
  it.for(CLIENTS)(
    "only a plain client uses database 0 after a refused SELECT (%s)",
    async (kind) => {
      const { url } = await startRedis();
      await openClient(kind, await refusingOnce("select", `${url}/1`)).set("key", "value");
      expect(await (await openRedis(url)).exists("key")).toBe(kind === "plain" ? 1 : 0);
    },
  );

  it.for(CLIENTS)(
    "only a plain client stays in a transaction after a refused EXEC (%s)",
    async (kind) => {
      const redis = openClient(kind, await refusingOnce("exec"));
      await expect(redis.multi().get(freshRun()).exec()).rejects.toThrow("busy");
      expect(await redis.get(freshRun())).toBe(kind === "plain" ? "QUEUED" : null);
    },
  );

  it.for(CLIENTS)(
    "only a plain client leaves a queue unusable after a refused INFO (%s)",
    async (kind) => {
      let isRefusing = false;
      const { url } = await startRedisProxy(redisUrl(), () => (isRefusing ? "busy" : undefined));
      const redis = openClient(kind, url);
      await redis.ping();
      isRefusing = true;
      const queue = new Queue(freshRun(), { connection: redis }).on("error", () => {});
      await Promise.allSettled([queue.waitUntilReady()]);
      isRefusing = false;
      const [counts] = await Promise.allSettled([queue.getJobCounts()]);
      expect(counts.status).toBe(kind === "plain" ? "rejected" : "fulfilled");
      await Promise.allSettled([queue.close()]);
    },
  );

  it("a worker pauses between refused fetches", async () => {
    const timesMs: number[] = [];
    const { url } = await startRedisProxy(redisUrl(), ([name]) => {
      if (!name!.startsWith("eval")) return undefined;
      timesMs.push(performance.now());
      return "busy";
    });
    const options = { connection: openClient("patched", url), skipStalledCheck: true };
    const worker = new Worker(freshRun(), async () => {}, options).on("error", () => {});
    onTestFinished(() => worker.close(true));
    await eventually(() => timesMs.length > 3);
    expect(timesMs[3]! - timesMs[0]!).toBeGreaterThan(250);
  });
});

describe("the socket and the pending commands", () => {
  it.for(CLIENTS)(
    "only a plain client warns when a demoted primary rejects many commands (%s)",
    async (kind) => {
      const { url } = await startRedis();
      const redis =
        kind === "patched"
          ? await openRedis(url)
          : openClient(kind, url, { reconnectOnError: () => true });
      const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
      onTestFinished(() => warn.mockRestore());
      await redis.replicaof("127.0.0.1", 1);
      await Promise.allSettled(Array.from({ length: 20 }, () => redis.incr("count")));
      expect(warn.mock.calls.length > 0).toBe(kind === "plain");
    },
  );

  it("socketOf() returns the socket on which replies arrive", async () => {
    const redis = openClient("plain");
    await redis.ping();
    const data = once(socketOf(redis)!, "data");
    await redis.ping();
    expect(String(await data)).toBe("+PONG\r\n");
    expect(socketOf(redis)!.connecting).toBe(false);
  });

  it("failWhenSilent() fails a command, and gives the next one its own reply", async () => {
    const redis = openClient("plain");
    failWhenSilent(redis, 400);
    await redis.ping();
    const socket = socketOf(redis);
    const key = freshRun();
    await expect(redis.blpop(key, 0)).rejects.toThrow("Command timed out");
    await (await openRedis()).rpush(key, "late");
    await eventually(() => redis.commandQueue.length === 0);
    expect([await redis.echo("next"), socketOf(redis) === socket]).toEqual(["next", true]);
  });

  it.for(CLIENTS)(
    "only a plain client's timeout expires while the process is busy (%s)",
    async (kind) => {
      const redis = openClient(
        "plain",
        redisUrl(),
        kind === "plain" ? { commandTimeout: 1000 } : {},
      );
      if (kind === "patched") failWhenSilent(redis, 1000);
      await once(redis, "ready");
      // After this phase of the event loop, timers run before any socket is polled.
      await setImmediate();
      const reply = redis.ping().catch(String);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1300);
      expect(await reply).toBe(kind === "plain" ? "Error: Command timed out" : "PONG");
    },
  );
});

describe("BullMQ's keys", () => {
  /** Leaves a job in each state on a new server, and returns the keys that BullMQ has created. */
  async function fillQueue(kind: (typeof CLIENTS)[number]) {
    const redis = openClient(kind, (await startRedis()).url);
    const { queue, take, keys } = openQueue(redis);
    await queue.addBulk(["completed", "failed", "active"].map((name) => ({ name, data: {} })));
    await (await take()).moveToCompleted("done", "token", false);
    await (await take()).moveToFailed(new Error("failed"), "token", false);
    const active = await take();
    await active.log("text");
    await queue.add("waiting", {}, { deduplication: { id: "once", ttl: BOUNDED_MS } });
    await queue.add("prioritized", {}, { priority: 1 });
    await queue.add("delayed", {}, { delay: BOUNDED_MS });
    await queue.upsertJobScheduler("tick", { every: BOUNDED_MS });
    return { redis, queue, keys, active, names: await redis.keys("*") };
  }

  it.for(CLIENTS)("only a plain client leaves keys without an expiry (%s)", async (kind) => {
    const { redis, names } = await fillQueue(kind);
    const ttls = await Promise.all(names.map((name) => redis.pttl(name)));
    const permanent = names.filter((_name, index) => ttls[index] === -1);
    expect(permanent).toEqual(kind === "plain" ? expect.arrayContaining([expect.any(String)]) : []);
  });

  it("queueKeys() names every key, and finds each job in a list or set", async () => {
    const { redis, queue, keys, active, names } = await fillQueue("plain");
    const states = await Promise.all([
      ...keys.jobLists.map((key) => redis.lrange(key, 0, -1)),
      ...keys.jobSets.map((key) => redis.zrange(key, 0, "-1")),
    ]);
    const ofJobs = [keys.lock(active.id!), keys.deduplication("once"), keys.scheduler("tick")];
    expect(names).toEqual(expect.arrayContaining(ofJobs));
    const fixed = [
      ...keys.jobLists,
      ...keys.jobSets,
      keys.schedulers,
      ...keys.others,
      ...keys.timers,
    ];
    expect([...fixed, ...ofJobs, ...states.flat().flatMap(keys.job)]).toEqual(
      expect.arrayContaining(names),
    );
    expect(await redis.hget(keys.meta, "paused")).toBeNull();
    await queue.pause();
    expect(await redis.hget(keys.meta, "paused")).not.toBeNull();
  });

  it("a plain queue forgets its limit on events, and restoreEventLimit() stores it again", async () => {
    const redis = openClient("plain");
    const { queue, keys } = openQueue(redis, { streams: { events: { maxLen: 7 } } });
    await eventually(async () => (await queue.getMeta()).maxLenEvents === 7);
    await redis.del(keys.meta);
    await queue.add("job", {});
    expect((await queue.getMeta()).maxLenEvents).toBe(10_000);
    await restoreEventLimit(redis, queue, 7);
    expect((await queue.getMeta()).maxLenEvents).toBe(7);
  });
});

describe("BullMQ's jobs", () => {
  it("removeOnCompletion() keeps only that job out of the history", async () => {
    const { queue, take } = openQueue(openClient("patched"));
    const opts = { removeOnComplete: 10 };
    await queue.addBulk(["removed", "kept"].map((name) => ({ name, data: {}, opts })));
    const jobs = [await take(), await take()];
    removeOnCompletion(jobs[0]!);
    for (const job of jobs) await job.moveToCompleted("done", "token", false);
    expect((await queue.getCompleted()).map(({ name }) => name)).toEqual(["kept"]);
  });

  it("dueTimeMs() knows the delay of a scheduled job, which the plain field has lost", async () => {
    const { queue, worker } = openQueue(openClient("patched"));
    await queue.upsertJobScheduler("tick", { every: 300, startDate: Date.now() + 300 });
    const { next } = (await queue.getJobScheduler("tick"))!;
    let job: Job | undefined;
    await eventually(async () => (job = await worker.getNextJob("token")) !== undefined);
    expect([dueTimeMs(job!), job!.delay]).toEqual([Math.max(next!, job!.timestamp), 0]);
  });

  it("isLost() recognizes a job whose data Redis has evicted", async () => {
    const redis = openClient("patched");
    const { queue, take, keys } = openQueue(redis);
    const [evicted] = await queue.addBulk(
      ["evicted", "intact"].map((name) => ({ name, data: {} })),
    );
    await redis.del(keys.job(evicted!.id!));
    expect([isLost(await take()), isLost(await take())]).toEqual([true, false]);
  });
});
