/** Tests that each standalone robot claims a unique, unused name. */
import { describe, expect, test } from "vitest";

import {
  type SlotClaimant,
  claimAnySlot,
  claimSlot,
} from "../../../coordinator/host/claim_slot.ts";
import { eventually } from "../../support/eventually.ts";
import { type TestRun, makeRun, r1, r2, r3 } from "../../cli/fixture.ts";

function claimant(testRun: TestRun, pid = process.pid, hostName = "here"): SlotClaimant {
  const { store, leases } = testRun;
  return { store, leases, holder: `${hostName}/${pid}` };
}

/** Simulates running processes by renewing their leases while `work` runs. */
async function withLiveHolders<T>(
  testRun: TestRun,
  holders: ReadonlyMap<typeof r1, string>,
  work: () => Promise<T>,
): Promise<T> {
  await testRun.leases.renew(holders);
  const timer = setInterval(() => void testRun.leases.renew(holders), 100);
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}

describe("claimAnySlot()", () => {
  test("acquires the lease of the first robot that is not running", async () => {
    const testRun = await makeRun({ robots: 3 });
    await testRun.leases.acquire(r1, "there/1");
    expect(await claimAnySlot(claimant(testRun))).toEqual({ robot: r2, lastGeneration: 0 });
    expect((await testRun.leases.holders([r2])).get(r2)).toBe(`here/${process.pid}`);
  });

  test("assigns different robots to processes that start at the same time", async () => {
    const testRun = await makeRun({ robots: 8 });
    const claimants = Array.from({ length: 8 }, (_, i) =>
      claimant(testRun, process.pid, `box-${i}`),
    );
    const slots = await Promise.all(claimants.map((each) => claimAnySlot(each)));
    const robots = new Set(slots.map(({ robot }) => robot));
    expect(robots.size).toBe(8);
    expect([...robots].every((robot) => /^r[1-8]$/.test(robot))).toBe(true);
  });

  test("waits for the lease of a dead process to expire", async () => {
    const testRun = await makeRun({ robots: 2 });
    const startedMs = performance.now();
    await testRun.store.redis.set(testRun.store.keys.lease(r2), "there/2", "PX", 600);
    const slot = await withLiveHolders(testRun, new Map([[r1, "there/1"]]), () =>
      claimAnySlot(claimant(testRun)),
    );
    expect(slot.robot).toBe(r2);
    expect(performance.now() - startedMs).toBeGreaterThan(500);
  });

  test("adds a new robot when all existing robots are running", async () => {
    const testRun = await makeRun({ robots: 2 });
    const holders = new Map([
      [r1, "there/1"],
      [r2, "there/2"],
    ]);
    const slot = await withLiveHolders(testRun, holders, () => claimAnySlot(claimant(testRun)));
    expect(slot).toEqual({ robot: r3, lastGeneration: 0 });
  });

  test("assigns distinct robot names to processes that join concurrently", async () => {
    const testRun = await makeRun({ robots: 1 });
    const join = (host: string): Promise<unknown> =>
      claimAnySlot(claimant(testRun, process.pid, host));
    const slots = await withLiveHolders(testRun, new Map([[r1, "there/1"]]), () =>
      Promise.all([join("box-a"), join("box-b")]),
    );
    expect(slots.map((slot) => (slot as { robot: string }).robot).sort()).toEqual(["r2", "r3"]);
  });

  test("skips a robot that has exhausted its restart budget", async () => {
    const testRun = await makeRun({ robots: 2 });
    const entry = { host: "there", pid: 1, generation: 101, state: "failed" as const };
    await testRun.store.setRoster(r1, entry);
    expect((await claimAnySlot(claimant(testRun))).robot).toBe(r2);
    const slot = await withLiveHolders(testRun, new Map([[r2, `here/${process.pid}`]]), () =>
      claimAnySlot(claimant(testRun, process.pid, "box-a")),
    );
    expect(slot.robot).toBe(r3);
    expect(await claimSlot(claimant(testRun), r1)).toEqual({ robot: r1, lastGeneration: 101 });
  });
});

describe("claimSlot()", () => {
  test("returns undefined while another process holds the robot's lease", async () => {
    const testRun = await makeRun({ robots: 1 });
    await testRun.leases.acquire(r1, "there/1");
    expect(await claimSlot(claimant(testRun), r1)).toBeUndefined();
    await testRun.leases.release(r1, "there/1");
    await eventually(async () => (await claimSlot(claimant(testRun), r1)) !== undefined);
  });
});
