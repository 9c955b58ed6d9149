/**
 * Tests RunStore, in particular that a lost attempt can no longer write.
 *
 * @module
 */
import { CompletionBarrier } from "../../../robots/redis/completion_barrier.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import { AttemptOverError } from "../../../robots/redis/attempt.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import { primaryOf } from "../../../redis/client.ts";
import { slotNames } from "../../../robots/redis/robot_names.ts";
import { expect, test, vi } from "vitest";
import { close } from "../../../redis/connect.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import type { RosterEntry } from "../../../robots/redis/run_config.ts";
import { robotId } from "../../../lib/ids.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { stopClock } from "../../coordinator/fakes.ts";
import { freshRun, openRedis, startRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";

const R1 = robotId("r1");
const R2 = robotId("r2");

/**
 * Tolerance for timestamps, since each conversion to or from Redis time is only accurate to half a
 * round trip.
 */
const TOLERANCE_MS = 2000;
const near = (timeMs: number): unknown =>
  expect.toSatisfy((given: number) => Math.abs(given - timeMs) < TOLERANCE_MS);

const RUNNING: RosterEntry = { host: "here", pid: 7, generation: 1, state: "running" };
const LOSSY: FaultPlan = { rules: [{ kind: "loss", rate: 0.5 }] };

async function freshStore(): Promise<RunStore> {
  return new RunStore(await openRedis(), freshRun());
}

async function createdStore(url?: string): Promise<RunStore> {
  const store = new RunStore(await openRedis(url), freshRun());
  await store.create(RUN_CONFIG);
  return store;
}

test("exactly one of several concurrent create() calls succeeds", async () => {
  const store = await freshStore();
  const taken = await Promise.all(
    Array.from({ length: 10 }, (_, i) =>
      new RunStore(store.redis, store.run).create({ ...RUN_CONFIG, seed: `${i}` }),
    ),
  );
  expect(taken.filter(Boolean)).toHaveLength(1);
  const { config, state } = (await store.describe())!;
  expect(config.seed).toBe(`${taken.indexOf(true)}`);
  expect(state).toBe("dealing");
});

test("describe() returns undefined until the run is created", async () => {
  const store = await freshStore();
  expect(await store.describe()).toBeUndefined();
  await store.create(RUN_CONFIG);
  const startedAtMs = await store.open();
  expect(Math.abs(startedAtMs - monotonicNowMs())).toBeLessThan(TOLERANCE_MS);
  expect(await store.describe()).toMatchObject({
    config: RUN_CONFIG,
    state: "running",
    startedAtMs: near(startedAtMs),
  });
});

test("round-trips shares that contain binary data", async () => {
  const store = await createdStore();
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  await store.shares.write(new Map([[R1, bytes]]));
  expect(Uint8Array.from((await store.shares.read([R1])).get(R1)!)).toEqual(bytes);
  expect((await store.shares.read([R2])).get(R2)).toBeUndefined();
});

test("an upload fails when Redis is out of memory", async () => {
  const store = await createdStore((await startRedis()).url);
  await store.redis.config("SET", "maxmemory", "1");
  await expect(store.shares.write(new Map([[R1, new Uint8Array(1000)]]))).rejects.toThrow(/OOM/);
});

test("concurrent nextGeneration() calls return distinct consecutive numbers", async () => {
  const store = await createdStore();
  const generations = await Promise.all(
    Array.from({ length: 20 }, () => store.roster.nextGeneration(R1)),
  );
  expect([...generations].sort((a, b) => a - b)).toEqual(
    Array.from({ length: 20 }, (_, i) => i + 1),
  );
  expect(await store.roster.nextGeneration(R2)).toBe(1);
});

test("the roster registers a name only once", async () => {
  const store = await freshStore();
  await store.create({ ...RUN_CONFIG, robots: 1 });
  expect(await store.roster.add(R2, RUNNING)).toBe(true);
  expect(await store.roster.add(R2, { ...RUNNING, host: "elsewhere" })).toBe(false);
  expect(await store.roster.all()).toEqual(new Map([[R2, RUNNING]]));
  expect((await store.roster.slots()).sort()).toEqual([R1, R2]);
  expect((await store.poll()).slots).toEqual([R1, R2]);
});

test("ignores invalid robot names stored in Redis", async () => {
  const store = await freshStore();
  await store.redis.hset(store.keys.roster, "no name", "x", "r1", "x");
  expect(await store.roster.slots()).toEqual([R1]);
  expect((await store.poll()).slots).toEqual([R1]);
});

test("assigns a new version to each fault plan, even if it was used before", async () => {
  const store = await createdStore();
  expect(await store.faults.get()).toEqual({ version: undefined, plan: { rules: [] } });
  const versions = new Set<string | undefined>();
  for (const plan of [LOSSY, { rules: [] }, LOSSY]) {
    await store.faults.set(plan);
    const { version, plan: found } = await store.faults.get();
    expect(found).toEqual(plan);
    expect((await store.poll()).faultsVersion).toBe(version);
    versions.add(version);
  }
  expect(versions.size).toBe(3);
});

test("poll() rejects on a closed connection instead of reporting data loss", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await close(store.redis);
  await expect(store.poll()).rejects.toThrow(Error);
});

test("gives every control key the hash tag of the run", async () => {
  const { url } = await startRedis();
  const store = new RunStore(await openRedis(url), freshRun());
  await store.create(RUN_CONFIG);
  await store.open();
  await store.shares.write(new Map([[R1, Buffer.from("x")]]));
  await store.roster.set(R1, RUNNING);
  await store.faults.set(LOSSY);
  await store.roster.nextGeneration(R1);
  const keys = await store.redis.keys("*");
  expect(keys.length).toBeGreaterThan(4);
  expect(keys.filter((key) => !key.startsWith(`hearsay:{${store.run}}:`))).toEqual([]);
});

test("end() keeps the first outcome and returns it to later callers", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await store.open();
  const win = { robot: "r1", host: "h", file: { path: "/x", bytes: 3, sha256: "ab" } };
  expect(await store.end({ cause: "won", win })).toEqual({ changed: true, state: "won" });
  expect(await store.end({ cause: "timeout", reason: "late" })).toEqual({
    changed: false,
    state: "won",
  });
  expect(await store.end({ cause: "stopped", reason: "later" })).toEqual({
    changed: false,
    state: "won",
  });
  const fields = await store.runFields();
  expect(fields).toMatchObject({ state: "won", winner: "r1", bytes: "3" });
  expect(fields["reason"]).toBeUndefined();
});

test("distinguishes an invalid plan from a missing plan", async () => {
  const store = await freshStore();
  expect((await store.faults.get()).plan).toEqual({ rules: [] });
  for (const plan of ["{", "{}", '{"rules":[null]}', '{"rules":[{"kind":"loss","rate":30}]}']) {
    await store.redis.hset(store.keys.faults, { version: plan, plan });
    expect(await store.faults.get(), plan).toEqual({ version: plan, plan: undefined });
  }
});

/** Measures the traffic of a poll while an initial robot registers. */
async function bytesPerPoll(robots: number): Promise<number> {
  const store = await freshStore();
  await store.create({ ...RUN_CONFIG, robots });
  await store.shares.write(new Map(slotNames(robots).map((robot) => [robot, Buffer.from("x")])));
  await store.poll();
  await store.roster.add(robotId("guest"), RUNNING);
  const { slots } = await store.poll();
  expect(slots).toHaveLength(robots + 1);
  await store.roster.add(R1, RUNNING);
  const { stream } = primaryOf(store.redis, store.keys.run);
  const before = stream.bytesRead;
  expect((await store.poll()).slots).toBe(slots);
  return stream.bytesRead - before;
}

test("poll() reads about as many bytes in a run of 1,000 robots as in a run of 10", async () => {
  expect(await bytesPerPoll(1000)).toBeLessThan(2 * (await bytesPerPoll(10)));
});

test("a poll does not send its script again, and survives the loss of the script cache", async () => {
  const store = await createdStore((await startRedis()).url);
  await store.poll();
  const { stream } = primaryOf(store.redis, store.keys.run);
  const before = stream.bytesWritten;
  await store.poll();
  expect(stream.bytesWritten - before).toBeLessThan(300);
  await store.redis.script("FLUSH");
  expect((await store.poll()).state).toBe("dealing");
});

test("create() recognizes its own run after a lost reply", async () => {
  const store = await freshStore();
  const send = store.redis.sendCommand.bind(store.redis);
  vi.spyOn(store.redis, "sendCommand").mockImplementationOnce(
    async (command: Parameters<typeof send>[0]) => {
      await send(command);
      throw markConnectionError(new Error("timed out"));
    },
  );
  await expect(store.create(RUN_CONFIG)).rejects.toThrow("timed out");
  expect(await store.create(RUN_CONFIG)).toBe(true);
  expect((await store.runFields())["id"]).toBe(store.id);
});

test.each(["poll", "describe"] as const)("%s() sees the end of a pause", async (read) => {
  const creator = await freshStore();
  expect(creator.isPaused).toBe(false);
  await creator.create({ ...RUN_CONFIG, startsPaused: true });
  const store = new RunStore(creator.redis, creator.run);
  const run = (await store.describe())!;
  expect([creator.isPaused, run.isPaused]).toEqual([true, true]);
  await creator.unpause();
  await store[read]();
  expect(store.isPaused).toBe(false);
});

test("converts start times between the clocks of Redis and of this machine", async () => {
  const store = await freshStore();
  useVirtualTime();
  vi.advanceTimersByTime(3_600_000);
  await store.create(RUN_CONFIG);
  const startedAtMs = await store.open();
  const run = (await store.describe())!;
  await store.unpause();
  for (const each of [run, (await store.describe())!]) {
    expect(Math.abs(each.startedAtMs - startedAtMs)).toBeLessThan(60_000);
  }
});

test("keeps time zero if the clock of Redis jumps relative to the local one", async () => {
  const store = await createdStore();
  const jump = stopClock();
  await store.open();
  // The store must not compensate for a jump that precedes time zero.
  jump(60_000);
  await store.start();
  const startedAtMs = monotonicNowMs();
  jump(3_600_000);
  await store.poll();
  expect(store.startedAtMs).toEqual(near(startedAtMs));
  jump(-1_800_000);
  expect((await store.describe())!.startedAtMs).toEqual(near(startedAtMs));
});

test("announces a fault plan, and rereads neither it nor the groups while they are unchanged", async () => {
  const store = await createdStore();
  await store.faults.set(LOSSY);
  const [entry] = await newestEntries(store.redis, store.keys.events, 1);
  expect(eventOf(entry!)).toMatchObject({ kind: "planned", reason: JSON.stringify(LOSSY) });
  expect(await store.faults.get()).toBe(await store.faults.get());
  const slots = vi.spyOn(store.roster, "slots");
  for (let i = 0; i < 2; i++) await store.poll();
  expect(slots).toHaveBeenCalledOnce();
});

test("a slow host cannot overwrite the roster entry of a later generation", async () => {
  const store = await createdStore();
  const successor = { ...RUNNING, host: "successor", generation: 10 };
  await store.redis.hset(store.keys.roster, R1, "edited by hand");
  await store.roster.set(R1, successor);
  await store.roster.set(R1, { ...RUNNING, generation: 9 });
  expect(await store.roster.get(R1)).toEqual(successor);
  await store.roster.set(R1, { ...successor, state: "stopped" });
  expect(await store.roster.get(R1)).toMatchObject({ state: "stopped" });
});

/** Copies the run's hash to another server, as a restart from disk or a failover does. */
async function onOtherServer({ redis, keys, run, id }: RunStore): Promise<RunStore> {
  const other = await openRedis((await startRedis()).url);
  await other.hset(keys.run, await redis.hgetall(keys.run));
  return new RunStore(other, run, id);
}

test.for(["is on another server", "is deleted", "is replaced"])(
  "an attempt that %s is lost, and cannot write",
  async (loss) => {
    const created = await createdStore();
    const store = loss === "is on another server" ? await onOtherServer(created) : created;
    const { redis, keys, run } = store;
    if (store === created) await redis.del(keys.run);
    if (loss === "is replaced") await new RunStore(redis, run).create(RUN_CONFIG);
    const writes = [
      () => claimWinner(store, { claimant: R1, generation: 1, digest: "" }),
      () => store.shares.write(new Map([[R1, Buffer.of(1)]])),
      () => store.result.write(new Map([[R1, Buffer.of(1)]])),
      () => store.roster.set(R1, RUNNING),
      () => store.roster.add(R1, RUNNING),
      () => store.roster.nextGeneration(R1),
      () => store.faults.set(LOSSY),
      () => store.setPreview([]),
      () => store.registerQueue("bull", "ticks"),
      () => store.open(),
      () => store.unpause(),
      () => new CompletionBarrier(store, { ...RUN_CONFIG, waitForAll: true }).report(R1, 1),
    ];
    for (const write of writes)
      await expect(write(), String(write)).rejects.toThrow(AttemptOverError);
    expect([await store.poll(), await store.describe()]).toMatchObject([
      { state: "lost" },
      { state: "lost" },
    ]);
    expect(await redis.keys(`*${run}*`)).toEqual(loss === "is deleted" ? [] : [keys.run]);
    expect((await store.end({ cause: "stopped", reason: "stopped by the test" })).changed).toBe(
      store !== created,
    );
  },
);

test("an outcome that survives a change of the server stands", async () => {
  const store = await createdStore();
  await store.end({ cause: "won" });
  expect(await (await onOtherServer(store)).describe()).toMatchObject({ state: "won" });
});

test("a replica cannot declare an attempt lost, and a lost connection does not end one", async () => {
  const store = await createdStore();
  const replica = await onOtherServer(store);
  await replica.redis.replicaof("127.0.0.1", 1);
  await expect(replica.describe()).rejects.toThrow("READONLY");
  store.redis.disconnect(true);
  await new Promise((resolve) => store.redis.once("ready", resolve));
  expect((await store.poll()).state).toBe("dealing");
});
