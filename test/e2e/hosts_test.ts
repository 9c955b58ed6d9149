/** Tests that a multi-host run survives the loss of any host. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { RunStatus } from "../../cli/run/status_snapshot.ts";
import { sendControl } from "../../coordinator/host/control.ts";
import { readRunIndex } from "../../robots/redis/run_keyspace.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { eventually } from "../support/eventually.ts";
import {
  tempDirectory,
  onSharedRedis,
  resultOf,
  skewedClock,
  startHearsay,
} from "../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";
import { makeRun, r1, r2, r3 } from "../cli/fixture.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { LONG } from "../support/runs.ts";
import { robotProcessesOf } from "../support/processes.ts";

/**
 * Fault plan that makes every write of the result file fail. The run cannot finish until the plan
 * is cleared with {@linkcode RunStore.setFaults}.
 */
const BLOCK_WRITES_PLAN: FaultPlan = { rules: [{ kind: "write-error", rate: 1 }] };

/**
 * Starts a run for hosts to join. Injected faults keep it from finishing until they are cleared.
 */
async function startRun(...more: string[]) {
  const run = freshRun();
  const directory = tempDirectory();
  const plan = join(directory, "plan.json");
  await writeFile(plan, JSON.stringify(BLOCK_WRITES_PLAN));
  const args = ["--faults", plan, "--quiet-period", "300ms", "--json", ...more];
  const coordinator = startHearsay(["run", ...onSharedRedis(run, directory), ...args]);
  const redis = await openRedis();
  const store = new RunStore(redis, run);
  await eventually(async () => (await store.describe())?.state === "running");
  const startHost = (name: string, robots: number, env = {}, ...flags: string[]) => {
    const dir = tempDirectory();
    const where = [
      "--host-name",
      name,
      "--hosted",
      `${robots}`,
      "--redis",
      redisUrl(),
      "--runs-dir",
      dir,
    ];
    return { dir, ...startHearsay(["host", run, ...where, ...flags], { env }) };
  };
  /** Lists the robots running on a host. */
  const robotsOn = async (host: string): Promise<RobotId[]> =>
    [...(await store.roster.all())].flatMap(([robot, entry]) =>
      entry.host === host && entry.state === "running" ? [robot] : [],
    );
  return { run, coordinator, store, startHost, on: robotsOn };
}

test("another host takes over a paused host's robots, and the old robot processes exit", async () => {
  const {
    run,
    coordinator,
    store,
    startHost,
    on: robotsOn,
  } = await startRun("--hosted", "0", "--robots", "4");
  const earth = startHost("earth", 4);
  const mars = startHost("mars", 4);
  await eventually(
    async () => (await robotsOn("earth")).length === 2 && (await robotsOn("mars")).length === 2,
  );
  earth.process.kill("SIGSTOP");
  await eventually(async () => (await robotsOn("mars")).length === 4);
  await eventually(() => robotProcessesOf(run).length === 4);
  await store.faults.set({ rules: [] });
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  const { restarts, claims, file } = resultOf(done);
  expect({ claims, file }).toEqual({ claims: 1, file: join(mars.dir, run, "secret.txt") });
  expect(restarts).toBeGreaterThanOrEqual(2);
  earth.process.kill("SIGCONT");
  expect([(await earth.finished).code, (await mars.finished).code]).toEqual([0, 0]);
  expect(robotProcessesOf(run)).toEqual([]);
});

test("a run succeeds when host clocks are ten minutes ahead or behind", LONG, async () => {
  const {
    run,
    coordinator,
    store,
    startHost,
    on: robotsOn,
  } = await startRun("--hosted", "2", "--robots", "6");
  const hosts = { pluto: -600_000, charon: 600_000 };
  for (const [name, skewMs] of Object.entries(hosts)) startHost(name, 2, skewedClock(skewMs));
  for (const name of Object.keys(hosts)) {
    await eventually(async () => (await robotsOn(name)).length === 2);
    // A killed robot must restart promptly, on any host.
    const [victim] = await robotsOn(name);
    const { generation } = (await store.roster.get(victim!))!;
    await sendControl(store, { command: "kill", robot: victim! });
    await eventually(async () => {
      const now = await store.roster.get(victim!);
      return now?.state === "running" && now.generation > generation;
    });
  }
  await eventually(async () => {
    // Some robots have only just restarted, so wait until every robot has ticked and knows the
    // whole secret.
    const { processes: robots } = await statusOf(run);
    return robots.every(
      ({ tickAgeMs, known, total }) =>
        known !== null && known === total && tickAgeMs !== null && Math.abs(tickAgeMs) < 60_000,
    );
  });
  await store.faults.set({ rules: [] });
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  const { convergedMs, elapsedMs } = resultOf(done);
  expect(convergedMs).toBeGreaterThan(0);
  expect(convergedMs).toBeLessThan(elapsedMs);
});

async function statusOf(run: string): Promise<RunStatus> {
  const { stdout } = await hearsayInProcess(["status", run, "--redis", redisUrl(), "--json"]);
  return JSON.parse(stdout) as RunStatus;
}

test("a run finishes on the remaining host after the coordinator is killed", async () => {
  const {
    run,
    coordinator,
    store,
    startHost,
    on: robotsOn,
  } = await startRun("--hosted", "2", "--robots", "4");
  const venus = startHost("venus", 4);
  await eventually(async () => (await robotsOn("venus")).length === 2);
  coordinator.process.kill("SIGKILL");
  await eventually(async () => (await robotsOn("venus")).length === 4);
  await store.faults.set({ rules: [] });
  await eventually(() => venus.stderr().includes("for a coordinator"));
  venus.process.kill("SIGTERM");
  expect((await venus.finished).code).toBe(0);
  const { config, state } = (await store.describe())!;
  expect(state).toBe("won");
  expect((await readFile(join(venus.dir, run, "secret.txt"))).length).toBe(config.secret.bytes);
});

test("with --add-robot, a host that would stand by adds a robot until it is stopped", async () => {
  const {
    run,
    coordinator,
    store,
    startHost,
    on: robotsOn,
  } = await startRun("--hosted", "1", "--robots", "1");
  await eventually(async () => (await store.redis.exists(store.keys.winner)) === 1);
  const extra = startHost("extra", 4, {}, "--add-robot");
  await eventually(() => coordinator.stderr().includes("r2 knows every word"));
  expect(await robotsOn("extra")).toEqual(["r2"]);
  expect((await store.roster.get(r1))?.generation).toBe(1);
  extra.process.kill("SIGTERM");
  await extra.finished;
  expect(await store.roster.slots()).toEqual([r1]);
  expect((await readRunIndex(store)).slots).toEqual(["r1", "r2"]);

  const { stdout } = await hearsayInProcess(["status", run, "--redis", redisUrl()]);
  expect(stdout).toMatch(/2 started, 1 removed, 1 complete.*100% of words known/s);
  await store.faults.set({ rules: [] });
  const done = await coordinator.finished;
  expect(resultOf(done)).toMatchObject({ robotsStarted: 2, robotsRemoved: 1, down: [] });
  expect(done.stderr).toContain("r2 has left the run");
  expect(done.stderr).not.toContain("is down");
});

test("a stopped host with --add-robot leaves the initial robots and the winner to others", async () => {
  const { run, store } = await makeRun({ robots: 1, config: { quietMs: 3_600_000 } });
  for (const robot of [r2, r3])
    await store.roster.add(robot, { host: "", pid: 0, generation: 0, state: "restarting" });
  await store.redis.set(
    store.keys.winner,
    JSON.stringify({ claimant: r3, generation: 1, digest: "" }),
  );
  const host = startHearsay([
    "host",
    run,
    "--add-robot",
    "--redis",
    redisUrl(),
    "--runs-dir",
    tempDirectory(),
  ]);
  await eventually(() => host.stderr().match(/robot-joined/g)?.length === 3);
  host.process.kill("SIGTERM");
  await host.finished;
  expect([...(await store.roster.all()).keys()].sort()).toEqual([r1, r3]);
});

test("hosts that wait for a run start with equal shares", LONG, async () => {
  const run = freshRun();
  const location = ["--redis", redisUrl(), "--runs-dir", tempDirectory()];
  const hosts = [1, 2, 3].map(() => startHearsay(["host", run, "--repeat", ...location]));
  await eventually(() => hosts.every(({ stderr }) => stderr().includes("host-waiting")));
  const args = ["--run", run, "--hosted", "0", "--robots", "6", "--wait-for-all", "--json"];
  const done = await startHearsay(["run", ...args, ...location]).finished;
  expect(resultOf(done)).toMatchObject({ restarts: 0, robotsComplete: 6 });
  expect(hosts.map(({ stderr }) => stderr().match(/robot-joined/g)?.length)).toEqual([2, 2, 2]);
});

test("a host ends a run that overruns its timeout without a coordinator", LONG, async () => {
  const { run, store } = await makeRun({ config: { timeoutMs: 1, quietMs: 3_600_000 } });
  const host = startHearsay([
    "host",
    run,
    "--repeat",
    "--redis",
    redisUrl(),
    "--runs-dir",
    tempDirectory(),
  ]);
  await eventually(() => host.stderr().includes("the run has ended"));
  expect(await store.runFields()).toMatchObject({
    state: "failed",
    reason: "the coordinator did not end the run within 1 ms",
  });
});
