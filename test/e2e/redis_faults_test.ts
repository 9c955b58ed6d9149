/**
 * Tests that ticks resume and the run succeeds after Redis restarts, hangs or drops connections.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";

import { connect } from "../../robots/redis/connect.ts";
import type { PrivateServer } from "../../redis_server/private_server.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import { runKeys, type RunName } from "../../robots/redis/keys.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { tempDirectory, resultOf, type Running, startHearsay } from "../support/hearsay.ts";
import { freshRun, startRedis } from "../support/redis.ts";
import { LONG, runs } from "../support/runs.ts";

/** Starts a run that uses a dedicated Redis server and cannot finish until it is unblocked. */
async function startRun(run: RunName): Promise<{ server: PrivateServer; running: Running }> {
  const server = await startRedis();
  const args = [
    "--robots",
    "3",
    "--quiet-period",
    "300ms",
    ...BLOCK_CLAIMS,
    "--redis",
    server.url,
    "--json",
  ];
  const running = startHearsay(["run", "--run", run, "--runs-dir", tempDirectory(), ...args]);
  await waitForTick(server.url, run);
  return { server, running };
}

/** Waits for the next reported tick and returns the elapsed milliseconds. */
async function waitForTick(url: string, run: RunName): Promise<number> {
  const redis = connect(url, { role: "blocking" });
  await eventually(() => redis.status === "ready");
  const sinceMs = performance.now();
  const sinceEpochMs = Date.now();
  const reader = new EventReader(redis, runKeys(run));
  let found = false;
  await eventually(async () => {
    const events = await reader.read(50);
    found ||= events.some(({ kind, atMs }) => kind === "ticked" && (atMs ?? 0) >= sinceEpochMs);
    return found;
  });
  redis.disconnect();
  return performance.now() - sinceMs;
}

async function pauseForFiveSeconds({ pid }: PrivateServer): Promise<void> {
  process.kill(pid, "SIGSTOP");
  await sleep(5000);
  process.kill(pid, "SIGCONT");
}

async function expectSuccess(running: Running): Promise<void> {
  const done = await running.finished;
  expect(done.code, done.stderr).toBe(0);
  const result = resultOf(done);
  expect(result.claims).toBe(1);
  expect(result.restarts, `expected no restarts: ${done.stderr}`).toBe(0);
}

test("a run survives a 5 s Redis pause, CLIENT KILL and a restart that loses all data", async () => {
  const run = freshRun();
  const { server, running } = await startRun(run);
  const expectTick = async (after: string): Promise<void> =>
    expect(await waitForTick(server.url, run), after).toBeLessThan(BOUNDED_MS);

  await pauseForFiveSeconds(server);
  await expectTick("pause");

  const redis = connect(server.url);
  await eventually(() => redis.status === "ready");
  for (let round = 1; round <= runs(2, 5); round++) {
    for (const type of ["normal", "pubsub"]) {
      await redis.call("CLIENT", "KILL", "TYPE", type, "SKIPME", "yes");
    }
    await expectTick("CLIENT KILL");
  }
  redis.disconnect();

  await server.stop();
  await startRedis({ port: server.port });
  await expectTick("restart");
  await unblockClaims(server.url, run);
  await expectSuccess(running);
});

test("a run survives a 5 s Redis pause right after the secret is distributed", LONG, async () => {
  const run = freshRun();
  const server = await startRedis();
  const redis = connect(server.url);
  await eventually(() => redis.status === "ready");
  const args = ["--robots", "2", "--quiet-period", "500ms", "--redis", server.url, "--json"];
  const running = startHearsay(["run", "--run", run, "--runs-dir", tempDirectory(), ...args]);
  await eventually(async () => (await redis.hget(runKeys(run).run, "state")) === "running");
  await pauseForFiveSeconds(server);
  redis.disconnect();
  const done = await running.finished;
  expect(done.code, done.stderr).toBe(0);
  expect(resultOf(done).claims).toBe(1);
});
