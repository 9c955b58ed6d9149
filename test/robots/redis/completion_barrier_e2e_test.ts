/** Tests the barrier behind `--wait-for-all` against a real Redis server. */
import { expect, test } from "vitest";
import { CompletionBarrier } from "../../../robots/redis/completion_barrier.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";

/** Creates the barrier of a run of two robots, whose leases do not expire. */
async function createBarrier() {
  const { store } = await makeRun({ robots: 2, config: { waitForAll: true } });
  for (const robot of [r1, r2]) await store.redis.set(store.keys.lease(robot), "box/1");
  return { store, barrier: new CompletionBarrier(store, (await store.describe())!.config) };
}

test("counts each initial robot once and ignores robots that joined later", async () => {
  const { barrier } = await createBarrier();
  for (const robot of [r1, r1, r3]) await barrier.report(robot, 1);
  expect(await barrier.poll()).toBe(false);
  await barrier.report(r2, 1);
  expect(await barrier.poll()).toBe(true);
});

test("does not count a process that was withdrawn or has lost its lease", async () => {
  const { store, barrier } = await createBarrier();
  for (const robot of [r1, r2]) await barrier.report(robot, 1);
  await barrier.withdraw(r1);
  expect(await barrier.poll()).toBe(false);
  await barrier.report(r1, 1);
  await store.redis.del(store.keys.lease(r2));
  expect(await barrier.poll()).toBe(false);
});

test("stays open when a process dies afterward", async () => {
  const { store, barrier } = await createBarrier();
  for (const robot of [r1, r2]) await barrier.report(robot, 1);
  await barrier.poll();
  await barrier.withdraw(r1);
  await store.redis.del(store.keys.lease(r1));
  expect(await barrier.poll()).toBe(true);
});
