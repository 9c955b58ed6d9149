/** Tests that the Redis keys of an active run match docs/robots/redis.md. */
import { expect, test } from "vitest";

import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { tempDirectory, startHearsay } from "../support/hearsay.ts";
import { freshRun, openRedis, startRedis } from "../support/redis.ts";
import { startCluster } from "../support/redis_topologies.ts";
import { LONG } from "../support/runs.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

test("a run creates the documented Redis keys and sets their expiry, and `hearsay clean` removes them all", async () => {
  const { url } = await startRedis();
  const run = freshRun();
  const redis = await openRedis(url);
  await redis.set("unrelated:key", "stays");
  const dir = tempDirectory();
  // Blocking claims keeps the run active while the test inspects its Redis keys.
  const args = [
    "--robots",
    "4",
    "--quiet-period",
    "300ms",
    "--redis",
    url,
    "--runs-dir",
    dir,
    "--json",
  ];
  const running = startHearsay(["run", "--run", run, ...args, ...BLOCK_CLAIMS]);
  const key = (name: string): string => `hearsay:${name.includes("{") ? run : `{${run}}`}:${name}`;
  await eventually(async () => (await redis.xlen(key("events"))) > 30);
  // One robot can emit that many events before the others have started.
  await eventually(async () => {
    const entries = await redis.hvals(key("roster"));
    return entries.filter((entry) => JSON.parse(entry).state === "running").length === 4;
  });

  const types: Record<string, string> = {};
  for (const name of await redis.keys("*")) types[name] = await redis.type(name);
  expect(types).toMatchObject({
    [key("run")]: "hash",
    [key("roster")]: "hash",
    [key("hosts")]: "hash",
    [key("shares")]: "hash",
    [key("generations")]: "hash",
    [key("faults")]: "hash",
    [key("events")]: "stream",
    [key("log")]: "list",
    [key("lease:{r1}")]: "string",
  });
  const foreign = Object.keys(types).filter(
    (name) =>
      ![key(""), `hearsay:${run}:`, `{hearsay:${run}}:`].some((start) => name.startsWith(start)),
  );
  expect(foreign).toEqual(["unrelated:key"]);
  expect(Object.keys(types).some((name) => name.startsWith(`{hearsay:${run}}:ticks`))).toBe(true);

  // Poll the inboxes to read an entry before the receiving robot trims it from the stream.
  let fields: string[] = [];
  await eventually(async () => {
    for (const robot of ["r1", "r2", "r3", "r4"]) {
      const [entry] = await redis.xrange(key(`inbox:{${robot}}`), "-", "+", "COUNT", 1);
      if (entry !== undefined) fields = entry[1];
    }
    return fields.length > 0;
  });
  const [from, sender, text, sentence, kinds, kind, ids, id, mark, , body] = fields;
  expect([from, text, kinds, ids, mark, body]).toEqual([
    "from",
    "text",
    "kinds",
    "ids",
    "run",
    "body",
  ]);
  // An entry describes each of the messages that were sent together.
  for (const part of sentence!.split("; "))
    expect(part).toMatch(/^has \d+ of \d+ words(, sends \d+)?$/);
  expect(sender).toMatch(/^r[1-4]$/);
  expect(kind).toMatch(/^(summary|update|summary\+update)( |$)/);
  expect(id).toMatch(/^r[1-4]-\d+-\d+/);

  const roster = await redis.hgetall(key("roster"));
  expect(Object.keys(roster).sort()).toEqual(["r1", "r2", "r3", "r4"]);
  expect(JSON.parse(roster["r1"]!)).toEqual({
    host: expect.any(String),
    pid: expect.any(Number),
    isLoaded: true,
    generation: 1,
    state: "running",
  });
  const [, event] = await redis.xrange(key("events"), "-", "+", "COUNT", 2);
  expect(event![1].slice(0, 6)).toEqual([
    "kind",
    "started",
    "robot",
    expect.any(String),
    "count",
    "1",
  ]);

  // At any moment, every key would expire if all processes were killed.
  const findPermanent = `local found = {}
    for _, key in ipairs(redis.call('KEYS', '*')) do
      if redis.call('PTTL', key) == -1 then found[#found + 1] = key end
    end
    return found`;
  expect(await redis.eval(findPermanent, 0)).toEqual(["unrelated:key"]);

  await unblockClaims(url, run);
  await eventually(async () => (await redis.exists(key("winner"))) === 1);
  expect(JSON.parse((await redis.get(key("winner")))!)).toEqual({
    claimant: expect.stringMatching(/^r[1-4]$/),
    generation: 1,
    digest: expect.stringMatching(/^[0-9a-f]{64}$/),
  });
  expect((await running.finished).code).toBe(0);

  const ttls = await Promise.all(
    (await redis.keys("*")).map(async (name) => ({ name, ttl: await redis.ttl(name) })),
  );
  expect(ttls.filter(({ ttl }) => ttl === -1).map(({ name }) => name)).toEqual(["unrelated:key"]);
  expect((await redis.ttl(key("winner"))) / 3600).toBeCloseTo(24, 0);

  const cleaned = await hearsayInProcess(["clean", run, "--redis", url]);
  expect(cleaned.code, cleaned.stderr).toBe(0);
  expect(await redis.keys("*")).toEqual(["unrelated:key"]);
  expect(await redis.info("commandstats")).not.toContain("cmdstat_scan");
});

test(
  "on a cluster, the keys of a killed run expire and can be cleaned",
  { ...LONG, timeout: 5 * BOUNDED_MS },
  async () => {
    const { url, shards } = await startCluster();
    const run = freshRun();
    const args = `run --run ${run} --robots 3 --wait-for-all --kill-every 1.5s --json`.split(" ");
    const env = { HEARSAY_REDIS: url, HEARSAY_RUNS_DIR: tempDirectory() };
    const running = startHearsay([...args, ...BLOCK_CLAIMS], { env });
    await eventually(() => running.stderr().includes("was restarted"));
    running.process.kill("SIGKILL");
    await running.finished;
    for (const { primary } of shards) {
      for (const key of await primary.redis.keys("*"))
        expect(await primary.redis.pttl(key), key).not.toBe(-1);
    }
    const cleaned = await hearsayInProcess(["clean", run, "--force", "--redis", url]);
    expect(cleaned.code, cleaned.stderr).toBe(0);
    // Only the dead coordinator's lease may remain, for at most 3 s.
    for (const { primary } of shards) {
      expect((await primary.redis.keys("*")).filter((key) => !key.includes(":lease:"))).toEqual([]);
    }
  },
);
