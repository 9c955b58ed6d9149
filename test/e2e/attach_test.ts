/** Tests that a replacement coordinator, with an empty disk, continues an unfinished run. */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { COORDINATOR, RESULT_TTL_MS } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { r1 } from "../cli/fixture.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { resultOf, type Running, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { startCluster } from "../support/redis_topologies.ts";
import { byTier, LONG } from "../support/runs.ts";

const SECRET = "the coordinator is replaced, and the run goes on";
const SETTINGS = ["--hosted", "0", "--robots", "2", "--quiet-period", "0", "--secret", SECRET];

function printed(running: Running, text: string): Promise<unknown> {
  return eventually(
    () => running.stderr().includes(text) || running.process.exitCode !== null,
  ).then(() => expect(running.stderr()).toContain(text));
}

/** Starts a coordinator and a host, and waits until only the blocked claims keep the run going. */
async function setUp(flags: readonly string[] = ["--again"], url = redisUrl()) {
  const run = freshRun();
  const redis = connect(url, { commandTimeoutMs: BOUNDED_MS });
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  const store = new RunStore(redis, run);
  const start = (...args: string[]): Running =>
    startHearsay(args, { env: { HEARSAY_REDIS: url, HEARSAY_RUNS_DIR: tempDirectory() } });
  const coordinate = (...more: string[]): Running =>
    start("run", "--run", run, "--json", ...SETTINGS, ...BLOCK_CLAIMS, ...flags, ...more);
  const startHost = (): Running => start("host", run, "--wait", "5m", "--log-level", "info");
  const first = coordinate();
  const host = startHost();
  await printed(first, "2 of 2 robots know every word");
  await eventually(async () => (await store.describe())?.startup !== undefined);
  const { config } = (await store.describe())!;
  const { id, startedAtMs } = await store.runFields();
  const expectWin = async (coordinator: Running) => {
    const done = await coordinator.finished;
    expect(done.code, done.stderr).toBe(0);
    expect(done.stderr).not.toMatch(/did not arrive|earliest events/);
    const result = resultOf(done);
    expect(result).toMatchObject({ seed: config.seed, robotsStarted: 2, claims: 1, restarts: 0 });
    expect(readFileSync(result.copy!, "utf8")).toBe(SECRET);
    expect(await store.runFields()).toMatchObject({ id, startedAtMs, erased: "1", reported: "1" });
    expect(await redis.exists(store.keys.shares, store.keys.result)).toBe(0);
    return result;
  };
  const unblock = (): Promise<void> => unblockClaims(url, run);
  return { store, first, host, coordinate, startHost, unblock, expectWin };
}

async function end(running: Running, signal: NodeJS.Signals): Promise<number | null> {
  running.process.kill(signal);
  return (await running.finished).code;
}

for (const [rows, tier] of byTier<[NodeJS.Signals, string]>(
  [["SIGTERM", "server"]],
  [
    ["SIGKILL", "server"],
    ["SIGTERM", "cluster"],
  ],
))
  test.for(rows)("continues the run after %s, on a Redis %s", tier, async ([signal, topology]) => {
    const t = await setUp(
      ["--again"],
      topology === "cluster" ? (await startCluster()).url : redisUrl(),
    );
    expect(await end(t.first, signal)).toBe(signal === "SIGTERM" ? 143 : null);
    const second = t.coordinate();
    await printed(second, "attached to run");
    await t.unblock();
    const { copy, seed } = await t.expectWin(second);
    expect(readdirSync(dirname(copy!))).toContain("report.html");
    // The run is finished now, so the same command starts a new one.
    const third = t.coordinate();
    await printed(third, ", seed ");
    expect(third.stderr()).not.toContain(seed);
    expect(await end(third, "SIGINT")).toBe(130);
    expect(await t.store.runFields()).toMatchObject({ state: "stopped", erased: "1" });
  });

test("refuses other settings, and collects a win from which only Redis is left", async () => {
  const t = await setUp([]);
  await end(t.first, "SIGTERM");
  const refused = await t.coordinate("--secret", "another", "--fanout", "2").finished;
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain(
    "is unfinished and differs in the protocol or its parameters, the secret",
  );
  await t.unblock();
  await printed(t.host, "waiting up to 1 min for a coordinator");
  expect(await t.store.redis.exists(t.store.keys.shares)).toBe(0);
  rmSync((await t.store.runFields())["file"]!);
  await t.expectWin(t.coordinate());
  expect((await t.host.finished).code).toBe(0);
});

test("a frozen coordinator leaves the run and its directory to its replacement", LONG, async () => {
  const t = await setUp(["--runs-dir", tempDirectory()]);
  const holder = await t.store.redis.get(t.store.keys.lease(COORDINATOR));
  const pid = Number(holder!.split("/")[1]);
  process.kill(pid, "SIGSTOP");
  const second = t.coordinate();
  await printed(second, "attached to run");
  process.kill(pid, "SIGINT");
  process.kill(pid, "SIGCONT");
  expect((await t.first.finished).stderr).toContain("another coordinator took over");
  await t.unblock();
  await t.expectWin(second);
});

test(
  "lets the secret expire when all processes stop, and starts another attempt later",
  LONG,
  async () => {
    const t = await setUp(["--timeout", "10m"]);
    const { redis, keys } = t.store;
    await end(t.first, "SIGKILL");
    await printed(t.host, "coordinator-absent");
    expect(await end(t.host, "SIGTERM")).toBe(0);
    for (const key of [keys.shares, keys.inbox(r1, await t.store.layout())]) {
      expect(await redis.pttl(key)).toSatisfy((ms: number) => ms > 0 && ms <= RESULT_TTL_MS);
      await redis.del(key);
    }
    const second = t.coordinate();
    await printed(second, "starting attempt 2");
    await printed(t.startHost(), "robot-joined");
    await t.unblock();
    expect(readFileSync(resultOf(await second.finished).copy!, "utf8")).toBe(SECRET);
  },
);

test("SIGTERM ends a run whose robots are all local", LONG, async () => {
  const t = await setUp(["--hosted", "2"]);
  expect(await end(t.first, "SIGTERM")).toBe(143);
  expect(await t.store.runFields()).toMatchObject({ state: "stopped", erased: "1" });
});
