/**
 * Tests lease renewal, lease loss and command dispatch in LeaseKeeper.
 *
 * @module
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { LeaseKeeper } from "../../../coordinator/host/lease_keeper.ts";
import { sendControl } from "../../../coordinator/host/control.ts";
import { LEASE_MS } from "../../../coordinator/host/leases.ts";
import { COORDINATOR } from "../../../robots/redis/keys.ts";
import type { RobotId } from "../../../lib/ids.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { eventually } from "../../support/eventually.ts";
import { makeRun, r1, r2 } from "../../cli/fixture.ts";

async function fixture(timeoutMs = 60_000) {
  const { store, leases } = await makeRun({ robots: 2 });
  const [lost, commands]: [RobotId[], string[]] = [[], []];
  let isOverdue = false;
  const keeper = new LeaseKeeper({
    store,
    leases,
    holder: "here/1",
    timeoutMs,
    logger: makeLogger("silent"),
    robots: () => [r1, r2].filter((robot) => !lost.includes(robot)),
    execute: ({ command, robot }) => commands.push(`${command} ${robot}`),
    onLeaseLost: (robot) => lost.push(robot),
    onOverdue: () => (isOverdue = true),
  });
  onTestFinished(() => keeper.close());
  return { store, leases, keeper, lost, commands, isOverdue: () => isOverdue };
}

test("renews its leases and reports any lease that another process has taken", async () => {
  const { store, leases, keeper, lost } = await fixture();
  await leases.acquire(r1, "here/1");
  await store.redis.pexpire(store.keys.lease(r1), LEASE_MS / 2);
  keeper.start();
  await eventually(async () => (await store.redis.pttl(store.keys.lease(r1))) > LEASE_MS / 2);
  expect(lost).toEqual([]);
  await store.redis.set(store.keys.lease(r2), "there/1");
  await eventually(() => lost.length > 0);
  expect(lost).toEqual([r2]);
  expect((await leases.holders([r1])).get(r1)).toBe("here/1");
});

test("ignores commands sent before the first refresh and dispatches later ones exactly once", async () => {
  const { store, keeper, commands } = await fixture();
  await sendControl(store.redis, store.keys, { command: "kill", robot: r1 });
  await keeper.refresh();
  await sendControl(store.redis, store.keys, { command: "pause", robot: r1 });
  await sendControl(store.redis, store.keys, { command: "resume", robot: r2 });
  await keeper.refresh();
  await keeper.refresh();
  expect(commands).toEqual([`pause ${r1}`, `resume ${r2}`]);
});

test("reports a run timeout even while Redis is unavailable", async () => {
  const { store, keeper, isOverdue } = await fixture(-60_000);
  store.redis.disconnect();
  keeper.start();
  await eventually(isOverdue);
  expect(store.redis.status).not.toBe("ready");
});

/** Starts a keeper in virtual time, with a timeout of one second. */
async function pollInVirtualTime(poll: () => Promise<void>, isExtensible = false) {
  const { store, leases } = await makeRun();
  const logged: string[] = [];
  const logger = makeLogger(
    "warn",
    {},
    { write: (line) => void logged.push(JSON.parse(line).event) },
  );
  const hasLease = vi.spyOn(store.redis, "exists").mockResolvedValue(0);
  vi.useFakeTimers();
  const onOverdue = vi.fn<() => void>();
  const unused = vi.fn<() => never[]>(() => []);
  const handlers = { poll, onOverdue, robots: unused, execute: unused, onLeaseLost: unused };
  new LeaseKeeper({
    store,
    leases,
    logger,
    holder: "here/1",
    timeoutMs: 1000,
    isExtensible,
    ...handlers,
  }).start();
  onTestFinished(() => void vi.useRealTimers());
  return { store, logged, onOverdue, hasLease };
}

test("allows ten seconds beyond the timeout, not counting the time that the run is paused", async () => {
  const { store, onOverdue } = await pollInVirtualTime(async () => {});
  const paused = vi.spyOn(store, "isPaused", "get").mockReturnValue(true);
  await vi.advanceTimersByTimeAsync(60_000);
  paused.mockRestore();
  await vi.advanceTimersByTimeAsync(11_000);
  expect(onOverdue).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(250);
  expect(onOverdue).toHaveBeenCalled();
});

test("leaves the timeout to a live coordinator", async () => {
  const { store, onOverdue, hasLease } = await pollInVirtualTime(async () => {});
  hasLease.mockResolvedValue(1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(onOverdue).not.toHaveBeenCalled();
  expect(hasLease).toHaveBeenCalledWith(store.keys.lease(COORDINATOR));
  hasLease.mockResolvedValue(0);
  await vi.advanceTimersByTimeAsync(11_250);
  expect(onOverdue).toHaveBeenCalled();
});

test("gives a replacement coordinator the whole default timeout, and logs the gap", async () => {
  const { onOverdue, hasLease, logged } = await pollInVirtualTime(async () => {}, true);
  hasLease.mockResolvedValue(1);
  await vi.advanceTimersByTimeAsync(1000);
  hasLease.mockResolvedValue(0);
  await vi.advanceTimersByTimeAsync(1750);
  expect(logged).toEqual([]);
  await vi.advanceTimersByTimeAsync(9250);
  hasLease.mockResolvedValue(1);
  await vi.advanceTimersByTimeAsync(1000);
  expect(onOverdue).not.toHaveBeenCalled();
  expect(logged).toEqual(["coordinator-absent", "coordinator-present"]);
});

test("logs the start and the end of an outage once, and never overlaps polls", async () => {
  const poll = vi.fn<() => Promise<void>>().mockRejectedValue(new Error("down"));
  const { logged, hasLease } = await pollInVirtualTime(poll);
  hasLease.mockResolvedValue(1);
  await vi.advanceTimersByTimeAsync(750);
  expect(logged).toEqual([]);
  await vi.advanceTimersByTimeAsync(2000);
  poll.mockResolvedValue();
  await vi.advanceTimersByTimeAsync(2000);
  expect(logged).toEqual(["waiting-for-redis", "redis-recovered"]);
  poll.mockClear().mockReturnValue(new Promise(() => {}));
  await vi.advanceTimersByTimeAsync(2000);
  expect(poll).toHaveBeenCalledOnce();
});
