/**
 * Tests runs with several robots per process: kills, faults, takeover and `hearsay robot`.
 *
 * @module
 */
import { expect, test } from "vitest";
import { sendControl } from "../../coordinator/host/control.ts";
import { hearsay as wire } from "../../proto/gen/hearsay.js";
import { robotId } from "../../lib/ids.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import { claimWinner } from "../../robots/redis/winner_key.ts";
import { encodeMessage } from "../../robots/engine/envelope.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { secretCodec } from "../../robots/secret/codec.ts";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import { message, openStore, r1, r2, r3, SECRET, WORDS } from "../cli/fixture.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { onSharedRedis, resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";
import type { RunStatus } from "../../cli/run/status_snapshot.ts";

const FIRST = robotId("r1-r10");
const SECOND = robotId("r11-r20");

/** Starts a run of two groups that cannot end until `finish` is called. */
async function startRun(...args: string[]) {
  const run = freshRun();
  const dir = tempDirectory();
  const flags =
    "--robots 20 --robots-per-process 10 --gossip-interval 30ms --quiet-period 0 --json".split(" ");
  const running = startHearsay([
    "run",
    ...onSharedRedis(run, dir),
    ...flags,
    "--secret",
    SECRET,
    ...BLOCK_CLAIMS,
    ...args,
  ]);
  const store = await openStore(run);
  const reader = new EventReader(store.redis, store.keys);
  await eventually(async () => (await store.describe())?.state === "running");
  const events: HearsayEvent[] = [];
  return {
    store,
    target: [run, "--redis", redisUrl(), "--runs-dir", dir],
    waitForEvent: async (expected: Partial<HearsayEvent>): Promise<void> => {
      const matcher = expect.objectContaining(expected);
      await eventually(async () => {
        events.push(...(await reader.read(20).catch(() => [])));
        return events.some((event) => matcher.asymmetricMatch(event));
      });
    },
    finish: async (exitCode = 0) => {
      await unblockClaims(redisUrl(), run);
      const done = await running.finished;
      expect(done.code, done.stderr).toBe(exitCode);
      return resultOf(done);
    },
  };
}

test("restarts one robot after a kill or poison message, and all after a process kill", async () => {
  const { store, waitForEvent, finish } = await startRun();
  await waitForEvent({ robot: FIRST, robotsComplete: 10 });
  await waitForEvent({ robot: SECOND, robotsComplete: 10 });
  const { pid } = (await store.roster.get(FIRST))!;

  await sendControl(store, { command: "kill", robot: r1 });
  await waitForEvent({ kind: "restarted", robot: r1, generation: 2 });

  const forged = message(r3, [{ index: 0, value: Buffer.from("forged") }]);
  const envelopes = [encodeMessage(forged, secretCodec(WORDS.length))];
  const body = Buffer.from(wire.v1.Batch.encode({ envelopes }).finish());
  await store.redis.xadd(store.keys.inbox(FIRST), "*", "body", body);
  await waitForEvent({
    kind: "quarantined",
    reason: "inbox entry must name one recipient per message",
  });
  await store.redis.xadd(store.keys.inbox(FIRST), "*", "to", r2, "body", body);
  await waitForEvent({ kind: "restarted", robot: r2, generation: 2 });
  expect(await store.roster.get(FIRST)).toMatchObject({ pid, generation: 1 });

  // The new process must let r2 finish, although another robot would claim first.
  await claimWinner(store, {
    claimant: r2,
    generation: 2,
    digest: sha256(Buffer.from(SECRET)),
  });
  process.kill(pid, "SIGKILL");
  await waitForEvent({ robot: FIRST, generation: 2, robotsComplete: 10 });
  expect(await finish(1)).toMatchObject({
    ending: { kind: "won", winner: r2 },
    claims: 1,
    violationCount: 1,
  });
  await waitForEvent({ kind: "written", robot: r2, generation: 3 });
});

test("applies fault rules to one sender or receiver in a group, and resumes a paused robot", async () => {
  const rules = [
    { kind: "deaf", robots: [r3] },
    { kind: "corrupt", rate: 0.2, from: [r2] },
  ];
  const args = ["--faults", JSON.stringify({ rules }), "--wait-for-all", "--seed", "1"];
  const { store, waitForEvent, finish } = await startRun(...args);
  await waitForEvent({ robot: FIRST, kind: "corrupted" });
  await waitForEvent({ robot: FIRST, robotsStarted: 10, robotsComplete: 9 });
  await sendControl(store, {
    command: "pause",
    robot: r3,
    forMs: 600_000,
    reason: "test",
  });
  await waitForEvent({ kind: "faulted", reason: "test" });
  await sendControl(store, { command: "resume", robot: r3 });
  expect(await finish()).toMatchObject({ robotsStarted: 20, robotsComplete: 20, claims: 1 });
});

test("--wait-for-all stops counting a group while its process is down", LONG, async () => {
  const { store, finish } = await startRun("--wait-for-all");
  const completeCount = () => store.redis.hget(store.keys.complete, FIRST);
  await eventually(async () => (await completeCount()) === "10");
  // Freeze the process first, so that none of its reports is in flight when it dies.
  process.kill((await store.roster.get(FIRST))!.pid, "SIGSTOP");
  await sendControl(store, { command: "kill", robot: FIRST, forMs: 600_000 });
  await eventually(async () => (await completeCount()) === "0");
  await sendControl(store, { command: "resume", robot: FIRST });
  await eventually(async () => (await completeCount()) === "10");
  expect(await finish()).toMatchObject({ robotsComplete: 20, restarts: 1 });
});

test("a host takes over the group of a `hearsay robot` that was killed", LONG, async () => {
  const { target, waitForEvent, finish } = await startRun("--hosted", "0", "--wait-for-all");
  const robot = startHearsay(["robot", ...target]);
  await waitForEvent({ robot: FIRST, robotsStarted: 10 });
  robot.process.kill("SIGKILL");
  startHearsay(["host", ...target]);
  await waitForEvent({ robot: FIRST, generation: 2, robotsStarted: 10 });
  expect(await finish()).toMatchObject({ robots: 20, robotsComplete: 20, claims: 1 });
});

test("refuses to start more processes than fit the machine and names the option", async () => {
  const { code, stderr } = await startHearsay([
    "run",
    "--robots",
    "100000",
    "--robots-per-process",
    "1",
  ]).finished;
  expect(code).toBe(2);
  expect(stderr).toMatch(/100,000 robot processes need .* --robots-per-process \d+/);
});

test("a process reads far less than the names of all robots when it joins a large run", async () => {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const target = ["--redis", url, "--runs-dir", tempDirectory()];
  const flags = "--run big --robots 100000 --robots-per-process 1000 --hosted 0".split(" ");
  const run = startHearsay(["run", ...flags, ...target]);
  await eventually(async () => (await redis.hget("hearsay:{big}:run", "state")) === "running");
  run.process.kill("SIGKILL");
  await run.finished;
  await redis.config("RESETSTAT");
  startHearsay(["robot", "big", ...target]);
  await eventually(async () => (await redis.keys("hearsay:big:inbox:*")).length > 0);
  const [, bytes] = /total_net_output_bytes:(\d+)/.exec(await redis.info("stats"))!;
  // Downloading all 100,000 robot names just once would take about 1.2 MB.
  expect(Number(bytes)).toBeLessThan(600_000);
});

test("groups a million robots, and controls the one group that it hosts", async () => {
  const { url } = await startRedis();
  const target = ["big", "--redis", url, "--runs-dir", tempDirectory()];
  const flags = "--robots 1000000 --hosted 1 --gossip-interval 1s --json".split(" ");
  const run = startHearsay(["run", ...flags, "--run", ...target]);
  const output = async (command: string, ...args: string[]) => {
    const { stdout, stderr } = await startHearsay([command, ...target, ...args]).finished;
    return stdout + stderr;
  };
  await eventually(() => run.stderr().includes("waiting for 975,000 of 1,000,000 robots"));
  expect(run.stderr()).toContain("into 40 processes, up to 1 here (--robots-per-process 25000)");
  const { processes } = JSON.parse(await output("status", "--json")) as RunStatus;
  const [, last] = processes.find(({ state }) => state === "running")!.robot.split("-");
  expect(await output("kill", last!)).toContain("restarted in process");
  expect(await output("faults", "partition", "r2-r500000", "--json")).toContain('[["r2-r500000"]]');
  expect(await output("faults", "partition", "r1-r2000000")).toContain("no robot r1000001");
  await output("stop");
  expect(resultOf(await run.finished)).toMatchObject({ robots: 1e6, robotsStarted: 25_000 });
});
