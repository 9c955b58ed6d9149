/** Tests `hearsay robot` by starting it in child processes. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { Queue } from "bullmq";
import { expect, onTestFinished, test } from "vitest";

import { scanEntries } from "../../../robots/redis/scan_stream.ts";
import { entryTimeMs } from "../../../redis/redis_clock.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import type { RosterEntry } from "../../../robots/redis/run_config.ts";
import type { RobotId } from "../../../lib/ids.ts";
import { decodeEvent, type HearsayEvent } from "../../../lib/events.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory, type Running, startHearsay } from "../../support/hearsay.ts";
import { freshRun, redisUrl, startRedis } from "../../support/redis.ts";
import { command, makeRun, message, addToInbox, r1, r2, SECRET } from "../fixture.ts";
import { requires } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";

/**
 * Settings that prevent the run from finishing during a test: a robot must be idle for an hour
 * before it can win.
 */
const LONG_QUIET_PERIOD = { quietMs: 3_600_000 };

/** Arguments for `unshare` that run a command as PID 1 of a new namespace, as in a container. */
const UNSHARE = ["--map-root-user", "--pid", "--kill-child"];
const CAN_UNSHARE = spawnSync("unshare", [...UNSHARE, "true"]).status === 0;

function startRobot(run: string, ...more: string[]): Running {
  const url = more.includes("--redis") ? [] : ["--redis", redisUrl()];
  return startHearsay(["robot", run, "--runs-dir", tempDirectory(), ...url, ...more]);
}

async function rosterOf(store: RunStore, robot: RobotId): Promise<RosterEntry | undefined> {
  return (await store.roster.all()).get(robot);
}

async function eventsOf({ redis, keys }: RunStore): Promise<HearsayEvent[]> {
  const events: HearsayEvent[] = [];
  for await (const { id, fields } of scanEntries(redis, keys.events)) {
    events.push(decodeEvent(fields.get("body")!, entryTimeMs(id))!);
  }
  return events;
}

/** Waits until the command has started `robot`, and the robot has reported it. */
async function waitForStart(store: RunStore, robot: RobotId, running: Running): Promise<void> {
  await eventually(() => running.stderr().includes(`"robot-joined","robot":"${robot}"`));
  await eventually(async () =>
    (await eventsOf(store)).some((event) => event.kind === "started" && event.robot === robot),
  );
}

/** Lists the completed start jobs as `robot: reason`. */
async function startJobs({ keys, redis }: RunStore): Promise<string[]> {
  const queue = new Queue("supervision", { prefix: keys.bull, connection: redis });
  onTestFinished(() => queue.close());
  return (await queue.getCompleted()).map(({ data }) => `${data.robot}: ${data.reason}`).sort();
}

/** Acknowledges the win as a coordinator would, and returns the command's exit status. */
async function finish(store: RunStore, { finished }: Running): Running["finished"] {
  await eventually(async () => (await store.poll()).state === "won");
  await store.write("HSET", store.keys.run, "reported", 1);
  return finished;
}

async function killHard({ process: child }: Running): Promise<void> {
  const exited = once(child, "exit");
  child.kill("SIGKILL");
  await exited;
}

test("single robots reconstruct the secret and exit when the run ends", async () => {
  const { run, store } = await makeRun({ robots: 2 });
  const dir = tempDirectory();
  const robots = [1, 2].map(() =>
    startHearsay(["robot", run, "--runs-dir", dir, "--redis", redisUrl()]),
  );
  const ends = await Promise.all(robots.map((robot) => finish(store, robot)));
  expect(ends.map(({ code }) => code)).toEqual([0, 0]);
  expect(await readFile(join(dir, run, "secret.txt"), "utf8")).toBe(SECRET);
  expect((await rosterOf(store, r1))?.state).toBe("stopped");
  expect((await rosterOf(store, r2))?.state).toBe("stopped");
});

test("creates no tick queue when gossip is scheduled by a local timer", async () => {
  const { run, store } = await makeRun({ robots: 1, config: { ticks: "timer", gossipMs: 2 } });
  const { code } = await finish(store, startRobot(run));
  expect(code).toBe(0);
  expect(await store.redis.keys(`${store.keys.bull}:ticks*`)).toEqual([]);
});

test("exits cleanly and releases its lease on SIGTERM", async () => {
  const { run, store, leases } = await makeRun({ config: LONG_QUIET_PERIOD });
  const robot = startRobot(run);
  await waitForStart(store, r1, robot);
  robot.process.kill("SIGTERM");
  expect((await robot.finished).code).toBe(0);
  expect((await leases.holders([r1])).get(r1)).toBeUndefined();
  expect(await rosterOf(store, r1)).toMatchObject({ state: "stopped", generation: 1 });
  expect((await eventsOf(store)).slice(-2)).toMatchObject([
    { kind: "stopped", robot: "r1" },
    { kind: "died", robot: "r1", reason: "its host was stopped" },
  ]);
});

test("a new process inherits a killed robot's name and share of the secret", async () => {
  const { run, store } = await makeRun({ robots: 1, config: LONG_QUIET_PERIOD });
  const first = startRobot(run, "--host-name", "box");
  await waitForStart(store, r1, first);
  await killHard(first);
  await store.redis.del(store.keys.lease(r1), store.keys.hosts);
  const second = startRobot(run, "--host-name", "box");
  await waitForStart(store, r1, second);
  expect(await rosterOf(store, r1)).toMatchObject({
    host: "box",
    pid: expect.any(Number),
    generation: 2,
    state: "running",
  });
  await eventually(async () => (await eventsOf(store)).some(({ generation }) => generation === 2));
  const events = await eventsOf(store);
  expect(events.filter(({ kind }) => kind === "restarted")).toMatchObject([
    { robot: "r1", generation: 2, host: "box" },
  ]);
  await eventually(async () =>
    (await eventsOf(store)).some(
      ({ kind, generation, known }) => kind === "started" && generation === 2 && known === 8,
    ),
  );
});

test("replaces a robot that died on another host once the lease expires", LONG, async () => {
  const { run, store } = await makeRun({ robots: 1, config: LONG_QUIET_PERIOD });
  const first = startRobot(run, "--host-name", "box-a");
  await waitForStart(store, r1, first);
  await killHard(first);
  const second = startRobot(run, "--host-name", "box-b");
  await waitForStart(store, r1, second);
  expect(await store.roster.slots()).toEqual(["r1"]);
});

test("joins as an extra robot when all slots are taken", LONG, async () => {
  const { run, store } = await makeRun({ robots: 1, config: LONG_QUIET_PERIOD });
  const first = startRobot(run);
  await waitForStart(store, r1, first);
  const second = startRobot(run);
  await waitForStart(store, r2, second);
  await eventually(async () =>
    (await eventsOf(store)).some(({ robot, kind }) => robot === "r2" && kind === "converged"),
  );
  const started = (await eventsOf(store)).find(
    ({ robot, kind }) => robot === "r2" && kind === "started",
  );
  expect(started?.known).toBe(0);
  expect((await store.shares.read([r2])).get(r2)).toBeUndefined();
});

test("hosts only one robot, and a BullMQ job restarts it after a kill", async () => {
  const { run, store } = await makeRun({ config: LONG_QUIET_PERIOD });
  await waitForStart(store, r1, startRobot(run));
  await waitForStart(store, r2, startRobot(run));
  expect(await command("kill", run, r2)).toMatchObject({ code: 0, stderr: "" });
  await eventually(async () => (await startJobs(store)).length === 3);
  expect(await startJobs(store)).toEqual([
    "r1: initial start",
    "r2: initial start",
    "r2: killed by SIGKILL",
  ]);
});

test(
  "robots with the same host name and PID take different slots",
  requires("PID namespaces", CAN_UNSHARE),
  async () => {
    const { run, store } = await makeRun({ robots: 2, config: LONG_QUIET_PERIOD });
    const args = [
      "robot",
      run,
      "--host-name",
      "clone",
      "--runs-dir",
      tempDirectory(),
      "--redis",
      redisUrl(),
    ];
    for (const robot of [r1, r2]) {
      await waitForStart(store, robot, startHearsay(args, { launcher: ["unshare", ...UNSHARE] }));
    }
    expect(await startJobs(store)).toEqual(["r1: initial start", "r2: initial start"]);
  },
);

test("quarantines the message and restarts the robot when a message violates an invariant", async () => {
  const { run, store } = await makeRun({ robots: 1, config: LONG_QUIET_PERIOD });
  const robot = startRobot(run);
  await waitForStart(store, r1, robot);
  await addToInbox(store, r1, [message(r2, [{ index: 0, value: Buffer.from("forged ") }])]);
  await eventually(async () => (await startJobs(store)).includes("r1: exit code 70"));
  const { stdout } = await command("inspect", run, "--stream", "events");
  expect(stdout).toMatch(/invariant-violated .*word 0 known "one " given "forged " by r2-1-7/);
  const evidence = await command("inspect", run, "--stream", "quarantine");
  expect(evidence.stdout).toMatch(/a word must never change/);
});

test("--wait waits for the run to be created", async () => {
  const run = freshRun();
  const robot = startRobot(run, "--wait", "1m");
  await eventually(() => robot.stderr().includes(`run ${run} not found`));
  const { store } = await makeRun({ run, robots: 1 });
  expect((await finish(store, robot)).code).toBe(0);
});

test("--wait waits for Redis to start", LONG, async () => {
  const run = freshRun();
  const { port, stop } = await startRedis();
  await stop();
  const url = `redis://127.0.0.1:${port}`;
  const robot = startRobot(run, "--wait", "1m", "--redis", url);
  await eventually(() => robot.stderr().includes("cannot reach Redis"));
  await startRedis({ port });
  const { store } = await makeRun({ run, robots: 1, url });
  expect((await finish(store, robot)).code).toBe(0);
});

test("exits cleanly on SIGTERM while waiting for a run", async () => {
  const robot = startRobot(freshRun(), "--wait", "1h");
  await eventually(() => robot.stderr().includes("host-waiting"));
  robot.process.kill("SIGTERM");
  expect((await robot.finished).code).toBe(0);
});

test("exits without joining when the run has ended", async () => {
  const { run, store } = await makeRun();
  await store.end({ cause: "won" });
  const { code } = await command("robot", run, "--log-level", "silent");
  expect(code).toBe(0);
  expect(await store.roster.all()).toEqual(new Map());
});
