/**
 * Tests how a host restarts robots and handles their leases, using real robot processes.
 *
 * @module
 */
import { RosterStore } from "../../../robots/redis/roster_store.ts";
import { Queue } from "bullmq";
import { expect, onTestFinished, test, vi } from "vitest";
import { Host, type HostOptions } from "../../../coordinator/host/host.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import { Leases, LEASE_MS } from "../../../coordinator/host/leases.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { command, makeRun, r1, r2, type TestRun } from "../../cli/fixture.ts";

const LONG_MS = 3_600_000;

async function startHost({ run }: TestRun, options: Partial<HostOptions> = {}): Promise<Host> {
  const logging = { logger: makeLogger("silent"), logLevel: "silent" } as const;
  const place = { redisUrl: redisUrl(), run, name: "here", dir: tempDirectory() };
  const host = new Host({ ...place, ...logging, capacity: 2, ...options });
  onTestFinished(() => host.close());
  await host.start();
  return host;
}

const endlessRun = (robots: number) =>
  makeRun({ robots, config: { quietMs: LONG_MS, timeoutMs: LONG_MS } });

async function waitForWarning({ run }: TestRun, text: string): Promise<void> {
  await eventually(async () => (await command("status", run)).stderr.includes(text));
}

async function fixture() {
  const testRun = await endlessRun(2);
  const { store, leases } = testRun;
  const host = await startHost(testRun);
  const isIn = (robot: typeof r1, state: string, generation: number) => async () => {
    const entry = await store.roster.get(robot);
    return entry?.state === state && entry.generation === generation;
  };
  for (const robot of [r1, r2]) await eventually(isIn(robot, "running", 1));
  return { host, store, leases, isIn };
}

test("keeps a killed robot's lease and restarts the robot on a resume command", async () => {
  const { host, store, leases, isIn } = await fixture();
  expect(host.execute({ command: "kill", robot: r1, forMs: LONG_MS })).toBe(true);
  await eventually(isIn(r1, "restarting", 1));
  expect((await leases.holders([r1])).get(r1)).toMatch(`here/${process.pid}/`);
  expect(host.robots).toEqual([r2]);
  expect(host.execute({ command: "resume", robot: r1 })).toBe(true);
  await eventually(isIn(r1, "running", 2));
  host.execute({ command: "kill", robot: r2 });
  await eventually(isIn(r2, "running", 2));
  const queue = new Queue("supervision", { prefix: store.keys.bull, connection: store.redis });
  onTestFinished(() => queue.close());
  await queue.add("redundant", { robot: r1, reason: "already running" });
  await eventually(async () => (await queue.getJobCountByTypes("waiting", "active")) === 0);
  const history = (await queue.getCompleted()).map(({ data }) => `${data.robot}: ${data.reason}`);
  expect(history.sort()).toEqual([
    "r1: initial start",
    "r1: killed by SIGKILL",
    "r2: initial start",
    "r2: killed by SIGKILL",
  ]);
  await eventually(async () => (await store.redis.exists(`${store.keys.bull}:ticks-1:id`)) === 1);
  await host.close();
  expect([...(await leases.holders([r1, r2])).values()]).toEqual([undefined, undefined]);
});

test("a host that loses a robot's lease stops the robot and does not restart it", async () => {
  const { host, store, leases } = await fixture();
  host.execute({ command: "kill", robot: r1, forMs: LONG_MS });
  await eventually(() => host.robots.length === 1);
  for (const robot of [r1, r2]) await store.redis.set(store.keys.lease(robot), "there/1");
  await eventually(() => host.robots.length === 0);
  expect(host.execute({ command: "resume", robot: r1 })).toBe(false);
  expect([...(await leases.holders([r1, r2])).values()]).toEqual(["there/1", "there/1"]);
});

test("reports an error that precedes the spawn, and starts the robot once it is gone", async () => {
  const testRun = await endlessRun(1);
  const failure = vi
    .spyOn(RosterStore.prototype, "nextGeneration")
    .mockRejectedValue(new RangeError("too many"));
  await startHost(testRun);
  await waitForWarning(testRun, "r1 cannot start on host here: too many");
  failure.mockRestore();
  await eventually(async () => (await command("status", testRun.run)).stderr === "");
  expect((await testRun.store.roster.get(r1))?.generation).toBe(1);
});

test("reports a failure to spawn", async () => {
  const testRun = await endlessRun(1);
  const { execPath } = process;
  onTestFinished(() => void (process.execPath = execPath));
  process.execPath = "missing-node";
  await startHost(testRun);
  await waitForWarning(testRun, "r1 cannot start on host here: spawn missing-node ENOENT");
});

test("reports an error that the robot keeps retrying", async () => {
  const testRun = await endlessRun(1);
  await testRun.store.redis.del(testRun.store.keys.shares);
  await testRun.store.shares.write(new Map([[r1, Uint8Array.of(0xff)]]));
  await startHost(testRun);
  await waitForWarning(testRun, "r1 cannot start on host here: ");
  expect(await testRun.store.roster.get(r1)).toMatchObject({ generation: 1, state: "running" });
});

test("renews the lease during a slow start, and spawns nothing if it loses the lease", async () => {
  const testRun = await endlessRun(1);
  const { redis, keys } = testRun.store;
  const generation = Promise.withResolvers<number>();
  vi.spyOn(RosterStore.prototype, "nextGeneration").mockReturnValue(generation.promise);
  const renew = vi.spyOn(Leases.prototype, "renew");
  const host = await startHost(testRun);
  await eventually(() => renew.mock.lastCall![0].has(r1));
  await redis.set(keys.lease(r1), "there/1");
  await eventually(() => !renew.mock.lastCall![0].has(r1));
  generation.resolve(1);
  await eventually(async () => (await redis.llen(`${keys.startQueue}:active`)) === 0);
  expect(host.hasStarted(r1, 1)).toBe(false);
});

test("gives other hosts a lease period to recover after Redis loses its data", async () => {
  const testRun = await endlessRun(1);
  const { redis, keys } = testRun.store;
  await redis.set(keys.lease(r1), "there/1");
  const host = await startHost(testRun);
  const lostAtMs = performance.now();
  await redis.del(keys.run, keys.hosts, keys.lease(r1));
  await eventually(() => host.robots.length === 1);
  expect(performance.now() - lostAtMs).toBeGreaterThanOrEqual(LEASE_MS);
});

test("gives other hosts a lease period to recover after a stall", async () => {
  const testRun = await endlessRun(1);
  const { redis, keys } = testRun.store;
  await redis.set(keys.lease(r1), "there/1");
  const host = await startHost(testRun);
  let resumedAtMs = Infinity;
  vi.spyOn(Leases.prototype, "renew").mockImplementationOnce(async () => {
    await sleep(LEASE_MS);
    await redis.del(keys.lease(r1));
    resumedAtMs = performance.now();
    return [];
  });
  await eventually(() => host.robots.length === 1);
  expect(performance.now() - resumedAtMs).toBeGreaterThanOrEqual(LEASE_MS);
});

test("fails a run that its coordinator has not ended in time", async () => {
  const testRun = await makeRun();
  const host = await startHost(testRun, { capacity: 0 });
  const now = performance.now.bind(performance);
  vi.spyOn(performance, "now").mockImplementation(() => now() + LONG_MS);
  await host.ended;
  expect(await testRun.store.runFields()).toMatchObject({
    state: "failed",
    reason: "the coordinator did not end the run within 1 min",
  });
});
