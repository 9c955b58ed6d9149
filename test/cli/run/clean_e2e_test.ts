import { expect, test } from "vitest";

import { runKeys, type RunName } from "../../../robots/redis/keys.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import { eventually } from "../../support/eventually.ts";
import { hearsay, tempDirectory } from "../../support/hearsay.ts";
import { paste } from "../../support/paste.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";
import { command, waitForLeasePolls, makeRun, openStore, output, r1 } from "../fixture.ts";

/** Creates sample Redis keys of every kind for a run, including the given number of inboxes. */
async function createSampleKeys(
  { redis }: RunStore,
  run: RunName,
  inboxCount: number,
): Promise<string[]> {
  const keys = runKeys(run);
  const ticks = `${keys.bull}:ticks-1`;
  const starts = keys.startQueue;
  const robots = Array.from({ length: inboxCount }, (_, i) => `r${i}` as typeof r1);
  const hashes = [keys.run, `${ticks}:meta`, `${starts}:1`, ...robots.map((r) => keys.inbox(r))];
  const names = [...hashes, keys.roster, keys.queues, `${starts}:completed`];
  const pipeline = redis.pipeline().sadd(keys.queues, ticks).zadd(`${starts}:completed`, 0, 1);
  for (const robot of robots) pipeline.hset(keys.roster, robot, "{}");
  for (const name of hashes) pipeline.hset(name, "field", "value");
  await pipeline.exec();
  return names;
}

test("deletes thousands of keys and prints the count", async () => {
  const run = freshRun();
  const store = await openStore(run);
  const names = await createSampleKeys(store, run, 5000);
  expect(await output("clean", run)).toBe(
    `removed ${names.length.toLocaleString("en-US")} keys of ${run}\n`,
  );
  expect(await store.redis.exists(...names)).toBe(0);
});

test("preserves unrelated keys and the keys of similarly named runs", async () => {
  const run = freshRun();
  const store = await openStore(run);
  const parent = run.slice(0, -1);
  const neighbors = [`${run}-b`, `${run}b`, `${run}.1`, parent, `x${run}`] as RunName[];
  const kept = (
    await Promise.all(neighbors.map((name) => createSampleKeys(store, name, 1)))
  ).flat();
  const foreign = [
    `hearsay:${run}`,
    `x:hearsay:{${run}}:run`,
    `{hearsay:${run}}`,
    `HEARSAY:${run}:a`,
  ];
  for (const name of foreign) await store.redis.set(name, "1");
  await createSampleKeys(store, run, 3);
  await store.redis.sadd(store.keys.queues, `{hearsay:${run}b}:ticks-1`);
  const stdout = await output("clean", run, "--json");
  expect(JSON.parse(stdout)).toEqual({ run, keys: 9 });
  expect(await store.redis.exists(...kept)).toBe(kept.length);
  expect(await store.redis.exists(...foreign)).toBe(foreign.length);
  await store.redis.unlink(...kept, ...foreign);
});

test("does not treat a dot in the run name as a wildcard", async () => {
  const run = `${freshRun()}.1` as RunName;
  const other = run.replace(".1", "x1") as RunName;
  const store = await openStore(run);
  const kept = await createSampleKeys(store, other, 1);
  await createSampleKeys(store, run, 1);
  await output("clean", run);
  expect(await store.redis.exists(...kept)).toBe(kept.length);
  await store.redis.unlink(...kept);
});

test("fails and deletes nothing if robots are still running", async () => {
  const { run, store, leases } = await makeRun();
  await leases.acquire(r1, "box/1");
  await store.redis.persist(store.keys.lease(r1));
  const { code, stdout, stderr } = await command("clean", run);
  expect(stderr).toBe(
    `hearsay: cannot clean ${run}: the run is still running and has active robots: r1 (box/1); stop the run with 'hearsay stop ${run}' or pass --force\n`,
  );
  expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
  expect((await store.describe())?.state).toBe("running");
  expect((await store.shares.read([r1])).get(r1)).toBeDefined();
});

test("--force stops the run and waits for all leases to be released before deleting keys", async () => {
  const { run, store, leases } = await makeRun();
  await leases.acquire(r1, "box/1");
  await store.redis.persist(store.keys.lease(r1));
  const result = command("clean", run, "--force");
  await eventually(async () => (await store.describe())?.state === "stopped");
  await waitForLeasePolls(3);
  expect((await store.shares.read([r1])).get(r1)).toBeDefined();
  await leases.release(r1, "box/1");
  expect((await result).stdout).toMatch(/^removed \d+ keys of/);
  expect(await store.redis.keys(`*${run}*`)).toEqual([]);
});

test("waits until no leases remain before deleting a finished run's keys", async () => {
  const { run, store, leases } = await makeRun();
  await leases.acquire(r1, "box/1");
  await store.redis.persist(store.keys.lease(r1));
  await store.end({ cause: "won" });
  const result = command("clean", run);
  await waitForLeasePolls(3);
  expect((await store.shares.read([r1])).get(r1)).toBeDefined();
  await leases.release(r1, "box/1");
  expect(await result).toMatchObject({ code: 0, stderr: "" });
  expect(await store.redis.keys(`*${run}*`)).toEqual([]);
});

test("deletes the Redis keys of an abandoned run", async () => {
  const { run, store } = await makeRun();
  expect((await command("clean", run)).code).toBe(0);
  expect(await store.runFields()).toEqual({});
});

test("the suggested command stops the run on the given Redis server", REQUIRES_POSIX, async () => {
  const { run, store, leases } = await makeRun();
  await leases.acquire(r1, "box/1");
  await store.redis.persist(store.keys.lease(r1));
  const cwd = tempDirectory();
  const args = ["clean", run, "--runs-dir", "my runs", `--redis=${redisUrl()}`];
  const [, hint] = /stop the run with `(.*)`/.exec((await hearsay(args, { cwd })).stderr) ?? [];
  expect(hint).toBe(`hearsay stop ${run} --redis ${redisUrl()} --runs-dir 'my runs'`);
  await store.redis.del(store.keys.lease(r1));
  await paste(hint!, cwd);
  expect((await store.describe())?.state).toBe("stopped");
});

test("the suggested command does not reveal the password in --redis", async () => {
  const { run, store, leases } = await makeRun();
  await leases.acquire(r1, "box/1");
  await store.redis.persist(store.keys.lease(r1));
  const url = redisUrl().replace("//", "//default:hunter2@");
  const { stderr } = await hearsay(["clean", run, "--redis", url]);
  expect(stderr).toContain(`'hearsay stop ${run} --redis YOUR_REDIS_URL'`);
  expect(stderr).not.toContain("hunter2");
});
