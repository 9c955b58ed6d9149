/**
 * Tests that an attempt continues after Redis hangs or drops connections, and that a restart of Redis
 * starts a new attempt, unless the run has ended.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";

import { connect } from "../../redis/connect.ts";
import type { PrivateServer } from "../../redis/server/private_server.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import { runKeys, type RunName } from "../../robots/redis/keys.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { tempDirectory, resultOf, type Running, startHearsay } from "../support/hearsay.ts";
import { expectResult, HELD_PHASES, HeldRun, keysWithWords } from "../support/held_run.ts";
import { robotProcessesOf } from "../support/processes.ts";
import { freshRun, openRedis, startRedis } from "../support/redis.ts";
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
  expect(result).toMatchObject({ claims: 1, attempts: 1 });
  expect(result.restarts, `expected no restarts: ${done.stderr}`).toBe(0);
}

test("an attempt survives a 5 s Redis pause and CLIENT KILL", async () => {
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

for (const [data, appendonly] of [
  ["with", "yes"],
  ["without", "no"],
] as const) {
  for (const phase of HELD_PHASES) {
    const tier = data === "without" && phase === "during gossip" ? {} : LONG;
    test(`a second attempt wins if Redis restarts ${data} its data ${phase}`, tier, async () => {
      const server = await startRestartable(appendonly);
      const run = new HeldRun(server.url, phase);
      await run.waitForAttempt(await openRedis(server.url));
      await server.kill();
      await run.waitForAttempt(await server.restart());
      await run.release();
      expect((await expectResult(run, 2)).lostAttempts).toMatchObject([
        { cause: "server-changed" },
      ]);
    });
  }

  test(
    `a run that Ctrl-C ended during an outage stays ended when Redis returns ${data} its data`,
    data === "without" ? {} : LONG,
    async () => {
      const server = await startRestartable(appendonly);
      const run = new HeldRun(server.url, "during gossip", ["--repeat"]);
      await run.waitForAttempt(await openRedis(server.url));
      await server.kill();
      run.coordinator.process.kill("SIGINT");
      expect((await run.coordinator.finished).code).toBe(130);

      const redis = await server.restart();
      await eventually(() => robotProcessesOf(run.name).length === 0, BOUNDED_MS);
      await eventually(async () => (await keysWithWords(redis)).length === 0, BOUNDED_MS);
      run.host.process.kill("SIGTERM");
      await run.host.finished;
      expect(run.logged("host-started")).toHaveLength(1);
      expect(await keysWithWords(redis)).toEqual([]);
      expect(await redis.exists(run.keys.run)).toBe(Number(data === "with"));
    },
  );
}

/** Starts a server that persists either every write or none. `restart` returns a new connection. */
async function startRestartable(appendonly: "yes" | "no") {
  const extraArgs = ["--dir", tempDirectory(), "--appendonly", appendonly];
  const { url, port, pid, exited } = await startRedis({ extraArgs });
  return {
    url,
    async kill() {
      process.kill(pid, "SIGKILL");
      await exited;
    },
    async restart() {
      await startRedis({ port, extraArgs });
      return openRedis(url);
    },
  };
}
