/** Tests the commands against Sentinel and Cluster. See failover_test.ts for failures. */
import { expect, onTestFinished, test, vi } from "vitest";

import { probe } from "../../redis/server/probe.ts";
import { primaries, primaryOf } from "../../redis/client.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BLOCK_CLAIMS } from "../support/blocked_run.ts";
import { createSelfSignedCertificate } from "../support/certificate.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { type Running, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, openRedis } from "../support/redis.ts";
import { startCluster, startSentinel } from "../support/redis_topologies.ts";
import { byTier, LONG } from "../support/runs.ts";

const password = "hunter2";
const TIMEOUT = { timeout: 5 * BOUNDED_MS };

for (const [rows, tier] of byTier<{
  name: string;
  deploy: typeof startCluster | typeof startSentinel;
}>(
  [{ name: "the plain address of a cluster node", deploy: startCluster }],
  [{ name: "Sentinel", deploy: startSentinel }],
))
  test.for(rows)(
    "commands work with a password and TLS on $name",
    { ...tier, ...TIMEOUT },
    async ({ deploy }, context) => {
      const tls = createSelfSignedCertificate(context);
      const { url } = await deploy({ password, tls });
      const env = {
        HEARSAY_REDIS: url.replace(/,.*\?cluster$/, ""),
        HEARSAY_REDIS_CA: tls.cert,
        HEARSAY_RUNS_DIR: tempDirectory(),
        HEARSAY_TIMEOUT: `${TIMEOUT.timeout}ms`,
      };
      const start = (line: string, ...args: string[]) =>
        startHearsay([...line.split(" "), ...args], { env });
      const name = freshRun();
      const run = start(
        `run --run ${name} --robots 3 --hosted 2 --quiet-period 300ms`,
        ...BLOCK_CLAIMS,
      );
      await waitForOutput(run, `run ${name}`);
      const robot = start(`robot ${name}`);
      await waitForOutput(run, "3 of 3 robots know every word");
      expect(await outputOf(start(`status ${name}`))).toContain("r3");

      const inspect = start(`inspect ${name} --stream inbox --count 0 --follow --json`);
      for (const id of ["r1", "r2", "r3"]) await waitForOutput(inspect, `"robot":"${id}"`);
      inspect.process.kill("SIGTERM");
      await outputOf(inspect);

      const watch = start(`watch ${name} --port 0`);
      await waitForOutput(watch, "http://");
      watch.process.kill("SIGTERM");
      await watch.finished;

      const redis = connect(url, { env, commandTimeoutMs: BOUNDED_MS });
      onTestFinished(() => close(redis));
      await whenReady(redis, BOUNDED_MS);
      const store = new RunStore(redis, name);
      const layout = await store.layout();
      const inboxes = (await store.roster.slots()).map((slot) => store.keys.inbox(slot, layout));
      const owners = new Set(inboxes.map((inbox) => primaryOf(redis, inbox)));
      expect(owners.size, "every shard holds an inbox").toBe(primaries(redis).length);
      await store.faults.set({ rules: [] });
      expect(await outputOf(run)).toContain("is the winner");
      await outputOf(robot);

      await outputOf(start(`clean ${name}`));
      for (const primary of primaries(redis)) expect(await primary.keys("*")).toEqual([]);
    },
  );

// `kill` and `stop` have deadlines of a few seconds, which a loaded machine can miss.
test("host, kill, faults and stop work on a cluster", LONG, async () => {
  const { url, shards } = await startCluster();
  const env = { HEARSAY_REDIS: url, HEARSAY_RUNS_DIR: tempDirectory() };
  const start = (line: string, ...args: string[]) =>
    startHearsay([...line.split(" "), ...args], { env });
  const name = freshRun();
  const run = start(
    `run --run ${name} --robots 6 --robots-per-process 3 --hosted 0`,
    ...BLOCK_CLAIMS,
  );
  await waitForOutput(run, `run ${name}`);
  const host = start(`host ${name}`);
  await waitForOutput(run, "6 of 6 robots know every word");

  expect(await outputOf(start(`kill ${name} r2`))).toContain("restarted in process");
  expect(await outputOf(start(`kill ${name} r4-r6`))).toContain("killed r4-r6");
  await outputOf(start(`faults ${name} partition r1 r5`));
  expect(await outputOf(start(`faults ${name}`))).toContain("r5");
  const stopped = await outputOf(start(`stop ${name}`));
  await Promise.all([outputOf(host), run.finished]);

  for (const { redis } of shards.map(({ primary }) => primary)) {
    for (const key of await redis.keys("*")) expect.soft(await redis.pttl(key), key).not.toBe(-1);
  }
  expect(stopped).toContain("6 of 6 robots exited");
});

test.for([
  { name: "no password", security: {}, query: "" },
  { name: "its own password", security: { password: "other" }, query: "&sentinelPassword=other" },
])("reaches a protected primary through a Sentinel with $name", async ({ security, query }) => {
  const { url } = await startSentinel({ password }, security);
  expect(await probe(url + query, BOUNDED_MS)).toMatchObject({ mode: "standalone" });
  const redis = await openRedis(url + query);
  expect(await redis.set("key", "value")).toBe("OK");
});

test("an idle client follows a Sentinel failover although the old connection stays open", async () => {
  const deployment = await startSentinel();
  const redis = await openRedis(deployment.url);
  await deployment.failover("frozen", "key");
  const { port } = deployment.shardOf("key").replica;
  await eventually(() => primaryOf(redis, "key").stream.remotePort === port);
  await whenReady(redis, BOUNDED_MS);
  expect(await redis.set("key", "value")).toBe("OK");
});

function waitForOutput({ stdout, stderr }: Running, text: string): Promise<void> {
  return vi.waitFor(() => expect(stdout() + stderr()).toContain(text), BOUNDED_MS);
}

/** Returns the output of a command, which must succeed without revealing the password. */
async function outputOf({ finished }: Running): Promise<string> {
  const { code, stdout, stderr } = await finished;
  expect(code, stderr).toBe(0);
  expect(stdout + stderr).not.toContain(password);
  return stdout + stderr;
}
