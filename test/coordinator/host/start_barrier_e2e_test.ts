/** Tests in virtual time when a host sets time zero, and which robots it reports as absent. */
import { expect, test } from "vitest";

import {
  LOADING_MS_MAX,
  StartBarrier,
  STARTUP_IDLE_MS,
} from "../../../coordinator/host/start_barrier.ts";
import type { RobotId } from "../../../lib/ids.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";
import { stopClock } from "../fakes.ts";

const STEP_MS = 1000;
const ALMOST_IDLE_MS = STARTUP_IDLE_MS - 2 * STEP_MS;
const ENTRY = { host: "h", pid: 1, generation: 1, state: "running" } as const;

/** Creates a run of three robots, of which r1 has loaded on this host. */
async function setUp(config: Partial<RunConfig> = { idleTimeoutMs: 60_000 }) {
  const { store } = await makeRun({ robots: 3, isWaiting: true, config });
  const advance = stopClock();
  const barrier = new StartBarrier(store);
  const processes = [{ robot: r1, generation: 1, hasJoined: true }];
  const load = async (...robots: RobotId[]) => {
    for (const robot of robots) {
      await store.redis.set(store.keys.lease(robot), "h", "EX", 600);
      await store.roster.set(robot, { ...ENTRY, isLoaded: true });
    }
  };
  /** Polls for a while. Returns the absent robots, or `undefined` if the wait goes on. */
  const wait = async (forMs = 0) => {
    await barrier.check(processes);
    for (let ms = 0; ms < forMs; ms += STEP_MS) {
      advance(STEP_MS);
      await barrier.check(processes);
    }
    return (await store.describe())!.startup?.absent;
  };
  await load(r1);
  return { store, processes, load, wait, advance };
}

test("waits while robots keep arriving, and starts with the last one", async () => {
  const { store, load, wait } = await setUp();
  for (const robot of [r2, r3]) {
    expect(await wait(ALMOST_IDLE_MS)).toBeUndefined();
    await load(robot);
  }
  expect(await wait()).toEqual([]);
  const fields = await store.runFields();
  await store.start(900, [r1]);
  expect(await store.runFields(), "a second host cannot move time zero").toEqual(fields);
});

test("does not start while no initial robot has loaded", async () => {
  const { store, wait } = await setUp({ timeoutMs: 4000 });
  await store.roster.remove(r1);
  expect(await wait(2 * STARTUP_IDLE_MS)).toBeUndefined();
});

test("starts without a robot that never came, and one whose host has died", async () => {
  const { store, load, wait } = await setUp();
  await load(r2);
  await store.redis.del(store.keys.lease(r2));
  expect(await wait(STARTUP_IDLE_MS + STEP_MS)).toEqual([r2, r3]);
});

test("does not wait for a robot that has used up its restarts", async () => {
  const { store, load, wait } = await setUp();
  await load(r2);
  await store.roster.set(r3, { ...ENTRY, state: "failed" });
  expect(await wait()).toEqual([r3]);
});

test("waits longer for a process that is loading, but not forever", async () => {
  const { processes, wait } = await setUp();
  processes.push({ robot: r2, generation: 1, hasJoined: false });
  expect(await wait(LOADING_MS_MAX + ALMOST_IDLE_MS)).toBeUndefined();
  expect(await wait(3 * STEP_MS)).toEqual([r2, r3]);
});

test("does not extend the wait for a process that keeps crashing", async () => {
  const { processes, wait } = await setUp();
  processes.push({ robot: r2, generation: 1, hasJoined: false });
  await wait();
  processes[1]!.generation = 2;
  expect(await wait(STARTUP_IDLE_MS + STEP_MS)).toEqual([r2, r3]);
});

test("waits as long as a share is downloading, and ignores its own freeze", async () => {
  const { store, wait, advance } = await setUp();
  for (let i = 0; i < 10; i++) {
    await store.reportLoading();
    expect(await wait(ALMOST_IDLE_MS)).toBeUndefined();
  }
  advance(60_000);
  expect(await wait()).toBeUndefined();
});

test("leaves half of an explicit timeout for gossip", async () => {
  const { wait } = await setUp({ timeoutMs: 12_000 });
  expect(await wait(STEP_MS)).toBeUndefined();
  expect(await wait(6 * STEP_MS)).toEqual([r2, r3]);
});

test("starts a paused run once the user has, without a robot that they have killed", async () => {
  const { store, load, wait } = await setUp({ startsPaused: true });
  await load(r2, r3);
  expect(await wait(STEP_MS)).toBeUndefined();
  await store.roster.set(r3, { ...ENTRY, state: "restarting" });
  await store.unpause();
  expect(await wait()).toEqual([r3]);
});
