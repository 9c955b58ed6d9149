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
  expect(await store.redis.hget(store.keys.run, "config")).toBe(
    '{"version":"0.1.0","seed":"7","robots":2,"copies":2,"gossipMs":100,"quietMs":1000,' +
      '"timeoutMs":60000,"inboxMax":1024,"protocol":{"name":"anti-entropy",' +
      '"parameters":{"exchange":"push-pull","fanout":1},"promisesConvergence":true},"ticks":"bullmq",' +
      '"secret":{"wordCount":3,"bytes":9,"sha256":"ab"},"directory":"demo-2"}',
  );
  expect((await store.describe())?.config).toEqual(config);
});
