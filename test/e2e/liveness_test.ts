/** Tests that a run tells the truth about robots whose host has disappeared. */
import { Queue } from "bullmq";
import { expect, onTestFinished, test } from "vitest";

import type { RunStatus } from "../../cli/run/status_snapshot.ts";
import { robotId } from "../../lib/ids.ts";
import { openStore } from "../cli/fixture.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { onSharedRedis, resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";

const ISOLATE_R2 = [
  "--faults",
  JSON.stringify({ rules: [{ kind: "partition", groups: [["r2"]] }] }),
];

async function statusOf(run: string): Promise<RunStatus> {
  const result = await hearsayInProcess(["status", run, "--redis", redisUrl(), "--json"]);
  expect(result.code, result.stderr).toBe(0);
  return JSON.parse(result.stdout);
}

/** Starts a run in which the coordinator hosts r1 and a second process hosts r2. */
async function startRun(...args: string[]) {
  const run = freshRun();
  const dir = tempDirectory();
  const job = ["--robots", "2", "--hosted", "1", "--copies", "1", "--secret", "a b c d e f"];
  const settings = [...onSharedRedis(run, dir), ...job, "--quiet-period", "0", "--json"];
  const coordinator = startHearsay(["run", ...settings, ...args]);
  const printed = (text: string) => eventually(() => coordinator.stderr().includes(text));
  const startHost = () =>
    startHearsay(["host", run, "--hosted", "1", "--redis", redisUrl(), "--runs-dir", dir]);
  const status = () => statusOf(run);
  await printed("has not started and no host has room for it; ");
  const host = startHost();
  await eventually(async () => (await status()).robotsStarted === 2);
  return { run, coordinator, host, printed, startHost, status };
}

test("names a dead robot that holds the only copy of some words, and waits for a new host", async () => {
  const { run, coordinator, host, printed, startHost, status } = await startRun(...ISOLATE_R2);
  const [lost] = (await status()).processes.filter(({ holder }) =>
    holder?.includes(`/${host.pid}/`),
  );
  host.process.kill("SIGKILL");
  const reason = `${lost!.robot} is down and no host can take it over; it holds the only copy of 3 words`;
  await printed(`cannot finish: ${reason}`);
  expect((await status()).obstacle).toContain(reason);

  await unblockClaims(redisUrl(), run);
  startHost();
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  expect(resultOf(done).restarts).toBe(1);
});

test("says that a killed robot cannot restart while the supervision queue is paused", async () => {
  const run = freshRun();
  const job = ["--robots", "1", "--quiet-period", "10m", "--json"];
  const coordinator = startHearsay(["run", ...onSharedRedis(run, tempDirectory()), ...job]);
  await eventually(() => coordinator.stderr().includes("r1 knows every word"));
  const store = await openStore(run);
  const queue = new Queue("supervision", {
    prefix: store.keys.bull,
    connection: { url: redisUrl() },
  });
  onTestFinished(() => queue.close());
  await queue.pause();
  process.kill((await store.roster.get(robotId("r1")))!.pid, "SIGKILL");
  await eventually(() => coordinator.stderr().includes("cannot finish"));
  expect(coordinator.stderr()).toContain("the supervision queue is paused, so r1 cannot start");

  await queue.resume();
  await eventually(() => coordinator.stderr().includes("the run can continue"), BOUNDED_MS);
  expect((await statusOf(run)).obstacle).toBeNull();
});

test("`status` knows the robots' progress after Redis has lost their events", async () => {
  const run = freshRun();
  const job = ["--robots", "1", "--copies", "1", "--quiet-period", "10m", "--json"];
  const coordinator = startHearsay(["run", ...onSharedRedis(run, tempDirectory()), ...job]);
  await eventually(() => coordinator.stderr().includes("r1 knows every word"));
  const { redis, keys } = await openStore(run);
  await redis.xtrim(keys.events, "MAXLEN", 0);
  await eventually(async () => (await statusOf(run)).robotsStarted === 1);
  expect((await statusOf(run)).robotsComplete).toBe(1);
});

test("counts a robot again after it and its host were frozen", LONG, async () => {
  const { host, printed, status } = await startRun(...BLOCK_CLAIMS);
  await printed("2 of 2 robots know every word");
  const frozen = (await status()).processes.find(({ holder }) =>
    holder?.includes(`/${host.pid}/`),
  )!;
  const pids = [frozen.pid!, host.pid];
  try {
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await printed(`${frozen.robot} is down`);
  } finally {
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
  // The robot reports by itself, and its host regains the lease in a later poll, in either order.
  await eventually(async () => (await status()).unattended.length === 0);
  await eventually(async () => (await status()).robotsComplete === 2);
  expect((await status()).unattended).toEqual([]);
});

test("names a winner that vanished before it wrote the file", LONG, async () => {
  const run = freshRun();
  const shared = ["--redis", redisUrl(), "--runs-dir", tempDirectory()];
  const faults = JSON.stringify({ rules: [{ kind: "write-error", rate: 1 }] });
  const job = ["--run", run, "--robots", "2", "--hosted", "0", "--faults", faults, "--json"];
  const coordinator = startHearsay(["run", ...shared, ...job]);
  const printed = (text: string) => eventually(() => coordinator.stderr().includes(text));
  await printed("waiting for 2 of 2 robots");
  const host = startHearsay(["host", run, "--hosted", "2", ...shared]);
  await printed("is the winner");
  host.process.kill("SIGKILL");
  await printed("has won but has not written the file; waiting for ");

  await unblockClaims(redisUrl(), run);
  startHearsay(["host", run, "--hosted", "2", ...shared]);
  expect(resultOf(await coordinator.finished).claims).toBe(1);
});

test.for(["SIGKILL", "SIGTERM"] as const)(
  "does not count a robot as complete if its host got %s just before the win",
  LONG,
  async (signal) => {
    const { run, coordinator, host, printed, status } = await startRun(...BLOCK_CLAIMS);
    await printed("2 of 2 robots know every word");
    host.process.kill(signal);
    await host.finished;
    await unblockClaims(redisUrl(), run);
    expect(resultOf(await coordinator.finished)).toMatchObject({
      robotsComplete: 1,
      down: [expect.any(String)],
      claims: 1,
    });
    expect((await status()).robotsComplete).toBe(1);
  },
);

test("`status` notices a dead host although the coordinator is dead too", LONG, async () => {
  const { coordinator, printed, status } = await startRun(...BLOCK_CLAIMS);
  await printed("2 of 2 robots know every word");
  coordinator.process.kill("SIGKILL");
  await eventually(async () => (await status()).robotsComplete === 1);
  expect((await status()).unattended).toHaveLength(1);
});

test.for([[["--wait-for-all"]], [[]]])(
  "fails without waiting for the timeout if a needed robot has used up its restarts %j",
  LONG,
  async ([flags]) => {
    const { run, coordinator, host, status } = await startRun(...ISOLATE_R2, ...flags!);
    const [lost] = (await status()).processes.filter(({ holder }) =>
      holder?.includes(`/${host.pid}/`),
    );
    host.process.kill("SIGKILL");
    await host.finished;
    // Reaching the limit by crashing would take a minute.
    const store = await openStore(run);
    await store.roster.set(robotId(lost!.robot), {
      host: "",
      pid: 1,
      generation: 1,
      state: "failed",
    });
    await unblockClaims(redisUrl(), run);
    const { code, stderr } = await coordinator.finished;
    expect(stderr).toContain(`the run failed: ${lost!.robot} has used up its restarts; `);
    expect([code, (await status()).state]).toEqual([1, "failed"]);
  },
);
