/**
 * Tests sustained Redis faults under `npm run test:long`. Afterward, the run must have one winner
 * and leave no process or key behind. redis_faults_test.ts has the short versions.
 */
import { describe, expect, onTestFinished, test } from "vitest";

import { sleep } from "../../lib/platform/deadline.ts";
import type { RedisClient } from "../../redis/client.ts";
import { close, connect } from "../../redis/connect.ts";
import { hearsay } from "../support/hearsay.ts";
import { expectResult, HeldRun } from "../support/held_run.ts";
import { startRedis } from "../support/redis.ts";
import { LONG, runs } from "../support/runs.ts";
import { robotProcessesOf } from "../support/processes.ts";

const KILL_SECONDS = runs(15, 60);
/** At full size, the last of the ten attempts wins. */
const RESTART_COUNT = runs(5, 9);

describe("a run wins and leaves nothing behind", LONG, () => {
  test(`after CLIENT KILL every 100 ms for ${KILL_SECONDS} s`, async () => {
    const { url } = await startRedis();
    await expectCleanWinAfter(url, 1, async (redis) => {
      for (let round = 0; round < 10 * KILL_SECONDS; round++) {
        await Promise.all([redis.call("CLIENT", "KILL", "TYPE", "normal"), sleep(100)]);
      }
    });
  });

  test(`after ${RESTART_COUNT} restarts that lose all data`, async () => {
    let server = await startRedis();
    await expectCleanWinAfter(server.url, RESTART_COUNT + 1, async (redis, run) => {
      for (let restart = 0; restart < RESTART_COUNT; restart++) {
        process.kill(server.pid, "SIGKILL");
        await server.exited;
        server = await startRedis({ port: server.port });
        await run.waitForAttempt(redis);
      }
    });
  });
});

async function expectCleanWinAfter(
  url: string,
  attempts: number,
  disrupt: (redis: RedisClient, run: HeldRun) => Promise<void>,
): Promise<void> {
  // This role queues commands while the client reconnects.
  const redis = connect(url, { role: "bullmq" });
  onTestFinished(() => close(redis));
  const run = new HeldRun(url);
  await run.waitForAttempt(redis);
  expect(robotProcessesOf(run.name)).not.toEqual([]);

  await disrupt(redis, run);
  await run.release();

  await expectResult(run, attempts);
  expect(robotProcessesOf(run.name)).toEqual([]);
  const cleaned = await hearsay(["clean", run.name, "--redis", url]);
  expect(cleaned.code, cleaned.stderr).toBe(0);
  expect(await redis.keys("*")).toEqual([]);
}
