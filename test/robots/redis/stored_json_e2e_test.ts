/**
 * Tests the exact JSON stored in Redis, so that renaming a property cannot change the format.
 *
 * @module
 */
import { expect, test } from "vitest";
import { claimWinner, readWinner } from "../../../robots/redis/winner_key.ts";
import { makeRun, openStore, r1, r2 } from "../../cli/fixture.ts";
import { freshRun } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

test("stores the winner's claim as JSON", async () => {
  const { store } = await makeRun();
  const { redis, keys } = store;
  const claim = { claimant: r1, generation: 3, digest: "ab" };
  await claimWinner(store, claim);
  expect(await redis.get(keys.winner)).toBe('{"claimant":"r1","generation":3,"digest":"ab"}');
  expect(await readWinner(redis, keys)).toEqual(claim);
});

test("stores a roster entry as JSON", async () => {
  const { store } = await makeRun();
  const entry = { host: "box", pid: 7, generation: 3, state: "running" } as const;
  await store.roster.set(r1, entry);
  await store.roster.add(r2, entry);
  const json = '{"host":"box","pid":7,"generation":3,"state":"running"}';
  expect(await store.redis.hgetall(store.keys.roster)).toEqual({ r1: json, r2: json });
  expect(await store.roster.get(r1)).toEqual(entry);
  expect((await store.roster.all()).get(r2)).toEqual(entry);
});

test("stores the configuration as JSON", async () => {
  const store = await openStore(freshRun());
  const config = { ...RUN_CONFIG, directory: "demo-2" };
  await store.create(config);
  expect(JSON.parse((await store.redis.hget(store.keys.run, "config"))!)).toEqual(config);
  expect((await store.describe())?.config).toEqual(config);
});
