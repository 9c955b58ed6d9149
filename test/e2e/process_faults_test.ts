/**
 * Tests fault plans on real processes. Despite crashes, pauses, late starts, lost shares and store
 * outages, the run must produce the correct file.
 */
import { createHash } from "node:crypto";
import { watch } from "node:fs";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import type { RunName } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { robotId } from "../../lib/ids.ts";
import { type Rule, RULE_KINDS } from "../../lib/faults/plan.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { secretCodec } from "../../robots/secret/codec.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, onSharedRedis, resultOf, startHearsay } from "../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { LONG } from "../support/runs.ts";
import { isStopped, robotProcessesOf } from "../support/processes.ts";

const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

/**
 * Starts a four-robot run with the given fault rules. Rule times are relative to the start of the
 * run.
 */
async function startRun(rules: readonly Rule[], ...more: string[]) {
  const run = freshRun();
  const dir = tempDirectory();
  const plan = join(dir, "plan.json");
  await writeFile(plan, JSON.stringify({ seed: "e2e", rules }));
  const only = ["--faults", plan];
  const args = ["--robots", "4", "--quiet-period", "300ms", ...only, "--json", ...more];
  const running = startHearsay(["run", ...onSharedRedis(run, dir), ...args]);
  return { run, dir, running };
}

/** Returns the run's store once the run has started. */
async function openStore(run: RunName): Promise<RunStore> {
  const redis = await openRedis();
  const store = new RunStore(redis, run);
  await eventually(async () => (await store.describe())?.state === "running");
  return store;
}

/** Returns the run's store once all four robots have registered. */
async function waitForRobots(run: RunName): Promise<RunStore> {
  const store = await openStore(run);
  await eventually(async () => (await store.roster.all()).size === 4);
  return store;
}

/** Waits for the run to succeed and returns its result, events and fault counts. */
async function waitForSuccess({ run, dir, running }: Awaited<ReturnType<typeof startRun>>) {
  const done = await running.finished;
  const path = join(dir, run, "run.json");
  const record = JSON.parse(await readFile(path, "utf8").catch(() => '{"fired":{}}'));
  expect(done.code, `${done.stderr}\n${JSON.stringify(record.fired, undefined, 1)}`).toBe(0);
  const result = resultOf(done);
  expect(sha256(await readFile(result.file!))).toBe(record.config.secret.sha256);
  // No partially written files may remain.
  expect((await readdir(join(dir, run))).filter((name) => name.endsWith(".tmp"))).toEqual([]);
  expect(robotProcessesOf(run)).toEqual([]);
  const lines = (await readFile(join(dir, run, "events.jsonl"), "utf8")).trim().split("\n");
  const events = lines.map((line) => JSON.parse(line) as HearsayEvent);
  return { result, events, fired: Object.values(record.fired as Record<string, number>) };
}

/** Time at which process faults stop being injected. */
const PROCESS_FAULTS_END_MS = 6500;
/**
 * Time at which partitions heal. The robots then converge, but still cannot claim the winner key.
 */
const PARTITIONS_END_MS = PROCESS_FAULTS_END_MS + 1000;
/** End of the simulated Redis outage. No robot can set the winner key before this time. */
const STORE_OUTAGE_END_MS = PARTITIONS_END_MS + 3000;
/** Time at which the injected write errors stop, so that the result file can be written. */
const WRITE_ERRORS_END_MS = STORE_OUTAGE_END_MS + 2500;

/** One rule of each kind. Partition rules are staggered so that each gets a chance to fire. */
const EVERY_KIND: readonly Rule[] = [
  { kind: "loss", rate: 0.05 },
  { kind: "burst-loss", enterRate: 0.02, leaveRate: 0.5 },
  { kind: "periodic-loss", every: 11 },
  { kind: "oversize-loss", bytesMax: 16, from: ["r4"], to: ["r3"] },
  { kind: "duplicate", rate: 0.1, copies: 1 },
  { kind: "replay", rate: 0.1, delayMs: 50 },
  { kind: "echo", rate: 0.1 },
  { kind: "reorder", rate: 0.1, delayMs: 20 },
  { kind: "delay", delayMs: 2, jitterMs: 2, rate: 0.2 },
  { kind: "exponential-delay", meanMs: 5, rate: 0.2 },
  { kind: "pareto-delay", minMs: 1, shape: 2, rate: 0.2 },
  { kind: "clog", everyMs: 500, forMs: 100 },
  { kind: "throttle", messagesPerSec: 5, from: ["r1"], to: ["r4"] },
  { kind: "corrupt", rate: 0.05 },
  { kind: "truncate", rate: 0.05 },
  { kind: "pad", rate: 0.05, bytes: 8 },
  { kind: "blank", rate: 0.05, bytes: 4 },
  { kind: "garbage", rate: 0.05 },
  { kind: "saturate", rate: 0.05 },
  // Every rule must fire, so start this partition after the crashes end. It affects only a few
  // links, which may carry no traffic while robots are down.
  {
    kind: "partition",
    groups: [["r1"]],
    afterMs: PROCESS_FAULTS_END_MS,
    untilMs: PARTITIONS_END_MS,
  },
  { kind: "cut", from: ["r2"], to: ["r1"], untilMs: PROCESS_FAULTS_END_MS },
  { kind: "halves", everyMs: 200, afterMs: 1300, untilMs: 3100 },
  { kind: "isolate", everyMs: 200, afterMs: 2200, untilMs: 4000 },
  { kind: "one-way", everyMs: 200, afterMs: 3100, untilMs: 4900 },
  { kind: "bridge", everyMs: 200, afterMs: 4000, untilMs: 5800 },
  { kind: "majorities-ring", everyMs: 200, afterMs: 4900, untilMs: 6700 },
  { kind: "flapping", everyMs: 200, forMs: 100, afterMs: 5800, untilMs: PARTITIONS_END_MS },
  { kind: "deaf", robots: ["r3"], afterMs: 1000, untilMs: PROCESS_FAULTS_END_MS },
  { kind: "mute", robots: ["r3"], afterMs: 1000, untilMs: PROCESS_FAULTS_END_MS },
  { kind: "crash", everyMs: 2000, downMs: 100, robots: ["r1"], untilMs: PROCESS_FAULTS_END_MS },
  {
    kind: "crash-amnesia",
    everyMs: 2000,
    downMs: 100,
    robots: ["r2"],
    untilMs: PROCESS_FAULTS_END_MS,
  },
  {
    kind: "crash-loop",
    times: 1,
    downMs: 100,
    robots: ["r3"],
    afterMs: 3000,
    untilMs: PROCESS_FAULTS_END_MS,
  },
  { kind: "power-cut", everyMs: 3000, downMs: 100, afterMs: 3000, untilMs: 6000 },
  { kind: "crash-at-claim", times: 1 },
  { kind: "crash-at-write", times: 1 },
  { kind: "pause", everyMs: 1000, forMs: 300, robots: ["r4"], untilMs: PROCESS_FAULTS_END_MS },
  { kind: "slow", delayMs: 2, robots: ["r2"] },
  { kind: "late-start", delayMs: 500, robots: ["r4"] },
  { kind: "clock-skew", skewMs: -3_600_000, robots: ["r1"] },
  { kind: "clock-jump", everyMs: 1000, jumpMs: -10_000, robots: ["r2", "r3"] },
  { kind: "clock-drift", rate: 1.5, robots: ["r3"] },
  { kind: "clock-freeze", everyMs: 1000, forMs: 500, robots: ["r4"] },
  { kind: "tick-loss", rate: 0.1 },
  { kind: "tick-burst", rate: 0.1, copies: 1 },
  { kind: "tick-jitter", jitterMs: 10 },
  { kind: "claim-reply-loss", rate: 1, untilMs: WRITE_ERRORS_END_MS - 500 },
  { kind: "claim-delay", delayMs: 20 },
  { kind: "store-outage", everyMs: 1000, forMs: 999, untilMs: STORE_OUTAGE_END_MS },
  {
    kind: "store-amnesia",
    everyMs: 500,
    afterMs: STORE_OUTAGE_END_MS,
    untilMs: WRITE_ERRORS_END_MS,
  },
  { kind: "write-error", rate: 1, untilMs: WRITE_ERRORS_END_MS },
];

/** Maximum factor by which the fault schedule is stretched on a slow machine. */
const STRETCH_MAX = 16;

/**
 * Returns a copy of `rule` with its start and end times multiplied by `factor`. Crashes also become
 * less frequent, or a robot that starts slowly would never get to send a message.
 */
function stretch(rule: Rule, factor: number): Rule {
  const { afterMs, untilMs } = rule;
  return {
    ...rule,
    ...("downMs" in rule && "everyMs" in rule ? { everyMs: rule.everyMs * factor } : {}),
    ...(afterMs === undefined ? {} : { afterMs: afterMs * factor }),
    ...(untilMs === undefined ? {} : { untilMs: untilMs * factor }),
  };
}

test("every kind of fault rule fires in a real run, and the result is correct", LONG, async () => {
  // These rules need all four robots. permanent_crashes_test.ts covers the one that removes some.
  const kinds = RULE_KINDS.filter((kind) => kind !== "crash-stop");
  expect(EVERY_KIND.map(({ kind }) => kind)).toEqual(kinds);
  const left = new Set<string>(kinds);
  // Robots that start slowly can miss a rule's time window, so retry with a stretched schedule.
  for (let times = 1; left.size > 0 && times <= STRETCH_MAX; times *= 2) {
    const { fired } = await waitForSuccess(
      await startRun(EVERY_KIND.map((rule) => stretch(rule, times))),
    );
    for (const [i, kind] of kinds.entries()) if (fired[i]! > 0) left.delete(kind);
  }
  expect([...left]).toEqual([]);
});

test("the winner recovers from crashes during the claim and the file write", async () => {
  const crashAtWrite: Rule = { kind: "crash-at-write", times: 1 };
  const run = await startRun([
    { kind: "crash-at-claim", times: 1 },
    crashAtWrite,
    // A losing claim could use up the crash, so only r1 may claim until it has crashed.
    { kind: "store-outage", everyMs: 100, forMs: 100, robots: ["r2", "r3", "r4"] },
    { kind: "write-error", rate: 1 },
  ]);
  const store = await waitForRobots(run.run);
  await eventually(async () => {
    const { state, generation } = (await store.roster.get(robotId("r1")))!;
    return state === "restarting" || generation > 1;
  });
  // The partial file exists only until the winner restarts, so polling could miss it.
  const files = new Set<string>();
  const watcher = watch(join(run.dir, run.run), (_, file) => {
    if (file?.includes("secret.txt")) files.add(file);
  });
  onTestFinished(() => watcher.close());
  await store.faults.set({ rules: [crashAtWrite] });
  const { result, events, fired } = await waitForSuccess(run);
  await eventually(() => files.has("secret.txt"));
  expect(fired.slice(0, 2)).toEqual([1, 1]);
  const [atClaim, atWrite] = events.filter(
    ({ kind, reason }) => kind === "faulted" && reason!.startsWith("kill"),
  );
  // The winner key stays set across the crashes, so no other robot can win.
  expect(result).toMatchObject({
    ending: { kind: "won", winner: atClaim!.robot },
    claims: 1,
    restarts: 2,
  });
  expect(atWrite).toMatchObject({
    robot: atClaim!.robot,
    generation: (atClaim!.generation ?? 0) + 1,
  });
  const partialFile: unknown = expect.stringContaining(`.secret.txt.${atWrite!.robot}.`);
  expect([...files]).toEqual([partialFile, partialFile, "secret.txt"]);
});

test(
  "a crash-amnesia rule deletes a robot's words but never the last copy of a word",
  LONG,
  async () => {
    // Keep the winner from writing the output file until every robot has crashed several times.
    const run = await startRun([
      { kind: "crash-amnesia", everyMs: 250, downMs: 50, untilMs: 4000 },
      { kind: "write-error", rate: 1 },
    ]);
    const store = await waitForRobots(run.run);
    await eventually(async () => (await store.describe())?.startup !== undefined);
    const { config, startedAtMs } = (await store.describe())!;
    const codec = secretCodec(config.secret.wordCount);
    const words = async (): Promise<number[]> => {
      const shares = Object.values(await store.redis.hgetallBuffer(store.keys.shares));
      return shares.flatMap((share) => codec.decodeUpdate(share)!.map(({ index }) => index));
    };
    const holders = async () => (await store.redis.hkeys(store.keys.shares)).sort();
    await eventually(() => Date.now() > startedAtMs + 4200);
    const left = await holders();
    expect(left.length).toBeLessThan(4);
    await store.faults.set({ rules: [] });
    const { result } = await waitForSuccess(run);
    expect(await holders()).toEqual(left);
    expect(new Set(await words()).size).toBe(config.secret.wordCount);
    expect(result.claims).toBe(1);
  },
);

test("a run succeeds despite a store outage and backward clock jumps", LONG, async () => {
  const rules: Rule[] = [
    { kind: "store-outage", everyMs: 10_000, forMs: 9999, untilMs: 4000 },
    { kind: "clock-jump", everyMs: 200, jumpMs: -3_600_000 },
  ];
  const beforeMs = Date.now();
  const run = await startRun(rules, "--hosted", "0");
  // Faults must also apply to robots on other hosts.
  const locationArgs = ["--redis", redisUrl(), "--runs-dir", run.dir];
  await openStore(run.run);
  const host = startHearsay(["host", run.run, "--hosted", "4", ...locationArgs]);
  const hosted = await host.finished;
  expect(hosted.code, hosted.stderr).toBe(0);
  const { result, events } = await waitForSuccess(run);
  expect(result.elapsedMs).toBeGreaterThanOrEqual(3900);
  // Events must carry the real time, although the robots' clocks jumped back by hours.
  const converged = events.filter(({ kind }) => kind === "converged");
  expect(converged).not.toEqual([]);
  for (const { atMs } of converged) expect(atMs).toBeGreaterThan(beforeMs);
});

/**
 * Returns rules that trigger a one-minute pause of `robot` soon after startup. Each of the 60 rules
 * fires about once a minute, so the first fires within about a second.
 */
function longPauses(robot: string): Rule[] {
  const pause = { kind: "pause", everyMs: 60_000, forMs: 60_000, robots: [robot] } as const;
  return Array.from({ length: 60 }, () => pause);
}

test("replacing the fault plan resumes paused robots and restarts killed ones", async () => {
  const waiting: Rule = { kind: "write-error", rate: 1 };
  const started = await startRun([waiting]);
  const { run, dir } = started;
  const store = await waitForRobots(run);
  const r1 = robotId("r1");
  const r2 = robotId("r2");
  const faults = async (...rules: Rule[]): Promise<void> => {
    const plan = join(dir, "next.json");
    await writeFile(plan, JSON.stringify({ rules }));
    const done = await hearsayInProcess(["faults", run, "set", plan, "--redis", redisUrl()]);
    expect(done.code, done.stderr).toBe(0);
  };
  const crash: Rule = { kind: "crash", everyMs: 200, downMs: 60_000, robots: [r2] };
  await faults(waiting, crash, ...longPauses(r1));
  const { pid } = (await store.roster.get(r1))!;
  await eventually(() => isStopped(pid));
  await eventually(async () => (await store.roster.get(r2))?.state === "restarting");
  await faults(waiting);
  await eventually(() => !isStopped(pid));
  await eventually(async () => (await store.roster.get(r2))?.state === "running");
  expect((await store.roster.get(r1))!.pid).toBe(pid);
  await faults({ kind: "delay", delayMs: 1 });
  const { events } = await waitForSuccess(started);
  const injected = events.filter(
    ({ kind, reason }) => kind === "faulted" && /kill|pause/.test(reason!),
  );
  expect(injected.map(({ robot }) => robot).sort()).toEqual([r1, r2]);
});

test("a paused robot exits when its host is killed", async () => {
  const r1 = robotId("r1");
  const { run, running } = await startRun([...longPauses(r1), { kind: "write-error", rate: 1 }]);
  const store = await waitForRobots(run);
  const { pid } = (await store.roster.get(r1))!;
  await eventually(() => isStopped(pid));
  running.process.kill("SIGKILL");
  await eventually(() => robotProcessesOf(run).length === 0);
  expect(isStopped(pid)).toBe(false);
});
