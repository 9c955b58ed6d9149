/**
 * Tests RunStore, in particular that restoring after data loss never overwrites existing data.
 *
 * @module
 */
import { primaryOf } from "../../../robots/redis/client.ts";
import { slotNames } from "../../../robots/redis/robot_names.ts";
import { expect, test, vi } from "vitest";
import { close } from "../../../robots/redis/connect.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import type { RosterEntry } from "../../../robots/redis/run_config.ts";
import { robotId } from "../../../lib/ids.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { freshRun, openRedis, startRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { advance, useVirtualTime } from "../../support/virtual_time.ts";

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

/** Deletes the run's keys to simulate data loss. */
async function loseData(store: RunStore): Promise<void> {
  const { run, shares, roster, generations, faults } = store.keys;
  await store.redis.del(run, shares, roster, generations, faults);
}

test("exactly one of several concurrent create() calls succeeds", async () => {
  const store = await freshStore();
  const taken = await Promise.all(
    Array.from({ length: 10 }, (_, i) => store.create({ ...RUN_CONFIG, seed: `${i}` })),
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

test("reports a run as stopped once a newer run reuses its name", async () => {
  const first = await freshStore();
  await first.create(RUN_CONFIG);
  await first.open();
  const later = new RunStore(first.redis, first.run);
  await loseData(first);
  await later.create({ ...RUN_CONFIG, seed: "later" });
  await later.open();
  expect((await first.poll()).state).toBe("stopped");
  expect((await first.describe())!.state).toBe("stopped");
  expect(await first.end("won", { winner: "r1" })).toEqual({ changed: false, state: "stopped" });
  expect((await later.poll()).state).toBe("running");
});

test("round-trips shares that contain binary data", async () => {
  const store = await freshStore();
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  await store.storeShares(new Map([[R1, bytes]]));
  expect(Uint8Array.from((await store.shares([R1])).get(R1)!)).toEqual(bytes);
  expect((await store.shares([R2])).get(R2)).toBeUndefined();
});

test("storeShares() rejects when Redis is out of memory", async () => {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const store = new RunStore(redis, freshRun());
  await redis.config("SET", "maxmemory", "1");
  await expect(store.storeShares(new Map([[R1, new Uint8Array(1000)]]))).rejects.toThrow(/OOM/);
});

test("restore() adds missing data without overwriting existing data", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  const startedAtMs = await store.open();
  await store.storeShares(new Map([[R1, Buffer.from("first")]]));
  const other = {
    config: { ...RUN_CONFIG, seed: "other" },
    state: "running",
    startedAtMs: 9,
  } as const;
  const shares = new Map([R1, R2].map((robot) => [robot, Buffer.from(`of ${robot}`)]));
  await store.restore(other, shares);
  await store.end("won");
  await store.restore(other, shares);
  expect(await store.describe()).toMatchObject({
    config: RUN_CONFIG,
    state: "won",
    startedAtMs: near(startedAtMs),
  });
  expect((await store.shares([R1])).get(R1)?.toString()).toBe("first");
  expect((await store.shares([R2])).get(R2)?.toString()).toBe("of r2");
});

test("restore() recreates a run under a new epoch after Redis loses its data", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await store.open();
  const run = (await store.describe())!;
  await loseData(store);
  expect((await store.poll()).state).toBeUndefined();
  const epoch = await store.restore(run, new Map([[R1, Buffer.from("share")]]));
  expect(await store.describe()).toEqual({ ...run, epoch, startedAtMs: near(run.startedAtMs) });
  const expected = {
    state: "running",
    epoch,
    faultsVersion: undefined,
    sharePieces: 1,
    slots: [R1, R2],
  };
  expect(await store.poll()).toEqual(expected);
  expect(epoch).not.toBe(run.epoch);
  // A second call to restore() adds its own data without changing the epoch ID again.
  expect(await store.restore(run, new Map([[R2, Buffer.from("other")]]))).toBe(epoch);
  expect((await store.shares([R2])).get(R2)?.toString()).toBe("other");
});

test("hasLostData() stays true until a restore succeeds", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  const run = (await store.describe())!;
  const hasLostData = async () => store.hasLostData((await store.poll()).epoch);
  expect(await hasLostData()).toBe(false);
  await loseData(store);
  expect(await hasLostData()).toBe(true);
  const failing = store.restore(run, new Map(), () => Promise.reject(new Error("restore failed")));
  await expect(failing).rejects.toThrow("restore failed");
  expect(await hasLostData()).toBe(true);
  await store.restore(run, new Map());
  expect(await hasLostData()).toBe(false);
});

test("concurrent nextGeneration() calls return distinct consecutive numbers", async () => {
  const store = await freshStore();
  const generations = await Promise.all(
    Array.from({ length: 20 }, () => store.nextGeneration(R1, 0)),
  );
  expect([...generations].sort((a, b) => a - b)).toEqual(
    Array.from({ length: 20 }, (_, i) => i + 1),
  );
  expect(await store.nextGeneration(R2, 0)).toBe(1);
});

test("nextGeneration() resumes from the last known generation after Redis data loss", async () => {
  const store = await freshStore();
  for (let i = 0; i < 5; i++) await store.nextGeneration(R1, 0);
  await loseData(store);
  expect(await store.nextGeneration(R1, 5)).toBe(6);
  expect(await store.nextGeneration(R1, 6)).toBe(7);
  await loseData(store);
  const generations = await Promise.all(
    Array.from({ length: 10 }, () => store.nextGeneration(R1, 7)),
  );
  expect(new Set(generations).size).toBe(10);
  expect(Math.min(...generations)).toBeGreaterThan(7);
});

test("addRobot() registers a name only once", async () => {
  const store = await freshStore();
  await store.create({ ...RUN_CONFIG, robots: 1 });
  expect(await store.addRobot(R2, RUNNING)).toBe(true);
  expect(await store.addRobot(R2, { ...RUNNING, host: "elsewhere" })).toBe(false);
  expect(await store.roster()).toEqual(new Map([[R2, RUNNING]]));
  expect((await store.slots()).sort()).toEqual([R1, R2]);
  expect((await store.poll()).slots).toEqual([R1, R2]);
});

test("ignores invalid robot names stored in Redis", async () => {
  const store = await freshStore();
  await store.redis.hset(store.keys.roster, "no name", "x", "r1", "x");
  expect(await store.slots()).toEqual([R1]);
  expect((await store.poll()).slots).toEqual([R1]);
});

test("assigns a new version on every setFaults() call, even if the plan was used before", async () => {
  const store = await freshStore();
  expect(await store.faults()).toEqual({ version: undefined, plan: { rules: [] } });
  const versions = new Set<string | undefined>();
  for (const plan of [LOSSY, { rules: [] }, LOSSY]) {
    await store.setFaults(plan);
    const { version, plan: found } = await store.faults();
    expect(found).toEqual(plan);
    expect((await store.poll()).faultsVersion).toBe(version);
    versions.add(version);
  }
  expect(versions.size).toBe(3);
});

test("restore() brings back the newest fault plan that any process knows", async () => {
  const stale = await freshStore();
  await stale.create(RUN_CONFIG);
  await stale.setFaults({ rules: [] });
  const run = (await stale.describe())!;
  const current = new RunStore(stale.redis, stale.run);
  await current.setFaults(LOSSY);
  const newest = await current.faults();
  for (const stores of [
    [stale, current],
    [current, stale],
  ]) {
    await loseData(stale);
    for (const store of stores) {
      await store.restore(run, new Map());
      expect(await current.faults()).toEqual(newest);
    }
    expect(await new RunStore(stale.redis, stale.run).faults()).toEqual(newest);
  }
});

test("restore() undoes a rollback within the run, which only the reconnect reveals", async () => {
  const store = await freshStore();
  const { redis, keys } = store;
  await store.create(RUN_CONFIG);
  await store.open();
  const run = (await store.describe())!;
  expect(store.hasLostData(run.epoch)).toBe(false);
  await redis.hset(keys.run, "state", "dealing");
  await redis.hset(keys.generations, R1, 1, R2, 9);
  await redis.hset(keys.complete, "*", 2);
  redis.disconnect(true);
  await new Promise((resolve) => redis.once("ready", resolve));

  expect(store.hasLostData(run.epoch)).toBe(true);
  const generations = new Map([R1, R2].map((robot) => [robot, 3]));
  await store.restore(run, new Map(), () => store.restoreGenerations(generations));
  expect(store.hasLostData(run.epoch)).toBe(false);
  expect((await store.poll()).state).toBe("running");
  expect(await redis.hgetall(keys.generations)).toEqual({ r1: "3", r2: "9" });
  expect(await redis.exists(keys.complete)).toBe(0);
});

test("hasLostData() counts a reconnect that comes before its first call", async () => {
  const creator = await freshStore();
  const { redis, run, keys } = creator;
  await creator.create(RUN_CONFIG);
  const reader = new RunStore(redis, run);
  await reader.describe();
  redis.disconnect(true);
  await new Promise((resolve) => redis.once("ready", resolve));

  const epoch = (await redis.hget(keys.run, "epoch"))!;
  expect([creator, reader].map((store) => store.hasLostData(epoch))).toEqual([true, true]);
});

test("never returns the data of an earlier run that has reappeared", async () => {
  const earlier = await freshStore();
  const { redis, keys, run } = earlier;
  await earlier.create(RUN_CONFIG);
  await new RunStore(redis, run).supersede();
  const store = new RunStore(redis, run);
  await store.create(RUN_CONFIG);
  const reads = {
    state: async () => (await store.poll()).state,
    share: async () => (await store.shares([R1])).get(R1),
    generation: async () => (await store.lastGeneration(R1)) || undefined,
    roster: () => store.rosterEntry(R1),
    description: () => store.describe(),
  };
  for (const [name, read] of Object.entries(reads)) {
    await redis.hset(keys.run, {
      id: earlier.id!,
      state: "won",
      config: JSON.stringify(RUN_CONFIG),
    });
    await earlier.storeShares(new Map([[R1, Buffer.from("old")]]));
    await earlier.setRoster(R1, RUNNING);
    await earlier.nextGeneration(R1, 5);
    await redis.set(keys.winner, "old");
    expect(await read(), name).toBeUndefined();
    expect(await redis.exists(keys.winner), name).toBe(0);
  }
});

test("a superseded run stops and is not restored, even if the Redis clock went backward", async () => {
  const first = await freshStore();
  const { redis, keys, run } = first;
  await first.create(RUN_CONFIG);
  await redis.hset(keys.run, "id", "4000000000000000-future");
  const old = new RunStore(redis, run);
  const description = (await old.describe())!;
  await new RunStore(redis, run).supersede();
  expect((await old.poll()).state).toBe("stopped");
  await old.restore(description, new Map());
  const next = new RunStore(redis, run);
  expect(await next.create(RUN_CONFIG)).toBe(true);
  expect((await old.poll()).state).toBe("stopped");
  expect((await next.poll()).state).toBe("dealing");
});

test("poll() rejects on a closed connection instead of reporting data loss", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await close(store.redis);
  await expect(store.poll()).rejects.toThrow(Error);
});

test("writes no keys outside the run prefix", async () => {
  const { url } = await startRedis();
  const store = new RunStore(await openRedis(url), freshRun());
  await store.create(RUN_CONFIG);
  await store.open();
  await store.storeShares(new Map([[R1, Buffer.from("x")]]));
  await store.setRoster(R1, RUNNING);
  await store.setFaults(LOSSY);
  await store.nextGeneration(R1, 0);
  const keys = await store.redis.keys("*");
  expect(keys.length).toBeGreaterThan(4);
  expect(keys.filter((key) => !key.startsWith(store.keys.prefix))).toEqual([]);
});

test("end() keeps the first outcome and returns it to later callers", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await store.open();
  const won = { winner: "r1", file: "/x", bytes: 3, sha256: "ab" };
  expect(await store.end("won", won)).toEqual({ changed: true, state: "won" });
  expect(await store.end("failed", { reason: "late" })).toEqual({ changed: false, state: "won" });
  expect(await store.end("stopped", { reason: "later" })).toEqual({ changed: false, state: "won" });
  const fields = await store.runFields();
  expect(fields).toMatchObject({ state: "won", winner: "r1", bytes: "3" });
  expect(fields["reason"]).toBeUndefined();
});

test("faults() distinguishes an invalid plan from a missing plan", async () => {
  const store = await freshStore();
  expect((await store.faults()).plan).toEqual({ rules: [] });
  for (const plan of ["{", "{}", '{"rules":[null]}', '{"rules":[{"kind":"loss","rate":30}]}']) {
    await store.redis.hset(store.keys.faults, { version: plan, plan });
    expect(await store.faults(), plan).toEqual({ version: plan, plan: undefined });
  }
});

/** Measures the traffic of a poll while an initial robot registers. */
async function bytesPerPoll(robots: number): Promise<number> {
  const store = await freshStore();
  await store.create({ ...RUN_CONFIG, robots });
  await store.storeShares(new Map(slotNames(robots).map((robot) => [robot, Buffer.from("x")])));
  await store.poll();
  await store.addRobot(robotId("guest"), RUNNING);
  const { slots } = await store.poll();
  expect(slots).toHaveLength(robots + 1);
  await store.addRobot(R1, RUNNING);
  const { stream } = primaryOf(store.redis, store.keys.run);
  const before = stream.bytesRead;
  expect((await store.poll()).slots).toBe(slots);
  return stream.bytesRead - before;
}

test("poll() reads about as many bytes in a run of 1,000 robots as in a run of 10", async () => {
  expect(await bytesPerPoll(1000)).toBeLessThan(2 * (await bytesPerPoll(10)));
});

test("create() recognizes its own run after a lost reply, but not after a success", async () => {
  const store = await freshStore();
  const send = store.redis.eval.bind(store.redis);
  vi.spyOn(store.redis, "eval").mockImplementationOnce(async (...args) => {
    await send(...args);
    throw new Error("timed out");
  });
  await expect(store.create(RUN_CONFIG)).rejects.toThrow("timed out");
  expect([await store.create(RUN_CONFIG), await store.create(RUN_CONFIG)]).toEqual([true, false]);
  expect((await store.runFields())["id"]).toBe(store.id);
});

test.each(["poll", "describe"] as const)(
  "%s() sees the end of a pause, which survives data loss",
  async (read) => {
    const creator = await freshStore();
    expect(creator.isPaused).toBe(false);
    await creator.create({ ...RUN_CONFIG, startsPaused: true });
    const store = new RunStore(creator.redis, creator.run);
    const run = (await store.describe())!;
    expect([creator.isPaused, run.isPaused, store.hasLostData(run.epoch)]).toEqual([
      true,
      true,
      false,
    ]);
    await creator.unpause();
    await store[read]();
    expect(store.isPaused).toBe(false);
    await loseData(store);
    await store.restore(run, new Map());
    expect(await creator.describe()).not.toHaveProperty("isPaused");
  },
);

test("converts start times between the clocks of Redis and of this machine", async () => {
  const store = await freshStore();
  useVirtualTime();
  vi.advanceTimersByTime(3_600_000);
  await store.create(RUN_CONFIG);
  const startedAtMs = await store.open();
  const run = (await store.describe())!;
  await loseData(store);
  await store.restore(run, new Map());
  const restored = (await store.describe())!;
  await store.unpause();
  for (const each of [run, restored, (await store.describe())!]) {
    expect(Math.abs(each.startedAtMs - startedAtMs)).toBeLessThan(60_000);
  }
});

test("describeOpen() waits up to 30 s for the secret to be distributed", async () => {
  const store = await freshStore();
  useVirtualTime();
  const run = { config: RUN_CONFIG, state: "dealing", startedAtMs: 0 } as const;
  const describe = vi.spyOn(store, "describe").mockResolvedValue(run);
  const onError = vi.fn<(error: Error) => void>();
  store.describeOpen().catch(onError);
  await vi.advanceTimersByTimeAsync(29_000);
  expect(onError).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1000);
  expect(onError.mock.lastCall?.[0].message).toContain("timed out waiting for run");
  describe.mockResolvedValue({ ...run, state: "running" });
  expect(await store.describeOpen()).toMatchObject({ state: "running" });
});

test("correctOutcome() turns a stop into a win, which only that run's stores see", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  await store.end("stopped");
  for (const winner of [R1, R2])
    await store.correctOutcome({ winner, file: "/x", bytes: 3, sha256: "ab" });
  const win = { robot: R1, file: { path: "/x", bytes: 3, sha256: "ab" } };
  expect(await store.describe()).toMatchObject({ state: "won", win });
  expect(await new RunStore(store.redis, store.run, "other").describe()).not.toHaveProperty("win");
});

test("restore() brings back the run's ID and its index of queues", async () => {
  const store = await freshStore();
  const { redis, keys } = store;
  await store.create(RUN_CONFIG);
  await store.registerQueue("bull", "ticks");
  const run = (await store.describe())!;
  expect(await redis.del(keys.run, keys.queues)).toBe(2);
  await store.restore(run, new Map());
  expect(await redis.hget(keys.run, "id")).toBe(store.id);
  expect(await redis.smembers(keys.queues)).toEqual(["bull:ticks"]);
  expect(await redis.pttl(keys.queues)).toBeGreaterThan(0);
});

test("restore() waits 500 ms for the shares, and is due again if their upload fails", async () => {
  const store = await freshStore();
  await store.create(RUN_CONFIG);
  const run = (await store.describe())!;
  useVirtualTime();
  const upload = Promise.withResolvers<void>();
  vi.spyOn(store, "storeShares").mockReturnValue(upload.promise);
  const onRestored = vi.fn<() => void>();
  void store.restore(run, new Map()).then(onRestored);
  await advance(store.redis);
  expect(onRestored).not.toHaveBeenCalled();
  await advance(store.redis, 500);
  expect(onRestored).toHaveBeenCalled();
  upload.reject(new Error("timed out"));
  await advance(store.redis);
  expect(store.hasLostData(run.epoch)).toBe(true);
});

test("restore() replaces an older fault plan that another process restores at the same time", async () => {
  const stale = await freshStore();
  await stale.create(RUN_CONFIG);
  await stale.setFaults({ rules: [] });
  const current = new RunStore(stale.redis, stale.run);
  const run = (await current.describe())!;
  await current.setFaults(LOSSY);
  await loseData(stale);
  vi.spyOn(current.redis, "eval").mockImplementationOnce(async (...args) => {
    await stale.restore(run, new Map());
    return current.redis.eval(...args);
  });
  await current.restore(run, new Map());
  expect((await stale.faults()).plan).toEqual(LOSSY);
});

test("announces a fault plan, and rereads neither it nor the groups while they are unchanged", async () => {
  const store = await freshStore();
  await store.setFaults(LOSSY);
  const [entry] = await newestEntries(store.redis, store.keys.events, 1);
  expect(eventOf(entry!)).toMatchObject({ kind: "planned", reason: JSON.stringify(LOSSY) });
  expect((await store.faults()).plan).toBe(LOSSY);
  const slots = vi.spyOn(store, "slots");
  for (let i = 0; i < 2; i++) await store.poll();
  expect(slots).toHaveBeenCalledOnce();
});

test("supersede() deletes the inboxes and leases of the previous run", async () => {
  const store = await freshStore();
  const { redis, keys } = store;
  await store.create(RUN_CONFIG);
  await redis.xadd(keys.inbox(R1), "*", "body", "");
  await redis.set(keys.lease(R1), "host");
  await new RunStore(redis, store.run).supersede();
  expect(await redis.exists(keys.inbox(R1), keys.lease(R1))).toBe(0);
});

test("a slow host cannot overwrite the roster entry of a later generation", async () => {
  const store = await freshStore();
  const successor = { ...RUNNING, host: "successor", generation: 10 };
  await store.redis.hset(store.keys.roster, R1, "edited by hand");
  await store.setRoster(R1, successor);
  await store.setRoster(R1, { ...RUNNING, generation: 9 });
  expect(await store.rosterEntry(R1)).toEqual(successor);
  await store.setRoster(R1, { ...successor, state: "stopped" });
  expect(await store.rosterEntry(R1)).toMatchObject({ state: "stopped" });
});
