/**
 * Tests mutual exclusion, renewal and expiry of leases.
 *
 * @module
 */
import { expect, test } from "vitest";
import { close } from "../../../redis/connect.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { LEASE_MS, Leases, RENEW_MS } from "../../../coordinator/host/leases.ts";
import { robotId } from "../../../lib/ids.ts";
import { eventually } from "../../support/eventually.ts";
import { freshRun, openRedis } from "../../support/redis.ts";

const [R1, R2, R3] = ["r1", "r2", "r3"].map(robotId) as [
  ReturnType<typeof robotId>,
  ReturnType<typeof robotId>,
  ReturnType<typeof robotId>,
];

async function fixture() {
  const redis = await openRedis();
  const keys = runKeys(freshRun());
  return { redis, keys, leases: new Leases(redis, keys) };
}

test("grants a lease to exactly one of many callers, even when they retry", async () => {
  const { leases } = await fixture();
  const hosts = Array.from({ length: 20 }, (_, i) => `host/${i}`);
  const got = await Promise.all(hosts.map((host) => leases.acquire(R1, host)));
  expect(got.filter(Boolean)).toHaveLength(1);
  const again = await Promise.all(hosts.map((host) => leases.acquire(R1, host)));
  expect(again).toEqual(got);
});

test("shortens a lease that a step of Redis's clock has extended, and no other", async () => {
  const { leases, redis, keys } = await fixture();
  await redis.set(keys.lease(R1), "a", "PX", 3_600_000);
  await redis.set(keys.lease(R2), "b", "PX", LEASE_MS - 500);
  const holders = await leases.holders([R1, R2, R3], { limitsTtl: true });
  expect([...holders.values()]).toEqual(["a", "b", undefined]);
  expect(await redis.pttl(keys.lease(R1))).toBeLessThanOrEqual(LEASE_MS);
  expect(await redis.pttl(keys.lease(R2))).toBeLessThanOrEqual(LEASE_MS - 500);
});

test("lets another process acquire an expired lease", async () => {
  const { leases, redis, keys } = await fixture();
  await leases.acquire(R1, "a");
  const restMs = await redis.pttl(keys.lease(R1));
  expect(restMs).toBeGreaterThan(LEASE_MS / 2);
  expect(restMs).toBeLessThanOrEqual(LEASE_MS);
  expect(LEASE_MS / RENEW_MS).toBeGreaterThanOrEqual(3);
  await redis.pexpire(keys.lease(R1), 1);
  await eventually(() => leases.acquire(R1, "b"));
});

test("renew() extends a held lease and acquires a free one", async () => {
  const { leases, redis, keys } = await fixture();
  await leases.acquire(R1, "a");
  await redis.pexpire(keys.lease(R1), 500);
  expect(await leases.renew(new Map([R1, R2].map((robot) => [robot, "a"])))).toEqual([]);
  for (const robot of [R1, R2]) {
    expect(await redis.pttl(keys.lease(robot))).toBeGreaterThan(LEASE_MS / 2);
    expect(await leases.acquire(robot, "b")).toBe(false);
  }
});

test("renew() reports leases held by another process and does not take them over", async () => {
  const { leases } = await fixture();
  await leases.acquire(R1, "a");
  await leases.acquire(R2, "b");
  expect(await leases.renew(new Map([R1, R2, R3].map((robot) => [robot, "a"])))).toEqual([R2]);
  expect(await leases.holders([R1, R2, R3])).toEqual(
    new Map([
      [R1, "a"],
      [R2, "b"],
      [R3, "a"],
    ]),
  );
});

test("release() removes a lease only if the caller holds it", async () => {
  const { leases } = await fixture();
  await leases.acquire(R1, "a");
  await leases.release(R1, "b");
  expect(await leases.acquire(R1, "b")).toBe(false);
  await leases.release(R1, "a");
  expect(await leases.holders([R1])).toEqual(new Map([[R1, undefined]]));
  await leases.release(R1, "a");
});

test("returns empty results for an empty list of robots", async () => {
  const { leases } = await fixture();
  expect(await leases.renew(new Map())).toEqual([]);
  expect(await leases.holders([])).toEqual(new Map());
});

test("throws on a closed connection rather than reporting leases as lost or free", async () => {
  const { leases, redis } = await fixture();
  await leases.acquire(R1, "a");
  await close(redis);
  await expect(leases.acquire(R1, "a")).rejects.toThrow(Error);
  await expect(leases.holders([R1])).rejects.toThrow(Error);
  await expect(leases.renew(new Map([[R1, "a"]]))).rejects.toThrow(Error);
});
