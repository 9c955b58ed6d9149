/** Tests that each `hearsay robot` claims a unique, unused name. */
import { expect, onTestFinished, test } from "vitest";

import { claimAnySlot } from "../../../coordinator/host/claim_slot.ts";
import { LEASE_MS } from "../../../coordinator/host/leases.ts";
import type { RobotId } from "../../../lib/ids.ts";
import { type TestRun, makeRun, r1, r2, r3 } from "../../cli/fixture.ts";

/** Simulates a live host by renewing the lease of `robot` until the test ends. */
async function keepAlive({ leases }: TestRun, robot: RobotId): Promise<void> {
  const holders = new Map([[robot, "there"]]);
  await leases.renew(holders);
  const timer = setInterval(() => void leases.renew(holders), 100);
  onTestFinished(() => clearInterval(timer));
}

test("assigns different robots to processes that start at the same time", async () => {
  const { store } = await makeRun({ robots: 8 });
  const claims = Array.from({ length: 8 }, (_, i) => claimAnySlot(store, `box-${i}`));
  expect((await Promise.all(claims)).sort()).toEqual(await store.slots());
});

test("waits for the lease of a dead process to expire instead of adding a robot", async () => {
  const testRun = await makeRun({ robots: 2 });
  const { store } = testRun;
  await keepAlive(testRun, r1);
  await store.redis.set(store.keys.lease(r2), "dead", "PX", 600);
  expect(await claimAnySlot(store, "here")).toBe(r2);
  expect(await store.redis.get(store.keys.lease(r2))).toBe("here");
});

test("assigns distinct new names to processes that join while all robots are running", async () => {
  const testRun = await makeRun({ robots: 1 });
  await keepAlive(testRun, r1);
  const robots = await Promise.all(["a", "b"].map((holder) => claimAnySlot(testRun.store, holder)));
  expect(robots.sort()).toEqual([r2, r3]);
});

test("skips a robot that has exhausted its restart budget", async () => {
  const { store } = await makeRun({ robots: 2 });
  await store.setRoster(r1, { host: "there", pid: 1, generation: 101, state: "failed" });
  expect(await claimAnySlot(store, "here")).toBe(r2);
});

test("adds a robot if a lease neither expires nor is renewed", async () => {
  const { store } = await makeRun({ robots: 1 });
  await store.redis.set(store.keys.lease(r1), "there");
  const startedMs = performance.now();
  expect(await claimAnySlot(store, "here")).toBe(r2);
  expect(performance.now() - startedMs).toBeGreaterThan(LEASE_MS);
});
