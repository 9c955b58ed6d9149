/**
 * Tests that each request to start a robot is processed exactly once, by a host with spare
 * capacity.
 *
 * @module
 */
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { expect, onTestFinished, test, vi } from "vitest";
import { runKeys, START_QUEUE } from "../../../robots/redis/keys.ts";
import {
  StartQueue,
  StartWorker,
  type StartOutcome,
} from "../../../coordinator/bullmq/start_queue.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../../support/redis.ts";

const [R1, R2, LAST] = ["r1", "r2", "last"].map(robotId) as [RobotId, RobotId, RobotId];

type Ensure = (robot: RobotId) => StartOutcome | Promise<StartOutcome>;

const requests = (...robots: RobotId[]) => robots.map((robot) => ({ robot, reason: "test" }));

function fixture(url = redisUrl()) {
  const options = {
    prefix: runKeys(freshRun()).bull,
    redisUrl: url,
    logger: makeLogger("silent"),
  };
  const queue = new StartQueue(options);
  onTestFinished(() => queue.close());
  const bull = { prefix: options.prefix, connection: { url } };
  return {
    queue,
    /** Options for BullMQ's own classes. */
    bull,
    /** Opens the same queue with BullMQ's own class. */
    inspect: () => {
      const plain = new Queue(START_QUEUE, bull).on("error", () => {});
      onTestFinished(() => plain.close());
      return plain;
    },
    /** Starts a worker and records which robots it is asked to start. */
    host: (ensure: Ensure = () => "started") => {
      const requested: RobotId[] = [];
      const worker = new StartWorker(options, async (robot) => {
        requested.push(robot);
        return ensure(robot);
      });
      onTestFinished(() => worker.close());
      return { requested, worker };
    },
  };
}

test("does not enqueue duplicate jobs for a robot", async () => {
  const { queue, host } = fixture();
  for (let i = 0; i < 5; i++) await queue.ensure(requests(R1, R2, R1));
  await queue.ensure(requests(LAST));
  const { requested } = host();
  await eventually(() => requested.includes(LAST));
  expect([...requested].sort()).toEqual([LAST, R1, R2]);
});

test("accepts a new job for a robot once the previous job has completed", async () => {
  const { queue, host } = fixture();
  const { requested } = host(() => "running");
  for (let times = 1; times <= 3; times++) {
    await eventually(async () => {
      await queue.ensure(requests(R1));
      return requested.length >= times;
    });
  }
  expect(new Set(requested)).toEqual(new Set([R1]));
});

test("hands a job to another host when the first is full", async () => {
  const { queue, host } = fixture();
  const full = host(() => "full");
  await queue.ensure(requests(R1));
  await eventually(() => full.requested.length > 0);
  const available = host();
  await eventually(() => available.requested.length > 0);
  expect(available.requested).toEqual([R1]);
});

test("hands a declined job to another host despite clock skew", async () => {
  const { queue, host } = fixture();
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 600_000);
  onTestFinished(() => clock.mockRestore());
  const full = host(() => "full");
  await queue.ensure(requests(R1));
  await eventually(() => full.requested.length > 0);
  await full.worker.close();
  clock.mockRestore();
  const { requested } = host();
  await eventually(() => requested.length > 0);
  expect(requested).toEqual([R1]);
});

test("a worker that declined a job takes it again once it is woken", async () => {
  const { queue, host } = fixture();
  let capacity = 0;
  const { requested, worker } = host(() => (capacity > 0 ? "started" : "full"));
  await queue.ensure(requests(R1));
  await eventually(() => requested.length > 0);
  capacity = 1;
  const before = requested.length;
  worker.wake();
  await eventually(() => requested.length > before);
  expect(new Set(requested)).toEqual(new Set([R1]));
});

test("delivers each job exactly once when three hosts share the queue", async () => {
  const { queue, host } = fixture();
  const robots = Array.from({ length: 50 }, (_, i) => robotId(`r${i}`));
  const hosts = [host(), host(), host()];
  await queue.ensure(requests(...robots));
  const requested = () => hosts.flatMap((it) => it.requested);
  await eventually(() => requested().length >= robots.length);
  expect(requested().sort()).toEqual([...robots].sort());
});

test("accepts a new job for a robot after its previous job failed", async () => {
  const { queue, host } = fixture();
  let failures = 2;
  const { requested } = host(() => {
    failures -= 1;
    if (failures >= 0) throw new Error("Redis is unavailable");
    return "started";
  });
  await eventually(async () => {
    await queue.ensure(requests(R1));
    return failures < 0;
  });
  expect(requested.length).toBeGreaterThanOrEqual(3);
});

test.for(["started", "running", "ended", "error"] as const)(
  "accepts the first request after a job with the outcome %s",
  async (outcome) => {
    const { queue, host, inspect } = fixture();
    const plain = inspect();
    await queue.ensure(requests(R1));
    const { requested } = host(() =>
      outcome === "error" ? Promise.reject(new Error("cannot spawn")) : outcome,
    );
    await eventually(async () => requested.length > 0 && (await plain.getActiveCount()) === 0);
    await queue.ensure(requests(R1));
    await expect.poll(() => requested, { timeout: BOUNDED_MS }).toEqual([R1, R1]);
  },
);

test("adds no job for a robot whose job was declined or is still active", async () => {
  const { queue, host, inspect } = fixture();
  const finish = Promise.withResolvers<StartOutcome>();
  await queue.ensure(requests(R1, R2));
  const { requested } = host((robot) => (robot === R1 ? finish.promise : "full"));
  const plain = inspect();
  await eventually(async () => requested.includes(R2) && (await plain.getWaitingCount()) === 1);
  for (let i = 0; i < 3; i++) await queue.ensure(requests(R1, R2));
  expect(await plain.getJobCountByTypes("waiting", "active")).toBe(2);
  finish.resolve("started");
});

test.for(["completed", "failed", "evicted"] as const)(
  "accepts a repeated request after a job was %s without releasing its key",
  async (fate) => {
    const { queue, host, bull, inspect } = fixture();
    await queue.ensure(requests(R1));
    const other = new Worker(START_QUEUE, null, bull);
    onTestFinished(() => other.close());
    const job = await other.getNextJob("token");
    if (fate === "failed") await job.moveToFailed(new Error("stalled too often"), "token", false);
    else await job.moveToCompleted("started", "token", false);
    const plain = inspect();
    if (fate === "evicted")
      await (await openRedis()).del(plain.toKey(job.id!), plain.toKey("completed"));
    // If BullMQ starts to release a key that has an expiry, the queue no longer has to.
    expect(await plain.getDeduplicationJobId(R1)).toBe(job.id);
    for (let i = 0; i < 3; i++) await queue.ensure(requests(R1));
    const { requested } = host();
    await eventually(() => requested.length === 1);
  },
);

test("reassigns a job to another host if the original worker dies", async () => {
  const { queue, host } = fixture();
  const dying = host(() => new Promise(() => {}));
  await queue.ensure(requests(R1));
  await eventually(() => dying.requested.length === 1);
  await dying.worker.close();
  const next = host();
  await eventually(() => next.requested.length > 0);
  expect(next.requested).toEqual([R1]);
});

test("once Redis recovers, processes the jobs that were enqueued during the outage", async () => {
  const first = await startRedis();
  const { queue, host } = fixture(first.url);
  const { requested } = host();
  await queue.ensure(requests(R1));
  await eventually(() => requested.length === 1);
  process.kill(first.pid, "SIGKILL");
  await first.exited;
  const waiting = queue.ensure(requests(R2));
  await startRedis({ port: first.port });
  await waiting;
  await eventually(() => requested.length === 2);
  expect(requested).toEqual([R1, R2]);
});

test("close() does not hang while Redis is down", async () => {
  const { url, pid, exited } = await startRedis();
  const { queue, host } = fixture(url);
  const { worker, requested } = host();
  await queue.ensure(requests(R1));
  await eventually(() => requested.length === 1);
  process.kill(pid, "SIGKILL");
  await exited;
  const beforeMs = performance.now();
  await Promise.all([queue.close(), worker.close()]);
  expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
});

test("keeps the limit on its events after Redis loses its data", async () => {
  const { url } = await startRedis();
  const redis = new Redis(url);
  onTestFinished(() => redis.disconnect());
  const { queue } = fixture(url);
  await queue.ensure(requests(R1));
  await redis.flushall();
  await queue.ensure(requests(R1));
  const [meta] = await redis.keys("*:meta");
  expect(await redis.hget(meta!, "opts.maxLenEvents")).toBe("1000");
  expect(await redis.pttl(meta!)).toBeGreaterThan(0);
});

test("a full worker returns the job and pauses for a while, and cannot be woken once closed", async () => {
  const { url } = await startRedis();
  const { queue, host } = fixture(url);
  const timesMs: number[] = [];
  const { worker } = host(() => {
    timesMs.push(performance.now());
    return "full";
  });
  await queue.ensure(requests(R1));
  await eventually(() => timesMs.at(-1)! - timesMs[0]! > 1900);
  expect(timesMs.length).toBeLessThan(10);
  await Promise.all([worker.close(), queue.close()]);
  worker.wake();
  const redis = await openRedis(url);
  await eventually(async () => !String(await redis.client("LIST")).includes("hearsay-bullmq"));
});
