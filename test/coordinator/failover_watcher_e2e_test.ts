/** Tests how the coordinator reacts to a change of the replication ID. */
import { expect, onTestFinished, test, vi } from "vitest";

import { FailoverWatcher } from "../../coordinator/failover_watcher.ts";
import { RunTally } from "../../coordinator/progress/run_tally.ts";
import { PROMOTION_HOLD_MS, Replication } from "../../robots/redis/replication.ts";
import { makeRun } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { recordLogs, shortenInterval, stopClock } from "./fakes.ts";

const WRITTEN = { kind: "written", robot: "r1", file: { path: "/a", sha256: "ab" } } as const;

async function setUp() {
  const { store } = await makeRun();
  const tally = new RunTally(["r1"]);
  const { logger, logged } = recordLogs();
  const watcher = new FailoverWatcher(store, tally, logger);
  onTestFinished(() => watcher.stop());
  const state = vi.spyOn(Replication.prototype, "state").mockRejectedValue(new Error("down"));
  /** Lets the watcher see a primary, and returns the run's fields afterward. */
  const show = async (id: string, isReplicated = true) => {
    state.mockClear().mockResolvedValue({ id, isReplicated, replicas: 0 });
    await eventually(() => state.mock.calls.length >= 2);
    return store.runFields();
  };
  return { store, tally, watcher, state, show, logged };
}

test("ignores an unchanged primary and the restart of a server without replicas", async () => {
  const { store, tally, watcher, show } = await setUp();
  shortenInterval(500);
  tally.apply(WRITTEN);
  watcher.start();
  expect(watcher.isReplicated).toBe(false);
  await show("a");
  await show("a");
  expect(watcher.isReplicated).toBe(true);
  expect(await show("b", false)).toMatchObject({ replicationId: "a", epoch: expect.any(String) });
  expect(await store.redis.exists(store.keys.winner)).toBe(0);
});

test("after a promotion, restores the claim at once and the outcome after a hold", async () => {
  const { store, tally, watcher, show, logged } = await setUp();
  const advance = stopClock();
  shortenInterval(500);
  watcher.start();
  await show("a");
  expect(await show("b")).not.toHaveProperty("epoch");
  advance(2 * PROMOTION_HOLD_MS);
  tally.apply(WRITTEN);
  expect(await show("b")).toMatchObject({ state: "running" });
  expect(await store.redis.exists(store.keys.winner)).toBe(1);
  advance(PROMOTION_HOLD_MS + 1000);
  expect(await show("b")).toMatchObject({ state: "won", winner: "r1" });
  expect(logged("primary-changed")).toMatchObject([{ from: "a", to: "b" }]);
});

test("polls from start() to stop(), one request at a time", async () => {
  const { watcher, state } = await setUp();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  watcher.start();
  expect(state).toHaveBeenCalledTimes(1);
  vi.advanceTimersByTime(5000);
  watcher.stop();
  expect([state.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
});
