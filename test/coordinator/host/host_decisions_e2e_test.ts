/**
 * Tests each decision of a host, with a real Redis, fake robot processes and a stopped clock.
 *
 * @module
 */
import { RosterStore } from "../../../robots/redis/roster_store.ts";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Job } from "bullmq";
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { StartQueue, StartWorker } from "../../../coordinator/bullmq/start_queue.ts";
import { Ticks } from "../../../coordinator/bullmq/ticks.ts";
import { sendControl } from "../../../coordinator/host/control.ts";
import { FreezeDetector } from "../../../coordinator/host/freeze_detector.ts";
import { Host, type HostOptions } from "../../../coordinator/host/host.ts";
import { HostRegistry } from "../../../coordinator/host/host_registry.ts";
import { LeaseKeeper } from "../../../coordinator/host/lease_keeper.ts";
import { LEASE_MS, RENEW_MS } from "../../../coordinator/host/leases.ts";
import { RobotBundle } from "../../../coordinator/host/robot_bundle.ts";
import { RobotChild } from "../../../coordinator/host/robot_child.ts";
import { TickRelay } from "../../../coordinator/host/tick_relay.ts";
import { HostLiveness } from "../../../coordinator/policy/host_liveness.ts";
import { RestartPolicy } from "../../../coordinator/policy/restart_policy.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import {
  EXIT_PANIC,
  EXIT_STOPPED,
  EXIT_SUPERSEDED,
  INJECTED_CRASH,
} from "../../../robots/process/host_protocol.ts";
import type { RosterEntry, RunConfig } from "../../../robots/redis/run_config.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { fakeProcesses, recordLogs, shortenInterval, stopClock } from "../fakes.ts";

const LONG_MS = 3_600_000;
const ELSEWHERE: RosterEntry = { host: "there", pid: 1, generation: 4, state: "running" };

/** Creates a run, by default of one robot, and a host that has yet to start. */
async function setUp(
  options: Partial<HostOptions> = {},
  config: Partial<RunConfig> = {},
  { knowsRunId = false } = {},
) {
  const advance = stopClock();
  const processes = fakeProcesses();
  shortenInterval(RENEW_MS / 2);
  vi.spyOn(HostLiveness.prototype, "isAlive").mockReturnValue(true);
  vi.spyOn(FreezeDetector.prototype, "check").mockReturnValue(false);
  const build = vi.spyOn(RobotBundle.prototype, "build").mockResolvedValue();
  const backoff = vi.spyOn(RestartPolicy.prototype, "recordCrash").mockReturnValue(0);
  const heartbeats = vi.spyOn(HostRegistry.prototype, "announce");
  const { run, store } = await makeRun({
    robots: config.robots ?? 1,
    config: { ticks: "timer", ...config },
  });
  const { redis, keys } = store;
  const { logger, logged } = recordLogs();
  const queue = new StartQueue({ prefix: keys.bull, redisUrl: redisUrl(), logger });
  const enqueue = queue.ensure.bind(queue);
  const ensure = vi.spyOn(StartQueue.prototype, "ensure");
  const place = { redisUrl: redisUrl(), run, name: "here", dir: tempDirectory() };
  const host = new Host({
    ...place,
    logger,
    logLevel: "silent",
    capacity: 9,
    ...(knowsRunId && { runId: store.id }),
    ...options,
  });
  onTestFinished(() => host.close().then(() => queue.close()));

  const request = (robot: RobotId) => enqueue([{ robot, reason: "test" }]);
  const reaches = (state: string, generation: number, robot = r1) =>
    eventually(async () => {
      const entry = await store.roster.get(robot);
      if (entry?.state !== state || entry.generation !== generation) return false;
      // Until the start job has completed, BullMQ would discard the next one as a duplicate.
      return (await redis.llen(`${keys.startQueue}:active`)) === 0;
    });
  /** Advances the clock, and waits until the host has completed a poll at the new time. */
  const poll = async (afterMs = 0) => {
    advance(afterMs);
    const { calls } = heartbeats.mock;
    const count = calls.length + 3;
    await eventually(() => calls.length >= count);
  };
  return {
    host,
    store,
    redis,
    keys,
    processes,
    logged,
    build,
    backoff,
    heartbeats,
    advance,
    request,
    reaches,
    poll,
    /** Starts the host and then each of `robots`. */
    start: async (...robots: RobotId[]) => {
      await host.start();
      for (const robot of robots) {
        await request(robot);
        await reaches("running", 1, robot);
      }
    },
    /** Lists the distinct start jobs that the host has enqueued. */
    jobs: () => {
      const requests = [...ensure.mock.calls.flat(2)];
      return [...new Set(requests.map(({ robot, reason }) => `${robot}: ${reason}`))];
    },
    /** Lists the texts of the run's events after one more poll. */
    events: async () => {
      await poll();
      const entries = await redis.xrange(keys.events, "-", "+");
      return entries.map(([, fields]) => fields[fields.indexOf("text") + 1]);
    },
    addHost: (fields: object, id = "there/1") =>
      redis.hset(keys.hosts, id, JSON.stringify({ name: "there", number: 9, beat: 1, ...fields })),
    /** Waits for an event of BullMQ's start queue that has `value` in one of its fields. */
    jobEvent: (value: string) =>
      eventually(async () =>
        (await redis.xrange(`${keys.startQueue}:events`, "-", "+")).flat(2).includes(value),
      ),
  };
}

describe("joining a run", () => {
  test("ends without registering if the run is over", async () => {
    const { host, store, heartbeats } = await setUp();
    await store.end({ cause: "stopped", reason: "stopped by the test" });
    await host.start();
    expect(await host.ended).toBeUndefined();
    expect(heartbeats).not.toHaveBeenCalled();
  });

  test("sends heartbeats until the distribution has stood still for a minute", async () => {
    const { host, store, redis, keys, advance, heartbeats } = await setUp();
    await redis.hset(keys.run, "state", "dealing");
    heartbeats.mockImplementation(async () => {
      await store.shares.write(new Map([[r2, Uint8Array.of(1)]]));
      advance(40_000);
      return [];
    });
    await expect(host.start()).rejects.toThrow("to distribute its secret");
    expect(heartbeats).toHaveBeenCalledTimes(3);
  });

  test("outlasts an outage, and is registered once it has started", async () => {
    const { host, logged, build, heartbeats } = await setUp();
    vi.spyOn(RunStore.prototype, "describe").mockRejectedValueOnce(new Error("timed out"));
    const refresh = vi.spyOn(LeaseKeeper.prototype, "refresh");
    await host.start(() => false);
    expect(logged("host-waiting")).toContainEqual(
      expect.objectContaining({ reason: "Redis is not responding; waiting up to 30 s" }),
    );
    for (const step of [build, refresh, heartbeats]) expect(step).toHaveBeenCalled();
  });

  test("does not wait for Redis if the start is canceled", async () => {
    const { host } = await setUp();
    vi.spyOn(RunStore.prototype, "describe").mockRejectedValueOnce(new Error("timed out"));
    await expect(host.start(() => true)).rejects.toThrow("Redis is not responding");
  });

  test("refuses a plan with pauses on Windows", async () => {
    const { host, store } = await setUp();
    await store.faults.set({ rules: [{ kind: "pause", everyMs: 1000, forMs: 100 }] });
    vi.spyOn(process, "platform", "get").mockReturnValue("win32");
    onTestFinished(() => void vi.restoreAllMocks());
    await expect(host.start()).rejects.toThrow("cannot inject pauses");
  });

  test("warns of a results directory that it cannot write", async () => {
    const dir = join(tempDirectory(), "file");
    writeFileSync(dir, "");
    const { start, events, logged } = await setUp({ dir });
    await start();
    expect(await events()).toEqual([expect.stringContaining(`cannot write results to ${dir}`)]);
    expect(logged("directory-unusable")).toHaveLength(1);
  });

  test("waits for other hosts until its share is a single robot", async () => {
    const { host, poll, addHost } = await setUp({ settleMs: LONG_MS }, { robots: 2 });
    const started = host.start();
    await poll();
    expect(await Promise.race([started, Promise.resolve("waiting")])).toBe("waiting");
    await addHost({ capacity: 1 });
    await started;
  });

  test("does not wait for other hosts if it joins late", async () => {
    const { host, redis, keys } = await setUp({ settleMs: LONG_MS }, { robots: 2 });
    await redis.hset(keys.run, "startedAtMs", 1);
    await expect(host.start()).resolves.toBeUndefined();
  });
});

describe("starting robots", () => {
  test("passes the settings to the process, and relays its reports", async () => {
    const onJoined = vi.fn<() => void>();
    const { host, store, start, processes, events, logged } = await setUp({ onJoined, stderr: 7 });
    expect(host.hasStarted(r1, undefined)).toBe(false);
    await start(r1);
    const child = processes[0]!;
    expect(child.settings).toMatchObject({ robot: r1, runId: store.id });
    expect(child.options.stdio![1]).toBe(7);
    expect(await store.roster.get(r1)).toMatchObject({ host: "here", pid: child.pid });
    expect([host.hasStarted(r1, 1), host.hasStarted(r1, 2)]).toEqual([true, false]);
    child.report({ kind: "joined" });
    child.stderr.write("note");
    expect(await events()).toEqual([]);
    expect(onJoined.mock.calls).toEqual([[r1, 1]]);
    expect(logged("robot-stderr")).toMatchObject([{ text: "note" }]);
  });

  test("discards a job for a robot that is not in the run", async () => {
    const { start, request, jobEvent, processes } = await setUp();
    await start();
    await request(r3);
    await jobEvent("completed");
    expect(processes).toEqual([]);
  });

  test("starts a robot only when no other process holds its lease", async () => {
    const { redis, keys, start, request, jobEvent, processes, reaches } = await setUp();
    await redis.set(keys.lease(r1), "there/1");
    await start();
    await request(r1);
    await jobEvent("completed");
    expect(processes).toEqual([]);
    await redis.del(keys.lease(r1));
    await request(r1);
    await reaches("running", 1);
  });

  test.for([["it is full", { capacity: 0 }, {}]] as const)(
    "declines a job if %s",
    async ([, options, other]) => {
      const { start, request, addHost, processes } = await setUp(options, { robots: 2 });
      const decline = vi.spyOn(Job.prototype, "moveToWait");
      await addHost({ capacity: 0, ...other });
      await start();
      await request(r2);
      await eventually(() => decline.mock.calls.length + processes.length > 0);
      expect(processes).toEqual([]);
    },
  );

  test("takes over abandoned robots, except those that have failed", async () => {
    const { store, start, poll, jobs, reaches } = await setUp({}, { robots: 5 });
    await store.roster.set(r1, ELSEWHERE);
    await store.roster.set(r2, { ...ELSEWHERE, state: "stopped" });
    await store.roster.set(r3, { ...ELSEWHERE, state: "failed" });
    await store.roster.set(robotId("r4"), { ...ELSEWHERE, generation: 0 });
    const wake = vi.spyOn(StartWorker.prototype, "wake");
    await start();
    await poll();
    expect(jobs()).toEqual([]);
    expect(wake).toHaveBeenCalled();
    await poll(2000);
    expect(jobs()).toEqual([
      "r1: host there lost",
      "r2: host there left",
      "r4: initial start",
      "r5: initial start",
    ]);
    await reaches("running", 5);
  });

  test("limits a lease that would keep it from taking over a robot", async () => {
    const { redis, keys, start, poll } = await setUp();
    await redis.set(keys.lease(r1), "dead", "PX", 3_600_000);
    await start();
    await poll();
    expect(await redis.pttl(keys.lease(r1))).toBeLessThanOrEqual(LEASE_MS);
  });

  test("neither takes over nor adds robots if it has no share", async () => {
    const { start, poll, jobs, addHost } = await setUp();
    await addHost({ capacity: 1, number: 1 });
    await start();
    for (const ms of [0, 2000, 2000]) await poll(ms);
    expect(jobs()).toEqual([]);
  });

  test("hands its newest robot to a host that joins", async () => {
    const { host, start, addHost, jobs, logged, redis, keys, poll, events } = await setUp(
      {},
      { robots: 2 },
    );
    await start(r1, r2);
    await addHost({ capacity: 1 });
    await eventually(() => jobs().length > 0);
    await poll();
    expect(jobs()).toEqual(["r2: moved to balance the hosts"]);
    expect(await events()).toEqual(["r2 died: moved to balance the hosts"]);
    expect(host.robots).toEqual([r1]);
    expect(await redis.get(keys.lease(r2))).toBeNull();
    expect(logged("robot-leaving")).toMatchObject([{ robot: r2, share: 1 }]);
  });

  test("relays ticks, and changes queues when another host takes its number", async () => {
    const { host, start, processes, addHost, poll, redis, keys, logged, events } = await setUp(
      {},
      { ticks: "bullmq", timeoutMs: LONG_MS },
    );
    const close = vi.spyOn(Ticks.prototype, "close");
    await start(r1);
    await eventually(() => processes[0]!.commands.length > 0);
    await redis.hset(`${keys.bull}:ticks-2:meta`, "paused", 1);
    await addHost({ capacity: 0, number: 1 });
    await poll();
    expect(close).toHaveBeenCalledTimes(1);
    expect(await redis.smembers(keys.queues)).toContain(`${keys.bull}:ticks-2`);
    await eventually(() => poll(100).then(() => logged("ticks-warning").length > 0));
    expect(await events()).toContainEqual(expect.stringContaining("ticks-2 is paused"));
    await host.close();
    expect(close).toHaveBeenCalledTimes(2);
  });
});

describe("commands", () => {
  test("pauses, resumes and kills a process, and reports each fault once", async () => {
    const { host, start, events, reaches, jobs, backoff, advance } = await setUp();
    const pause = vi.spyOn(RobotChild.prototype, "pause");
    const resume = vi.spyOn(RobotChild.prototype, "resume");
    await start(r1);
    advance(2000);
    for (const command of ["pause", "resume", "kill", "kill"] as const)
      expect(host.execute({ command, robot: r1, forMs: LONG_MS, reason: command })).toBe(true);
    expect([pause.mock.calls, resume.mock.calls]).toEqual([[[LONG_MS]], [[]]]);
    await reaches("restarting", 1);
    expect(host.execute({ command: "kill", robot: r1 })).toBe(false);
    expect(await events()).toEqual([
      "r1 was hit by a fault: pause",
      "r1 was hit by a fault: resume",
      "r1 was hit by a fault: kill",
      "r1 died: SIGKILL",
    ]);
    expect(jobs()).toEqual([]);
    // A requested kill is not a failed start, so the uptime counts.
    expect(backoff.mock.lastCall![0]).toBeGreaterThan(1000);
  });

  test("forwards a command for a member of a group, and ignores one for another host", async () => {
    const { start, redis, keys, poll, processes, logged } = await setUp(
      {},
      { robots: 3, robotsPerProcess: 2 },
    );
    await start(robotId("r1-r2"));
    for (const robot of [r3, r2]) await sendControl(redis, keys, { command: "kill", robot });
    await poll();
    expect(processes).toMatchObject([
      { killed: false, commands: [{ command: "kill", robot: r2 }] },
    ]);
    expect(logged("kill-executed")).toMatchObject([{ robot: r2 }]);
  });

  test("warns instead of pausing a process on Windows", async () => {
    const { host, start, events } = await setUp();
    await start(r1);
    const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32");
    expect(host.execute({ command: "pause", robot: r1, reason: "rule" })).toBe(true);
    platform.mockRestore();
    expect(await events()).toEqual([expect.stringContaining("cannot inject pauses: host here")]);
  });
});

/** Starts r1 of two robots next to another host, and returns a function that crashes r1. */
async function setUpCrashes(options: Partial<HostOptions>, other: object) {
  const t = await setUp(options, { robots: 2 });
  await t.addHost(other);
  await t.start(r1);
  const ended = vi.fn<() => void>();
  void t.host.ended.then(ended);
  const crash = async (times: number, { joins = true, error = "no memory", code = 3 } = {}) => {
    for (let i = 0; i < times; i++) {
      const child = t.processes.at(-1)!;
      const generation = t.processes.length;
      if (joins) child.report({ kind: "joined" });
      child.report({ kind: "failed", error });
      child.exit(code);
      await t.poll();
      if (ended.mock.calls.length === 0) await t.reaches("running", generation + 1);
    }
  };
  const warnings = async () => (await t.events()).filter((text) => text!.includes("warning"));
  return { ...t, ended, crash, warnings };
}

describe("exits", () => {
  test("restarts a crashed robot with a new generation, even if Redis has lost it", async () => {
    const { start, processes, reaches, events, jobs, logged, redis, keys } = await setUp();
    await start(r1);
    const setRoster = vi.spyOn(RosterStore.prototype, "set").mockResolvedValueOnce();
    await redis.del(keys.generations, keys.roster);
    processes[0]!.exit(3);
    await reaches("running", 2);
    expect(setRoster.mock.calls.map(([, { state }]) => state)).toEqual(["restarting", "running"]);
    expect(await events()).toEqual(["r1 died: exit code 3", "r1 restarted"]);
    expect(jobs()).toEqual(["r1: exit code 3"]);
    expect(logged("robot-ended")).toMatchObject([{ code: 3, delayMs: 0 }]);
  });

  test("reports repeated failed starts once, and offers no capacity until one succeeds", async () => {
    const { start, processes, reaches, poll, logged, heartbeats } = await setUp();
    await start(r1);
    const crash = async () => {
      processes.at(-1)!.exit(3);
      await reaches("running", processes.length + 1);
      await poll();
      return [logged("robot-cannot-start").length, heartbeats.mock.lastCall![1]];
    };
    expect(await crash()).toEqual([0, undefined]);
    expect(await crash()).toEqual([1, 0]);
    expect(await crash()).toEqual([1, 0]);
    processes.at(-1)!.report({ kind: "joined" });
    expect(await crash()).toEqual([1, undefined]);
    expect(await crash()).toEqual([1, undefined]);
    expect(await crash()).toEqual([2, 0]);
  });

  test("offers no capacity for a robot that has crashed three times, not counting kills", async () => {
    const { host, start, processes, reaches, poll, heartbeats } = await setUp({}, { robots: 2 });
    await start(r2, r1);
    for (const child of processes) child.report({ kind: "joined" });
    const offers = [];
    for (const generation of [2, 3, 4, 5]) {
      if (generation === 2) host.execute({ command: "kill", robot: r1 });
      else processes.at(-1)!.exit(3);
      await reaches("running", generation);
      processes.at(-1)!.report({ kind: "joined" });
      await poll();
      offers.push(heartbeats.mock.lastCall![1]);
    }
    expect(offers).toEqual([undefined, undefined, undefined, 1]);
  });

  test.each([[{ capacity: 1 }, { capacity: 1 }]])(
    "keeps a crashing robot and asks for a host, as %j next to %j",
    async (options, other) => {
      const { crash, ended, warnings } = await setUpCrashes(options, other);
      await crash(4);
      expect(ended).not.toHaveBeenCalled();
      expect(await warnings()).toEqual([
        expect.stringMatching(/keeps crashing on host here: no memory; no healthy host has room/),
      ]);
    },
  );

  test.each([{ error: INJECTED_CRASH }, { code: EXIT_PANIC }])(
    "does not blame the machine for %j",
    async (exit) => {
      const { crash, ended, warnings } = await setUpCrashes({ capacity: 1 }, { capacity: 2 });
      await crash(3, exit);
      expect([ended.mock.calls, await warnings()]).toEqual([[], []]);
    },
  );

  test("reports a frozen process and withdraws its progress", async () => {
    const { start, backoff, reaches, events, redis, keys, advance } = await setUp(
      {},
      { waitForAll: true },
    );
    backoff.mockReturnValue(LONG_MS);
    await start(r1);
    advance(2000);
    await redis.hset(keys.complete, r1, 1);
    vi.spyOn(FreezeDetector.prototype, "check").mockReturnValue(true);
    await reaches("restarting", 1);
    expect(await events()).toEqual([expect.stringContaining("was frozen"), "r1 died: SIGKILL"]);
    expect(await redis.hget(keys.complete, r1)).toBe("0");
    expect(backoff.mock.lastCall![0]).toBe(0);
  });

  test("ends with a robot that has seen the run end, without waiting for its next poll", async () => {
    vi.spyOn(LeaseKeeper.prototype, "start").mockReturnValue();
    const { host, start, processes, jobs, store } = await setUp();
    await start(r1);
    await store.end({ cause: "won" });
    processes[0]!.exit(EXIT_STOPPED);
    expect([await host.ended, jobs()]).toEqual([undefined, []]);
  });

  test("neither reports nor restarts a robot that another process has superseded", async () => {
    const { start, processes, events, jobs, store, redis, keys } = await setUp();
    await start(r1);
    processes[0]!.exit(EXIT_SUPERSEDED);
    expect([await events(), jobs()]).toEqual([[], []]);
    await redis.del(keys.run);
    await eventually(async () => (await redis.hexists(keys.run, "state")) === 1);
    expect((await store.describe())?.state).toBe("running");
  });

  test("gives up on a robot that it cannot spawn, and continues with the others", async () => {
    const { host, start, backoff, request, reaches, logged, jobs, redis, keys } = await setUp(
      {},
      { robots: 2 },
    );
    backoff.mockReturnValueOnce(LONG_MS).mockReturnValue(undefined);
    const failure = vi
      .spyOn(RosterStore.prototype, "nextGeneration")
      .mockRejectedValue(new Error("no"));
    await start();
    await request(r1);
    await eventually(async () => (await redis.zcard(`${keys.startQueue}:failed`)) === 1);
    host.execute({ command: "resume", robot: r1 });
    await reaches("failed", 0);
    failure.mockRestore();
    await request(r2);
    await reaches("running", 1, r2);
    expect(jobs()).toEqual(["r1: no"]);
    expect(logged("robot-given-up")).toMatchObject([{ robot: r1, cause: "no" }]);
    expect(await redis.get(keys.lease(r1))).toBeNull();
    await host.close();
    expect(await host.ended).toBeUndefined();
  });

  test.for(["stopped", "overdue"])("ends when the run is %s", async (ending) => {
    const { host, store, start, advance, logged, processes, backoff } = await setUp();
    const stopPolling = vi.spyOn(LeaseKeeper.prototype, "close");
    await start(r1);
    const isOverdue = ending === "overdue";
    if (isOverdue) advance(71_000);
    else await store.end({ cause: "stopped", reason: "stopped by the test" });
    expect(await host.ended).toBeUndefined();
    expect(logged("run-overdue")).toHaveLength(Number(isOverdue));
    expect(stopPolling).toHaveBeenCalledTimes(Number(isOverdue));
    if (isOverdue) return;
    processes[0]!.exit(3);
    await store.poll();
    expect(backoff).not.toHaveBeenCalled();
  });

  test("close() stops the robots, kills those that remain, and leaves the run", async () => {
    const { host, store, redis, keys, start, processes, backoff } = await setUp({}, { robots: 3 });
    const closes = [LeaseKeeper, StartWorker, StartQueue, TickRelay].map(({ prototype }) =>
      vi.spyOn(prototype as { close(): unknown }, "close"),
    );
    await start(r1, r2, r3);
    for (const child of processes.slice(1)) child.ignoresStop = true;
    const closed = host.close();
    processes[2]!.exit(3);
    await redis.set(keys.lease(r3), "there/1");
    await closed;
    expect(processes.map(({ signalCode }) => signalCode)).toEqual([null, "SIGKILL", null]);
    expect((await store.roster.get(r3))?.state).toBe("running");
    expect(await redis.exists(keys.hosts, keys.lease(r1), keys.lease(r2))).toBe(0);
    expect(backoff).not.toHaveBeenCalled();
    for (const close of closes) expect(close).toHaveBeenCalled();
  });
});

describe("a host that stops during the run", () => {
  test("hands over each robot without waiting for a frozen one or a backoff", async () => {
    const t = await setUp({}, { robots: 3, waitForAll: true });
    t.backoff.mockReturnValue(LONG_MS);
    await t.start(r1, r2, r3);
    for (const child of t.processes) child.report({ kind: "joined" });
    const frozen = t.processes[1]!;
    frozen.ignoresStop = true;
    onTestFinished(() => frozen.exit(0));
    vi.spyOn(frozen, "kill").mockReturnValue();
    t.processes[2]!.exit(3);
    await t.reaches("restarting", 1, r3);
    await t.redis.hset(t.keys.complete, r1, 1);
    const closed = t.host.close();
    await eventually(() => t.jobs().length === 2);
    const registered = await t.redis.exists(t.keys.hosts, t.keys.lease(r1), t.keys.lease(r3));
    const jobs = t.jobs().sort();
    frozen.exit(null, "SIGKILL");
    await closed;
    expect([registered, jobs]).toEqual([0, ["r1: host here left", "r3: host here left"]]);
    expect(await t.redis.llen(`${t.keys.startQueue}:wait`)).toBe(3);
    expect(await t.redis.hget(t.keys.complete, r1)).toBe("0");
    expect(t.backoff).toHaveBeenCalledOnce();
  });

  test("hands over a robot that it was about to spawn", async () => {
    const { host, start, request, redis, keys, processes } = await setUp();
    vi.spyOn(RosterStore.prototype, "nextGeneration").mockImplementation(async () => {
      void host.close();
      return 1;
    });
    await start();
    await request(r1);
    await host.ended;
    expect([processes, await redis.get(keys.lease(r1))]).toEqual([[], null]);
    expect(await redis.llen(`${keys.startQueue}:wait`)).toBe(1);
  });

  test("enqueues nothing if the run has just ended", async () => {
    const { host, start, store, jobs } = await setUp();
    await start(r1);
    await store.end({ cause: "won" });
    await host.close();
    expect(jobs()).toEqual([]);
  });

  test("has its robot accepted by a full host before that host's next poll", async () => {
    const { host, start, addHost, redis, keys, request, reaches } = await setUp();
    vi.spyOn(LeaseKeeper.prototype, "start").mockReturnValue();
    await addHost({ capacity: 1 });
    await start();
    await redis.hdel(keys.hosts, "there/1");
    await request(r1);
    await reaches("running", 1);
    expect(host.robots).toEqual([r1]);
  });
});

describe("a host that adds a robot", () => {
  test.for([
    [{ capacity: 0 }, ["r2: initial start"]],
    [{ capacity: 1, provenCapacity: 0 }, ["r2: initial start"]],
    [{ capacity: 1 }, []],
  ] as const)("waits for its turn behind an idle host with %j", async ([idle, expected]) => {
    const { start, addHost, poll, jobs } = await setUp({ addsRobot: true });
    await addHost({ capacity: 1, number: 1 });
    await addHost({ ...idle, number: 2 }, "there/2");
    await start();
    await poll(2500);
    expect(jobs()).toEqual([]);
    await poll(2000);
    expect(jobs()).toEqual(expected);
  });

  test.for([
    ["active", ["r1", "r2"]],
    ["over", ["r1", "r2", "r3"]],
  ] as const)("leaves a run that is %s with the robots %j", async ([state, expected]) => {
    const { host, store, start } = await setUp({ addsRobot: true });
    for (const robot of [r2, r3]) await store.roster.add(robot, { ...ELSEWHERE, generation: 0 });
    await start(r1, r2, r3);
    await claimWinner(store, { claimant: r2, generation: 1, digest: "ab" });
    if (state === "over") await store.end({ cause: "won" });
    await host.close();
    expect([...(await store.roster.all()).keys()].sort()).toEqual(expected);
    expect((await store.roster.get(r1))?.state).toBe("stopped");
  });
});
