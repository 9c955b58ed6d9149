/**
 * Tests the rate of BullMQ ticks and their recovery from Redis failures.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "bullmq";
import { expect, onTestFinished, test, vi } from "vitest";
import { close, connect } from "../../../redis/connect.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { Ticks } from "../../../coordinator/bullmq/ticks.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../../support/redis.ts";

type Connect = NonNullable<ConstructorParameters<typeof Ticks>[1]>;

async function fixture(everyMs: number, url = redisUrl(), connectToQueue?: Connect) {
  const prefix = runKeys(freshRun()).bull;
  const dueTimes: number[] = [];
  const warnings: string[] = [];
  const logger = makeLogger("silent");
  const ticks = new Ticks(
    {
      onError: (error) => expect.unreachable(error.message),
      prefix,
      queue: "ticks-test",
      everyMs,
      redisUrl: url,
      onTick: (dueAtMs) => void dueTimes.push(dueAtMs),
      onWarning: (warning) => void warnings.push(warning),
      logger,
    },
    connectToQueue,
  );
  onTestFinished(() => ticks.close());
  await ticks.start();
  return { prefix, dueTimes, warnings, ticks, logger };
}

/** Waits until ticks resume and returns the milliseconds elapsed since `beforeMs`. */
async function msUntilResumed(dueTimes: readonly number[], beforeMs: number): Promise<number> {
  const before = dueTimes.length;
  // Wait for three more ticks, because the first two may already have been in flight.
  await eventually(() => dueTimes.length > before + 2);
  return performance.now() - beforeMs;
}

test("emits ticks at the configured interval, with their scheduled time", async () => {
  const { dueTimes } = await fixture(50);
  await eventually(() => dueTimes.length > 0);
  const beforeMs = performance.now();
  const before = dueTimes.length;
  await eventually(() => dueTimes.length >= before + 40);
  const tookMs = performance.now() - beforeMs;
  expect(tookMs).toBeGreaterThan(1600);
  expect(tookMs).toBeLessThan(BOUNDED_MS);
  for (const dueAtMs of dueTimes) expect(Math.abs(dueAtMs - Date.now())).toBeLessThan(60_000);
});

test("resumes ticking after its Redis keys are deleted", async () => {
  const { prefix, dueTimes } = await fixture(50);
  const redis = await openRedis();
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
  const redis = await openRedis(url);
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
  const redis = await openRedis(url);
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
        onError: (error) => expect.unreachable(error.message),
        prefix: run.bull,
        queue: `ticks-${i}`,
        everyMs,
        redisUrl: redisUrl(),
        onTick: () => (counts[i]! += 1),
        onWarning: () => {},
        logger: makeLogger("silent"),
      }),
  );
  onTestFinished(async () => void (await Promise.all(both.map((ticks) => ticks.close()))));
  await Promise.all(both.map((ticks) => ticks.start()));
  await eventually(() => counts[1]! >= 3 && counts[0]! > 2 * counts[1]!);
  expect(counts[1]).toBeLessThan(counts[0]!);
});

function openQueue(prefix: string): Queue {
  const connection = connect(redisUrl(), { role: "bullmq" });
  const queue = new Queue("ticks-test", { prefix, connection, skipMetasUpdate: true });
  onTestFinished(() => queue.close().then(() => close(connection)));
  return queue;
}

test("pausing the queue stops the ticks until it is resumed, and is reported once", async () => {
  const { prefix, dueTimes, warnings } = await fixture(20);
  const queue = openQueue(prefix);
  await eventually(() => dueTimes.length > 0);
  await queue.pause();
  await eventually(() => warnings.some((warning) => warning.includes("ticks-test is paused")));
  const ticked = dueTimes.length;
  const warned = warnings.length;
  // This is long enough for the watchdog to consider a queue stuck.
  await sleep(2500);
  expect([dueTimes.length, warnings.length]).toEqual([ticked, warned]);
  await queue.resume();
  await eventually(() => dueTimes.length > ticked + 3);
});

test("a local timer replaces a stuck queue, is reported, and stops if the queue is paused", async () => {
  const { prefix, dueTimes, warnings } = await fixture(20);
  const queue = openQueue(prefix);
  // No repair helps against a job that occupies the queue's only place.
  await queue.setGlobalConcurrency(1);
  await (await openRedis()).lpush(`${prefix}:ticks-test:active`, "stuck");
  await eventually(() => warnings.some((warning) => warning.includes("a local timer")));
  await msUntilResumed(dueTimes, 0);
  await queue.pause();
  await eventually(() => warnings.at(-1)!.includes("is paused"));
  const ticked = dueTimes.length;
  await sleep(200);
  expect(dueTimes).toHaveLength(ticked);
});

test("a frozen process does not report its queue as stuck", async () => {
  const { prefix, dueTimes, warnings } = await fixture(20);
  await eventually(() => dueTimes.length > 0);
  // Hold back the next job, so that the watchdog runs first when the process continues.
  const redis = await openRedis();
  await openQueue(prefix).setGlobalConcurrency(1);
  await redis.lpush(`${prefix}:ticks-test:active`, "held");
  await sleep(100);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2200);
  await sleep(300);
  expect(warnings).toEqual([]);
});

test("limits the queue's event stream, also after Redis loses its data", async () => {
  const { url } = await startRedis();
  const { prefix } = await fixture(10, url);
  const redis = await openRedis(url);
  const limit = () => redis.hget(`${prefix}:ticks-test:meta`, "opts.maxLenEvents");
  await eventually(async () => (await limit()) === "10");
  await redis.flushall();
  await eventually(async () => (await limit()) !== null);
  expect(await limit()).toBe("10");
});

test("a job from a distant Redis starts the rounds of the jobs that were skipped", async () => {
  const roundTripMs = 100;
  const server = await startRedis();
  const proxy = createServer({ noDelay: true }, (client) => {
    const upstream = createConnection({ port: server.port, host: "127.0.0.1", noDelay: true });
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      from.on("data", (data) => setTimeout(() => to.write(data), roundTripMs / 2));
      from.on("error", () => {}).on("close", () => to.destroy());
    }
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close());
  await once(proxy, "listening");
  const { port } = proxy.address() as AddressInfo;
  const { prefix, dueTimes } = await fixture(20, `redis://127.0.0.1:${port}`);
  await eventually(() => dueTimes.length >= 50);
  // A job takes at least two round trips, which is ten periods.
  const jobs = Number(await (await openRedis(server.url)).get(`${prefix}:ticks-test:id`));
  expect(jobs).toBeLessThan(dueTimes.length / 2);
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

test.for([
  { state: "scheduled", repairsAtMs: [2400, 3200, 4600], timerTicks: 26, warningCount: 1 },
  { state: "unscheduled", repairsAtMs: [1000, 1800, 3200], timerTicks: 26, warningCount: 1 },
  { state: "unreachable", repairsAtMs: [1000, 1800, 3200], timerTicks: 0, warningCount: 0 },
  { state: "paused", repairsAtMs: [], timerTicks: 0, warningCount: 1 },
])(
  "the watchdog handles five seconds without a job from a queue that is $state",
  async ({ state, ...expected }) => {
    const { dueTimes, warnings, upsert, isPaused, logger } = await manualJobs(
      Number(state === "scheduled"),
    );
    const warn = vi.spyOn(logger, "warn");
    const repairsAtMs: number[] = [];
    upsert.mockImplementation(async () => void repairsAtMs.push(performance.now()));
    isPaused.mockResolvedValue(state === "paused");
    if (state === "unreachable") isPaused.mockRejectedValue(new Error("down"));
    // The watchdog counts from its first check, at 200 ms.
    await vi.advanceTimersByTimeAsync(5000);
    expect({
      repairsAtMs,
      timerTicks: dueTimes.length,
      warningCount: warnings.length,
    }).toEqual(expected);
    expect(warn).toHaveBeenCalledTimes(state === "unreachable" ? 0 : repairsAtMs.length);
  },
);

test("does not warn of late ticks when Redis returns from an outage", async () => {
  const { isPaused, logger } = await manualJobs();
  const warn = vi.spyOn(logger, "warn");
  isPaused.mockRejectedValueOnce(new Error("down"));
  await vi.advanceTimersByTimeAsync(5000);
  expect(warn).not.toHaveBeenCalled();
});

/** Starts ticks of 100 ms in virtual time. The test, instead of Redis, delivers the jobs. */
async function manualJobs(schedulers = 0) {
  const redis = await openRedis();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const remove = vi.fn<Queue["removeJobScheduler"]>().mockResolvedValue(true);
  const upsert = vi.fn<(...args: Parameters<Queue["upsertJobScheduler"]>) => Promise<void>>();
  const isPaused = vi.fn<Queue["isPaused"]>().mockResolvedValue(false);
  const queue = {
    removeJobScheduler: remove,
    upsertJobScheduler: upsert,
    getJobSchedulersCount: async () => schedulers,
    isPaused,
    close() {},
  };
  const worker = { close: vi.fn<() => void>() };
  const connectToQueue = vi.fn<Connect>(
    () => ({ queue, worker, redis }) as unknown as ReturnType<Connect>,
  );
  const started = await fixture(100, redisUrl(), connectToQueue);
  const [, onJob] = connectToQueue.mock.lastCall!;
  /** Delivers a job, and returns the number of ticks until `forMs` later. */
  const deliver = async (dueAtMs: number, forMs: number) => {
    const before = started.dueTimes.length;
    onJob(dueAtMs);
    await vi.advanceTimersByTimeAsync(forMs);
    return started.dueTimes.length - before;
  };
  return { ...started, worker, deliver, remove, upsert, isPaused };
}

test("catches up on a bounded number of rounds, until the next job or close()", async () => {
  const { deliver, dueTimes, ticks } = await manualJobs();
  expect([await deliver(1000, 500), await deliver(1100, 500)]).toEqual([1, 1]);
  expect(dueTimes).toEqual([1000, 1100]);
  expect(await deliver(1400, 500)).toBe(3);
  expect(await deliver(9000, 1000)).toBe(7);
  expect([await deliver(9500, 100), await deliver(9600, 500)]).toEqual([2, 1]);
  await deliver(20_000, 0);
  await ticks.close();
  expect(await deliver(20_100, 5000)).toBe(0);
});

test("handles a second interruption like the first", async () => {
  const { deliver, warnings, upsert, isPaused } = await manualJobs();
  await deliver(0, 400);
  for (const dueAtMs of [100, 10_000]) {
    upsert.mockClear();
    expect(await deliver(dueAtMs, 5000)).toBe(29);
    expect(upsert).toHaveBeenCalledTimes(3);
  }
  isPaused.mockResolvedValue(true);
  for (const dueAtMs of [20_000, 30_000]) expect(await deliver(dueAtMs, 3000)).toBe(1);
  expect(warnings.join().match(/stuck|paused/g)).toEqual(["stuck", "stuck", "paused", "paused"]);
});

test("probes once at a time, and allows for the round trip before it repairs", async () => {
  const { deliver, worker, upsert, remove, isPaused } = await manualJobs();
  const reply = Promise.withResolvers<boolean>();
  isPaused.mockReturnValue(reply.promise);
  await deliver(0, 400);
  await deliver(100, 1200);
  expect(isPaused).toHaveBeenCalledTimes(1);
  reply.resolve(false);
  // The reply took 400 ms, so the job is late after 100 + 600 + 3 * 400 ms.
  await vi.advanceTimersByTimeAsync(600);
  expect(upsert).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(200);
  expect([upsert.mock.calls.length, remove.mock.calls.length]).toEqual([2, 2]);
  expect(worker.close).toHaveBeenCalledOnce();
  expect(upsert.mock.lastCall![2]?.opts).toEqual({ removeOnComplete: true, removeOnFail: true });
});
