/** Tests that gossip, faults and the reported times count from when the robots have loaded. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { STARTUP_IDLE_MS } from "../../coordinator/host/start_barrier.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { eventOf } from "../../robots/redis/event_stream.ts";
import { newestEntries } from "../../robots/redis/scan_stream.ts";
import { openStore } from "../cli/fixture.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { eventually } from "../support/eventually.ts";
import {
  onSharedRedis,
  resultOf,
  skewedClock,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { byTier, LONG } from "../support/runs.ts";

async function setUp(settings: string, ...rules: object[]) {
  const name = freshRun();
  const directory = tempDirectory();
  const store = await openStore(name);
  const args = [...settings.split(" "), "--json", "--faults", JSON.stringify({ rules })];
  const coordinate = () => startHearsay(["run", ...onSharedRedis(name, directory), ...args]);
  const run = coordinate();
  await eventually(async () => (await store.describe())?.state === "running");
  const target = [name, "--redis", redisUrl()];
  return {
    run,
    store,
    coordinate,
    host: (env = {}) => startHearsay(["host", ...target, "--runs-dir", tempDirectory()], { env }),
    status: async () => (await hearsayInProcess(["status", ...target])).stdout,
    report: () => readFileSync(join(directory, name, "report.html"), "utf8"),
    /** Returns the times of the events of one kind, relative to time zero and in order. */
    timesOf: async (kind: string) => {
      const { startedAtMs } = await store.runFields();
      return (await newestEntries(store.redis, store.keys.events, 10_000))
        .map((entry) => eventOf(entry)!)
        .flatMap((event) => (event.kind === kind ? event.atMs! - Number(startedAtMs) : []))
        .sort((a, b) => a - b);
    },
  };
}

/** Allows for the error with which a process estimates the clock of Redis. */
const CLOCK_ERROR_MS = 50;

for (const [rows, tier] of byTier([1000], [STARTUP_IDLE_MS + 5000]))
  test.for(rows)(
    "the times and faults exclude a wait of %d ms for the host",
    tier,
    async (waitMs) => {
      const partition = { kind: "partition", groups: [["r1"]], untilMs: 1000 };
      const t = await setUp(
        "--robots 3 --hosted 0 --copies 1 --wait-for-all --quiet-period 100ms",
        partition,
      );
      await sleep(waitMs);
      expect(await t.status()).toContain("waiting for its robots to load");
      const hostedAtMs = performance.now();
      t.host(skewedClock(3_600_000));
      const result = resultOf(await t.run.finished);
      const convergedMs = result.convergedMs!;
      expect(result).toMatchObject({ robotsAbsentAtStart: 0, robotsComplete: 3 });
      expect(result.startupMs).toBeGreaterThan(waitMs);
      expect(result.elapsedMs).toBeLessThan(performance.now() - hostedAtMs);
      expect(convergedMs).toBeGreaterThan(partition.untilMs - CLOCK_ERROR_MS);
      expect(convergedMs).toBeLessThan(result.elapsedMs);
      expect((await t.timesOf("started")).at(-1)).toBeLessThan(0);
      expect((await t.timesOf("sent"))[0]).toBeGreaterThan(-CLOCK_ERROR_MS);
    },
  );

test.for(["bullmq", "timer"])(
  "with %s ticks, the first round begins at time zero",
  LONG,
  async (ticks) => {
    const t = await setUp(`--robots 1 --gossip-interval 1m --ticks ${ticks}`);
    await eventually(async () => (await t.timesOf("ticked")).length > 0);
    expect((await t.timesOf("ticked"))[0]).toBeLessThan(5000);
  },
);

test.for([1, 2])(
  "a late-start fault does not delay time zero in groups of %d",
  LONG,
  async (size) => {
    const late = { kind: "late-start", robots: ["r1", "r2"], delayMs: 1500 };
    const t = await setUp(`--robots 4 --robots-per-process ${size} --wait-for-all`, late);
    expect(resultOf(await t.run.finished)).toMatchObject({
      robotsAbsentAtStart: 0,
      robotsComplete: 4,
    });
    expect((await t.timesOf("started")).at(-1)).toBeGreaterThan(late.delayMs - CLOCK_ERROR_MS);
  },
);

test("a run names the robots that it started without, which can join later", LONG, async () => {
  const t = await setUp("--robots 4 --robots-per-process 2 --hosted 2 --wait-for-all");
  await eventually(async () => (await t.store.describe())!.startup !== undefined);
  t.host();
  const done = await t.run.finished;
  expect(resultOf(done)).toMatchObject({ robotsAbsentAtStart: 2, robotsComplete: 4 });
  for (const text of [done.stderr, t.report()])
    expect(text).toMatch(/gossip started without r\d-r\d/);
});

test.for(["before", "after"])("a coordinator can attach %s time zero", LONG, async (when) => {
  const t = await setUp("--robots 2 --hosted 0 --copies 1 --wait-for-all");
  t.run.process.kill("SIGKILL");
  if (when === "after") {
    t.host();
    await eventually(async () => (await t.timesOf("sent")).length > 0);
  }
  const replacement = t.coordinate();
  await eventually(async () => (await t.store.runFields())["term"] === "2");
  if (when === "before") t.host();
  const result = resultOf(await replacement.finished);
  const { durationMs } = (await t.store.describe())!.startup!;
  expect(result).toMatchObject({ startupMs: Math.round(durationMs), robotsComplete: 2 });
  const convergedMs = (await t.timesOf("converged")).at(-1)!;
  expect(Math.abs(result.convergedMs! - convergedMs)).toBeLessThan(CLOCK_ERROR_MS);
});

test.for([
  ["the timeout", "2s", 1],
  ["Ctrl-C", "5m", 130],
] as const)("%s ends the wait for the robots", LONG, async ([cause, timeout, code]) => {
  const { run } = await setUp(`--robots 2 --hosted 0 --timeout ${timeout}`);
  if (cause === "Ctrl-C") run.process.kill("SIGINT");
  const done = await run.finished;
  expect([done.code, resultOf(done)]).toMatchObject([
    code,
    { elapsedMs: 0, robotsAbsentAtStart: 2 },
  ]);
});
