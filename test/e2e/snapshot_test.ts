/** Tests that a new attempt wins after Redis restarts from an outdated snapshot. */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";

import { robotId } from "../../lib/ids.ts";
import { whenReady } from "../../redis/connect.ts";
import { runKeys } from "../../robots/redis/keys.ts";
import { inboxSizes } from "../../coordinator/progress/backlogs.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { resultOf, type Running, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, openRedis, startRedis } from "../support/redis.ts";
import { startCluster } from "../support/redis_topologies.ts";
import { LONG } from "../support/runs.ts";

const OLD_SECRET = "six words of the earlier run";
const SECRET = "the secret has six other words";
const R1 = robotId("r1");

/** Starts a Redis server that can be restarted from the snapshot of its latest `SAVE`. */
async function fixture() {
  const extraArgs = ["--dir", tempDirectory()];
  const server = await startRedis({ extraArgs });
  const { url, port, pid } = server;
  const redis = await openRedis(url);
  const run = freshRun();
  const env = { HEARSAY_REDIS: url, HEARSAY_RUNS_DIR: tempDirectory() };
  const start = (...args: string[]): Running => startHearsay(args, { env });
  return {
    url,
    run,
    store: new RunStore(redis, run),
    start,
    startRun: (secret: string, ...args: string[]): Running =>
      start(
        "run",
        "--run",
        run,
        "--again",
        "--secret",
        secret,
        "--quiet-period",
        "0",
        "--json",
        ...args,
      ),
    rollBack: async (): Promise<void> => {
      process.kill(pid, "SIGKILL");
      await server.exited;
      await startRedis({ port, extraArgs });
      await whenReady(redis, BOUNDED_MS);
    },
  };
}

function printed(running: Running, text: string): Promise<unknown> {
  return eventually(() => running.stderr().includes(text));
}

/** Waits until the robots have converged in two attempts. */
function convergedAgain(running: Running): Promise<void> {
  return eventually(() => /starting attempt 2[^]*2 of 2 robots know/.test(running.stderr()));
}

async function expectCleanWin(running: Running, attempts = 2): Promise<void> {
  const done = await running.finished;
  expect(done.code, done.stderr).toBe(0);
  const result = resultOf(done);
  expect(result).toMatchObject({
    claims: 1,
    violationCount: 0,
    quarantined: 0,
    robotsStarted: 2,
    restarts: 0,
    attempts,
  });
  expect(await readFile(result.file!, "utf8")).toBe(SECRET);
}

test("ignores the words, events, robots and winner of an earlier run", async () => {
  const { url, run, store, startRun, rollBack } = await fixture();
  const { redis, keys } = store;
  const earlier = startRun(
    OLD_SECRET,
    "--robots",
    "3",
    "--hosted",
    "2",
    "--copies",
    "1",
    "--exchange",
    "push",
  );
  await eventually(async () => (await store.roster.get(R1))?.isLoaded === true);
  // No host has room for r3, so its start job stays queued. Words pile up in the inbox of r1.
  const { pid } = (await store.roster.get(R1))!;
  process.kill(pid, "SIGSTOP");
  // The host would restart the frozen r1 before it has given up waiting for r3.
  await new RunStore(redis, run).start();
  await eventually(async () => (await inboxSizes(store, [R1])).get(R1)! > 2).finally(() =>
    process.kill(pid, "SIGKILL"),
  );
  await redis.set(keys.winner, JSON.stringify({ claimant: "r3", generation: 1, digest: "old" }));
  await redis.hset(keys.generations, "r2", 9);
  await redis.save();
  earlier.process.kill("SIGINT");
  await earlier.finished;

  const running = startRun(SECRET, "--robots", "2", ...BLOCK_CLAIMS);
  await printed(running, "2 of 2 robots know every word");
  await rollBack();
  await convergedAgain(running);
  await unblockClaims(url, run);
  await expectCleanWin(running);
});

test("survives a finished run's snapshot with a separate --repeat host", LONG, async () => {
  const { url, run, store, start, startRun, rollBack } = await fixture();
  const args = ["--robots", "2", "--hosted", "0"];
  start("host", run, "--hosted", "2", "--repeat");
  expect((await startRun(OLD_SECRET, ...args).finished).code).toBe(0);
  await store.redis.save();
  const running = startRun(SECRET, ...args, ...BLOCK_CLAIMS);
  await printed(running, "2 of 2 robots know every word");
  await rollBack();
  await convergedAgain(running);
  await unblockClaims(url, run);
  await expectCleanWin(running);
});

test("keeps a fault plan that is newer than the snapshot", LONG, async () => {
  const { url, run, store, start, startRun, rollBack } = await fixture();
  const running = startRun(SECRET, "--robots", "2", ...BLOCK_CLAIMS);
  await printed(running, "2 of 2 robots know every word");
  await store.redis.save();
  await start("faults", run, "set", "--loss", "0.25", "--add").finished;
  await start("kill", run, "r1").finished;
  await eventually(() => running.stderr().split("r1 knows every word").length === 3);
  await rollBack();
  await convergedAgain(running);
  expect(await store.redis.hget(store.keys.faults, "inWords")).toContain("25%");
  await unblockClaims(url, run);
  await expectCleanWin(running);
});

test("a waiting host does not rejoin a run that a snapshot revives", LONG, async () => {
  const { url, run, store, start, startRun, rollBack } = await fixture();
  const args = ["--robots", "2", "--hosted", "0"];
  const host = start("host", run, "--hosted", "2", "--repeat");
  const earlier = startRun(OLD_SECRET, ...args, ...BLOCK_CLAIMS);
  await printed(earlier, "2 of 2 robots know every word");
  await store.redis.save();
  await unblockClaims(url, run);
  await earlier.finished;
  await printed(host, "the run has ended");
  await rollBack();
  // With one copy of each word, neither robot can win before the other has started.
  await expectCleanWin(startRun(SECRET, ...args), 1);
  expect(host.stderr().match(/"host-started"/g)).toHaveLength(2);
});

test(
  "survives a cluster failover to a replica that still has an earlier run",
  { ...LONG, timeout: 5 * BOUNDED_MS },
  async () => {
    const cluster = await startCluster();
    const run = freshRun();
    const keys = runKeys(run);
    const env = { HEARSAY_REDIS: cluster.url, HEARSAY_RUNS_DIR: tempDirectory() };
    const args = `run --run ${run} --again --robots 2 --quiet-period 0 --json --secret`.split(" ");
    expect((await startHearsay([...args, OLD_SECRET], { env }).finished).code).toBe(0);
    const { primary, replica } = cluster.shardOf(keys.run);
    // With a wrong user, the replica cannot reconnect, and so stays behind.
    await replica.redis.config("SET", "masteruser", "nobody", "masterauth", "wrong");
    await primary.redis.call("CLIENT", "KILL", "TYPE", "replica");

    const running = startHearsay([...args, SECRET, ...BLOCK_CLAIMS], { env });
    await printed(running, "2 of 2 robots know every word");
    await cluster.failover("killed", keys.run);
    await convergedAgain(running);
    await unblockClaims(cluster.url, run);
    const done = await running.finished;
    expect(done.code, done.stderr).toBe(0);
    expect(await readFile(resultOf(done).file!, "utf8")).toBe(SECRET);
  },
);
