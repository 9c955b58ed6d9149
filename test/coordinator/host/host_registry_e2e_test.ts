/**
 * Tests that heartbeat counters are used to detect failed hosts.
 *
 * @module
 */
import { expect, test } from "vitest";
import { close } from "../../../redis/connect.ts";
import { HostRegistry } from "../../../coordinator/host/host_registry.ts";
import { LEASE_MS } from "../../../coordinator/host/leases.ts";
import { makeRun } from "../../cli/fixture.ts";
import { AttemptOverError } from "../../../robots/redis/attempt.ts";

async function fixture(...hosts: string[]) {
  const { store } = await makeRun();
  const { redis, keys } = store;
  return {
    redis,
    keys,
    registries: hosts.map(
      (id, i) => new HostRegistry(store, { id, name: "clone", capacity: 10 * (i + 1) }),
    ),
  };
}

/** Sends a heartbeat and returns the IDs of all live hosts. */
async function liveHosts(registry: HostRegistry, nowMs: number): Promise<string[]> {
  return (await registry.announce(nowMs)).map(({ id }) => id).sort();
}

test("announce() returns all registered hosts in order of arrival", async () => {
  const { registries } = await fixture("z", "a");
  const first = { id: "z", name: "clone", number: 1, arrival: 1, capacity: 10 };
  expect(await registries[0]!.announce(0)).toEqual([first]);
  expect(await registries[1]!.announce(0)).toEqual([
    first,
    { id: "a", name: "clone", number: 2, arrival: 2, capacity: 20 },
  ]);
});

test("a new host takes the lowest free number, and an evicted host that returns gets another", async () => {
  const { registries } = await fixture("a", "b", "c");
  const [a, b, c] = registries as [HostRegistry, HostRegistry, HostRegistry];
  await Promise.all([a.announce(0), b.announce(0)]);
  await b.announce(LEASE_MS);
  await b.announce(LEASE_MS);
  await c.announce(0);
  await a.announce(0);
  expect(registries.map(({ number }) => number)).toEqual([3, 2, 1]);
  // The low number of c does not give it a claim to the robots of the others.
  expect((await c.announce(0)).map(({ id }) => id)).toEqual(["a", "b", "c"]);
});

test("evicts a host on heartbeat timeout and readmits it on recovery", async () => {
  const { registries } = await fixture("a/1", "b/2");
  const [a, b] = registries as [HostRegistry, HostRegistry];
  await b.announce(0);
  expect(await liveHosts(a, 1000)).toEqual(["a/1", "b/2"]);
  expect(await liveHosts(a, 1000 + LEASE_MS - 1)).toEqual(["a/1", "b/2"]);
  expect(await liveHosts(a, 1000 + LEASE_MS)).toEqual(["a/1"]);
  await b.announce(0);
  expect(await liveHosts(a, 1000 + LEASE_MS)).toEqual(["a/1", "b/2"]);
});

test("considers a host alive as long as it sends heartbeats, regardless of clock skew", async () => {
  const { registries } = await fixture("a/1", "b/2");
  const [a, b] = registries as [HostRegistry, HostRegistry];
  for (let beat = 0; beat < 5; beat++) {
    await b.announce(1e12 - beat * LEASE_MS);
    expect(await liveHosts(a, beat * LEASE_MS)).toEqual(["a/1", "b/2"]);
  }
});

test("removes a deregistered host immediately and lets it rejoin", async () => {
  const { registries } = await fixture("a/1", "b/2");
  const [a, b] = registries as [HostRegistry, HostRegistry];
  await b.announce(0);
  await b.deregister();
  expect(await liveHosts(a, 0)).toEqual(["a/1"]);
  await b.announce(0);
  expect(await liveHosts(a, 0)).toEqual(["a/1", "b/2"]);
});

test("does not register with a later attempt", async () => {
  const { redis, keys, registries } = await fixture("a");
  await redis.hset(keys.run, "id", "next");
  await expect(registries[0]!.announce(0)).rejects.toThrow(AttemptOverError);
  expect(await redis.exists(keys.hosts)).toBe(0);
});

test("announce() throws if the Redis connection is closed", async () => {
  const { redis, registries } = await fixture("a/1");
  await close(redis);
  await expect(registries[0]!.announce(0)).rejects.toThrow(Error);
});
