/**
 * Tests each decision of a host, with a real Redis, fake robot processes and a stopped clock.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Queue } from "bullmq";
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { StartQueue } from "../../../coordinator/bullmq/start_queue.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import { sendControl } from "../../../coordinator/host/control.ts";
import { Host, type HostOptions } from "../../../coordinator/host/host.ts";
import { LEASE_MS, RENEW_MS } from "../../../coordinator/host/leases.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import {
  EXIT_PANIC,
  EXIT_STOPPED,
  EXIT_SUPERSEDED,
  HEARTBEAT_MS,
} from "../../../robots/process/host_protocol.ts";
import type { RosterEntry, RunConfig } from "../../../robots/redis/run_config.ts";
import { COORDINATOR } from "../../../robots/redis/keys.ts";
import { queueKeys } from "../../../redis/library_patches.ts";
import { removeRunKeys } from "../../../robots/redis/run_keyspace.ts";
import { prepareRobotProgram } from "../../../coordinator/host/robot_program.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { fakeProcesses, recordLogs, replaceIntervals, stopClock } from "../fakes.ts";

const LONG_MS = 3_600_000;
const POLL_MS = RENEW_MS / 2;
const ELSEWHERE: RosterEntry = { host: "there", pid: 1, generation: 4, state: "running" };

/** Creates a run, by default of one robot, and a host that has yet to start. */
async function setUp(options: Partial<HostOptions> = {}, config: Partial<RunConfig> = {}) {
  await prepareRobotProgram();
  const advance = stopClock();
  const processes = fakeProcesses();
  const intervals = replaceIntervals([POLL_MS, 5], [HEARTBEAT_MS, LONG_MS]);
  const { run, store } = await makeRun({
    robots: config.robots ?? 1,
    config: { ticks: "timer", ...config },
  });
  const { redis, keys } = store;
  const { logger, logged } = recordLogs();
  const queue = new StartQueue({ prefix: keys.bull, redisUrl: redisUrl(), logger });
  const history = new Queue("supervision", { prefix: keys.bull, connection: redis });
  const place = { redisUrl: redisUrl(), run, runId: store.id, name: "here", dir: tempDirectory() };
  const host = new Host({ ...place, logger, logLevel: "silent", capacity: 9, ...options });
  onTestFinished(
    async () => void (await Promise.all([host.close(), queue.close(), history.close()])),
  );

  const request = (robot: RobotId) => queue.ensure([{ robot, reason: "test" }]);
  const reaches = (state: string, generation: number, robot = r1) =>
    eventually(async () => {
      const entry = await store.roster.get(robot);
      if (entry?.state !== state || entry.generation !== generation) return false;
      // Until the start job has completed, BullMQ would discard the next one as a duplicate.
      return (await redis.llen(`${keys.startQueue}:active`)) === 0;
    });
  /** Returns the host's entry in the registry. */
  const heartbeat = async (): Promise<{ beat: number; provenCapacity?: number } | undefined> =>
    (await redis.hvals(keys.hosts))
      .map((json) => JSON.parse(json))
      .find(({ name }) => name === "here");
  const others = new Map<string, object>();
  let beat = 0;
  const addHost = (fields: object, id = "there/1") => {
    others.set(id, fields);
    return redis.hset(
      keys.hosts,
      id,
      JSON.stringify({ name: "there", number: 9, beat: ++beat, ...fields }),
    );
  };
  /** Advances the clock, and waits until the host has completed a poll at the new time. */
  const poll = async (afterMs = 0) => {
    advance(afterMs);
    const count = ((await heartbeat())?.beat ?? 0) + 3;
    await eventually(async () => {
      for (const [id, fields] of others) await addHost(fields, id);
      return ((await heartbeat())?.beat ?? 0) >= count;
    });
  };
  return {
    host,
    store,
    redis,
    keys,
    processes,
    logged,
    intervals,
    heartbeat,
    addHost,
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
    jobs: async () => {
      const jobs = (await history.getJobs()).filter((job) => job && job.data.reason !== "test");
      return [...new Set(jobs.map(({ data }) => `${data.robot}: ${data.reason}`))].sort();
    },
    /** Waits until a worker has returned a job to the queue. */
    declines: () =>
      eventually(async () => (await history.getWaiting()).some((job) => job.attemptsStarted > 0)),
    /** Runs `action` when the host has acquired a lease and is about to allocate a generation. */
    beforeSpawn: (action: () => unknown) => {
      const next = host.store.roster.nextGeneration.bind(host.store.roster);
      vi.spyOn(host.store.roster, "nextGeneration").mockImplementationOnce(async (...args) => {
        await action();
        return next(...args);
      });
    },
    /** Replaces the attempt without telling the host. */
    replaceRun: async () => {
      await removeRunKeys(store);
      await makeRun({ run, robots: 1 });
    },
    /** Lists the texts of the run's events after one more poll. */
    events: async () => {
      await poll();
      const entries = await redis.xrange(keys.events, "-", "+");
      return entries.map(([, fields]) => fields[fields.indexOf("text") + 1]);
    },
    /** Waits for an event of BullMQ's start queue that has `value` in one of its fields. */
    jobEvent: (value: string) =>
      eventually(async () =>
        (await redis.xrange(`${keys.startQueue}:events`, "-", "+")).flat(2).includes(value),
      ),
  };
}

describe("joining a run", () => {
  test.for(["stopped", "missing", "replaced"])(
    "ends without registering if the run is %s",
    async (state) => {
      const { host, store, redis, keys, heartbeat, replaceRun } = await setUp();
      if (state === "stopped") await store.end({ cause: "stopped", reason: "stopped by the test" });
      else await (state === "missing" ? redis.del(keys.run) : replaceRun());
      await host.start();
      await host.ended;
      expect(await heartbeat()).toBeUndefined();
    },
  );

  test("sends heartbeats until the distribution has stood still for a minute", async () => {
    const { host, store, redis, keys, advance, heartbeat, poll } = await setUp();
    await redis.hset(keys.run, "state", "dealing");
    const failure = host.start().catch(String);
    await eventually(async () => (await heartbeat()) !== undefined);
    advance(40_000);
    await store.shares.write(new Map([[r2, Uint8Array.of(1)]]));
    await poll();
    await poll(40_000);
    advance(21_000);
    expect(await failure).toContain("to distribute its secret");
  });

  test("outlasts an outage, and is registered once it has started", async () => {
    const { host, logged, heartbeat } = await setUp();
    vi.spyOn(host.store, "describe").mockRejectedValueOnce(
      markConnectionError(new Error("timed out")),
    );
    await host.start(new AbortController().signal);
    expect(logged("host-waiting")).toContainEqual(
      expect.objectContaining({ reason: "Redis is not responding; waiting up to 30 s" }),
    );
    expect(await heartbeat()).toBeDefined();
  });

  test("does not wait for Redis if the start is canceled", async () => {
    const { host } = await setUp();
    vi.spyOn(host.store, "describe").mockRejectedValueOnce(
      markConnectionError(new Error("timed out")),
    );
    await expect(host.start(AbortSignal.abort())).rejects.toThrow("Redis is not responding");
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
    await redis.hset(keys.run, "openedAtMs", 1);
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

  test("declines a job if it is full", async () => {
    const { start, request, declines, processes } = await setUp({ capacity: 0 });
    await start();
    await request(r1);
    await declines();
    expect(processes).toEqual([]);
  });

  test("renews the lease during a slow start, and spawns nothing if it loses the lease", async () => {
    const { start, request, redis, keys, beforeSpawn, jobEvent, poll, processes, logged } =
      await setUp();
    beforeSpawn(async () => {
      await redis.del(keys.lease(r1));
      await eventually(async () => (await redis.exists(keys.lease(r1))) === 1);
      await redis.set(keys.lease(r1), "there/1");
      await poll();
    });
    await start();
    await request(r1);
    await jobEvent("completed");
    expect([processes, logged("lease-lost")]).toMatchObject([[], [{ robot: r1 }]]);
  });

  test("repeats a roster update that an outage has prevented", async () => {
    const { host, start, processes } = await setUp();
    vi.spyOn(host.store.roster, "set").mockRejectedValueOnce(
      markConnectionError(new Error("Command timed out")),
    );
    await start(r1);
    expect(processes).toHaveLength(1);
  });

  test("gives other hosts a lease period to recover after a stall", async () => {
    const { start, poll, jobs, reaches } = await setUp();
    await start();
    for (const ms of [LEASE_MS + 100, LEASE_MS - 100]) await poll(ms);
    expect(await jobs()).toEqual([]);
    await poll(200);
    await reaches("running", 1);
  });

  test("takes over abandoned robots, except those that have failed", async () => {
    const { store, start, poll, jobs, reaches } = await setUp({}, { robots: 5 });
    for (let i = 0; i < ELSEWHERE.generation; i++) await store.roster.nextGeneration(r1);
    await store.roster.set(r1, ELSEWHERE);
    await store.roster.set(r2, { ...ELSEWHERE, state: "stopped" });
    await store.roster.set(r3, { ...ELSEWHERE, state: "failed" });
    await store.roster.set(robotId("r4"), { ...ELSEWHERE, generation: 0 });
    await start();
    await poll();
    expect(await jobs()).toEqual([]);
    await poll(2000);
    expect(await jobs()).toEqual([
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
    expect(await jobs()).toEqual([]);
  });

  test("hands its newest robot to a host that joins", async () => {
    const { host, start, addHost, jobs, logged, redis, keys, poll, events } = await setUp(
      {},
      { robots: 2 },
    );
    await start(r1, r2);
    await addHost({ capacity: 1 });
    await eventually(async () => (await jobs()).length > 0);
    await poll();
    expect(await jobs()).toEqual(["r2: moved to balance the hosts"]);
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
    await start(r1);
    await eventually(() => processes[0]!.commands.length > 0);
    await redis.hset(`${keys.bull}:ticks-2:meta`, "paused", 1);
    await addHost({ capacity: 0, number: 1 });
    await poll();
    // The other host now depends on the scheduler of the first queue.
    expect(await redis.zcard(`${keys.bull}:ticks-1:repeat`)).toBe(1);
    expect(await redis.smembers(keys.queues)).toContain(`${keys.bull}:ticks-2`);
    await eventually(() => poll(100).then(() => logged("ticks-warning").length > 0));
    expect(await events()).toContainEqual(expect.stringContaining("ticks-2 is paused"));
    await host.close();
    expect(await redis.zcard(`${keys.bull}:ticks-2:repeat`)).toBe(0);
  });
});

describe("commands", () => {
  test("pauses, resumes and kills a process, and reports each fault once", async () => {
    const { host, start, events, reaches, jobs } = await setUp();
    await start(r1);
    const signals = vi.spyOn(process, "kill");
    for (const command of ["pause", "resume", "kill", "kill"] as const)
      expect(host.execute({ command, robot: r1, forMs: LONG_MS, reason: command })).toBe(true);
    await reaches("restarting", 1);
    expect(signals.mock.calls.map(([, signal]) => signal)).toContain("SIGCONT");
    expect(host.execute({ command: "kill", robot: r1 })).toBe(false);
    expect(await events()).toEqual([
      "r1 was hit by a fault: pause",
      "r1 was hit by a fault: resume",
      "r1 was hit by a fault: kill",
      "r1 died: SIGKILL",
    ]);
    expect(await jobs()).toEqual([]);
  });

  test("forwards a command for a member of a group, and ignores one for another host", async () => {
    const { start, store, poll, processes, logged } = await setUp(
      {},
      { robots: 3, robotsPerProcess: 2 },
    );
    await start(robotId("r1-r2"));
    for (const robot of [r3, r2]) await sendControl(store, { command: "kill", robot });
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
  const crash = async (times: number, { joins = true, isInjected = false, code = 3 } = {}) => {
    for (let i = 0; i < times; i++) {
      const child = t.processes.at(-1)!;
      const generation = t.processes.length;
      if (joins) child.report({ kind: "joined" });
      child.report(
        isInjected ? { kind: "injected-crash" } : { kind: "failed", error: "no memory" },
      );
      child.exit(code);
      await t.poll();
      t.host.execute({ command: "resume", robot: r1 });
      await t.reaches("running", generation + 1);
    }
  };
  const warnings = async () => (await t.events()).filter((text) => text!.includes("warning"));
  return { ...t, ended, crash, warnings };
}

describe("exits", () => {
  test("restarts a crashed robot with a new generation", async () => {
    const { start, processes, reaches, events, jobs, logged } = await setUp();
    await start(r1);
    processes[0]!.exit(3);
    await reaches("running", 2);
    expect(await events()).toEqual(["r1 died: exit code 3", "r1 restarted"]);
    expect(await jobs()).toEqual(["r1: exit code 3"]);
    expect(logged("robot-ended")).toMatchObject([{ code: 3 }]);
  });

  test.for([
    ["three crashes", 3, true],
    ["two failed starts", 2, false],
  ] as const)(
    "leaves a robot to another host after %s, but only for 20 s",
    async ([, times, joins]) => {
      const t = await setUpCrashes({}, { capacity: 2 });
      await t.redis.set(t.keys.lease(r2), "there/1");
      await t.crash(times - 1, { joins });
      if (joins) t.processes.at(-1)!.report({ kind: "joined" });
      t.processes.at(-1)!.exit(null, "SIGKILL");
      await t.declines();
      expect(await t.warnings()).toEqual([
        expect.stringMatching(/on host here: killed by SIGKILL$/),
      ]);
      for (let seconds = 0; seconds < 19; seconds++) await t.poll(1000);
      expect(t.host.robots).toEqual([]);
      await t.poll(1100);
      await eventually(() => t.host.robots.length === 1);
    },
  );

  test("reports repeated failed starts once, and offers no capacity until one succeeds", async () => {
    const { host, start, processes, reaches, poll, logged, heartbeat } = await setUp();
    await start(r1);
    const crash = async () => {
      processes.at(-1)!.exit(3);
      const generation = processes.length + 1;
      await poll();
      host.execute({ command: "resume", robot: r1 });
      await reaches("running", generation);
      await poll();
      return [logged("robot-cannot-start").length, (await heartbeat())!.provenCapacity];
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
    const { host, start, processes, reaches, poll, heartbeat } = await setUp({}, { robots: 2 });
    await start(r2, r1);
    for (const child of processes) child.report({ kind: "joined" });
    const offers = [];
    for (const generation of [2, 3, 4, 5]) {
      if (generation === 2) host.execute({ command: "kill", robot: r1 });
      else processes.at(-1)!.exit(3);
      await reaches("running", generation);
      processes.at(-1)!.report({ kind: "joined" });
      await poll();
      offers.push((await heartbeat())!.provenCapacity);
    }
    expect(offers).toEqual([undefined, undefined, undefined, 1]);
  });

  test.each([
    [{ capacity: 1 }, { capacity: 1 }],
    [{ capacity: 1 }, { capacity: 9, provenCapacity: 1 }],
  ])("keeps a crashing robot and asks for a host, as %j next to %j", async (options, other) => {
    const { crash, ended, warnings } = await setUpCrashes(options, other);
    await crash(4);
    expect(ended).not.toHaveBeenCalled();
    expect(await warnings()).toEqual([
      expect.stringMatching(/keeps crashing on host here: no memory; no healthy host has room/),
    ]);
  });

  test.each([{ isInjected: true }, { code: EXIT_PANIC }])(
    "does not blame the machine for %j",
    async (exit) => {
      const { crash, ended, warnings } = await setUpCrashes({ capacity: 1 }, { capacity: 2 });
      await crash(3, exit);
      expect([ended.mock.calls, await warnings()]).toEqual([[], []]);
    },
  );

  test("reports a frozen process and withdraws its progress", async () => {
    const { start, reaches, events, redis, keys, intervals, request, processes } = await setUp(
      {},
      { waitForAll: true },
    );
    await start();
    await redis.hset(keys.complete, r1, 1);
    await request(r1);
    await reaches("running", 1);
    expect(await redis.hget(keys.complete, r1)).toBe("0");
    await redis.hset(keys.complete, r1, 1);
    await redis.hset(`${keys.startQueue}:meta`, "paused", 1);
    for (let i = 0; i < 10_000 && !processes[0]!.killed; i++) intervals.fireLatest(HEARTBEAT_MS);
    await reaches("restarting", 1);
    expect(await events()).toEqual([expect.stringContaining("was frozen"), "r1 died: SIGKILL"]);
    expect(await redis.hget(keys.complete, r1)).toBe("0");
  });

  test("ends with a robot that has seen the run end, without waiting for its next poll", async () => {
    const { host, start, processes, jobs, store, intervals } = await setUp();
    intervals.set(POLL_MS, LONG_MS);
    await start(r1);
    await store.end({ cause: "won" });
    processes[0]!.exit(EXIT_STOPPED);
    expect([await host.ended, await jobs()]).toEqual([undefined, []]);
  });

  test("neither reports nor restarts a robot that another process has superseded", async () => {
    const { start, processes, events, jobs } = await setUp();
    await start(r1);
    processes[0]!.exit(EXIT_SUPERSEDED);
    expect([await events(), await jobs()]).toEqual([[], []]);
  });

  test("gives up on a robot that it cannot spawn, and continues with the others", async () => {
    const { host, start, request, reaches, logged, events, redis, keys } = await setUp(
      {},
      { robots: 2 },
    );
    await redis.hset(keys.generations, r1, "not a number");
    await start();
    await eventually(async () => {
      // BullMQ discards a job while the previous one is active, and the stopped clock allows no takeover.
      if ((await redis.exists(queueKeys(keys.startQueue).deduplication(r1))) === 1) return false;
      if (logged("robot-given-up").length > 0) return true;
      if (!host.execute({ command: "resume", robot: r1 })) await request(r1);
      return false;
    });
    await reaches("failed", 0);
    await request(r2);
    await reaches("running", 1, r2);
    expect(await events()).toEqual([
      expect.stringContaining(
        'r1: cannot start on host here: cannot use Redis: the server replied "ERR',
      ),
    ]);
    expect(logged("robot-given-up")[0]).toMatchObject({ robot: r1 });
    expect(await redis.get(keys.lease(r1))).toBeNull();
  });

  test("close() stops the robots, kills those that remain, and leaves the run", async () => {
    const { host, store, redis, keys, start, processes, logged } = await setUp({}, { robots: 3 });
    await start(r1, r2, r3);
    for (const child of processes.slice(1)) child.ignoresStop = true;
    const closed = host.close();
    // The host reads the lease when the process exits. Writing over the host's own connection
    // ensures that Redis executes this command before that read.
    const taken = host.store.redis.set(keys.lease(r3), "there/1");
    processes[2]!.exit(3);
    await Promise.all([taken, closed]);
    expect(processes.map(({ signalCode }) => signalCode)).toEqual([null, "SIGKILL", null]);
    expect((await store.roster.get(r3))?.state).toBe("running");
    expect(await redis.exists(keys.hosts, keys.lease(r1), keys.lease(r2))).toBe(0);
    expect(logged("robot-ended")).toEqual([]);
  });
});

describe("a host that stops during the run", () => {
  test("hands over each robot without waiting for a frozen one or a backoff", async () => {
    const t = await setUp({}, { robots: 3, waitForAll: true });
    await t.start(r1, r2, r3);
    for (const child of t.processes) child.report({ kind: "joined" });
    const frozen = t.processes[1]!;
    frozen.ignoresStop = true;
    onTestFinished(() => frozen.exit(0));
    vi.spyOn(frozen, "kill").mockReturnValue();
    t.host.execute({ command: "kill", robot: r3, forMs: LONG_MS });
    await t.reaches("restarting", 1, r3);
    await t.redis.hset(t.keys.complete, r1, 1);
    const closed = t.host.close();
    await eventually(async () => (await t.jobs()).length === 2);
    const registered = await t.redis.exists(t.keys.hosts, t.keys.lease(r1), t.keys.lease(r3));
    const jobs = await t.jobs();
    frozen.exit(null, "SIGKILL");
    await closed;
    expect([registered, jobs]).toEqual([0, ["r1: host here left", "r3: host here left"]]);
    expect(await t.redis.llen(`${t.keys.startQueue}:wait`)).toBe(3);
    expect(await t.redis.hget(t.keys.complete, r1)).toBe("0");
  });

  test("hands over a robot that it was about to spawn", async () => {
    const { host, start, request, redis, keys, processes, beforeSpawn } = await setUp();
    beforeSpawn(() => void host.close());
    await start();
    await request(r1);
    await host.ended;
    await host.close();
    expect([processes, await redis.get(keys.lease(r1))]).toEqual([[], null]);
    expect(await redis.llen(`${keys.startQueue}:wait`)).toBe(1);
  });

  test("enqueues nothing if the run has just ended", async () => {
    const { host, start, store, jobs } = await setUp();
    await start(r1);
    await store.end({ cause: "won" });
    await host.close();
    expect(await jobs()).toEqual([]);
  });

  test("has its robot accepted by a full host before that host's next poll", async () => {
    const { host, start, addHost, redis, keys, request, reaches, intervals } = await setUp();
    intervals.set(POLL_MS, LONG_MS);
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
    expect(await jobs()).toEqual([]);
    await poll(2000);
    expect(await jobs()).toEqual(expected);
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

describe("the end of an attempt", () => {
  test("stays registered after a win until it is closed", async () => {
    const { host, store, start, heartbeat } = await setUp();
    await start(r1);
    await store.end({ cause: "won" });
    await host.ended;
    await host.stopRobots();
    expect([host.robots, await heartbeat()]).toEqual([[], expect.anything()]);
    await host.close();
    expect(await heartbeat()).toBeUndefined();
  });

  test("ends, and writes nothing back, if Redis loses the run", async () => {
    const { host, start, redis, keys } = await setUp();
    await start(r1);
    await redis.del(keys.run, keys.roster, keys.hosts, keys.shares);
    await host.ended;
    await host.stopRobots();
    expect(await redis.exists(keys.run, keys.roster, keys.hosts, keys.shares, keys.lease(r1))).toBe(
      0,
    );
  });

  test.for(["before", "during"])(
    "returns a job if its attempt is replaced %s the start",
    async (time) => {
      const t = await setUp();
      t.intervals.set(POLL_MS, LONG_MS);
      await t.start();
      if (time === "before") await t.replaceRun();
      else t.beforeSpawn(() => t.redis.hset(t.keys.run, "id", "next"));
      await t.request(r1);
      await t.host.ended;
      await t.host.close();
      expect(await t.redis.llen(`${t.keys.startQueue}:wait`)).toBe(1);
      expect([t.processes, await t.redis.exists(t.keys.lease(r1), t.keys.generations)]).toEqual([
        [],
        0,
      ]);
    },
  );

  test("leaves the tick scheduler to the next attempt", async () => {
    const { host, start, processes, redis, keys } = await setUp({}, { ticks: "bullmq" });
    await start(r1);
    await eventually(() => processes[0]!.commands.length > 0);
    await redis.hset(keys.run, "id", "next");
    await host.close();
    expect(await redis.zcard(`${keys.bull}:ticks-1:repeat`)).toBe(1);
  });

  test("fails after an error that is not an outage", async () => {
    const { host, start, redis, keys } = await setUp();
    await start();
    await redis.set(keys.control, "not a stream");
    await expect(host.ended).rejects.toThrow("WRONGTYPE");
  });

  test.for([
    ["an explicit timeout", {}, 0, 70_000],
    ["a coordinator that outlived the timeout", {}, LONG_MS, 10_000],
    ["the default timeout", { idleTimeoutMs: 30_000 }, LONG_MS, 40_000],
  ] as const)(
    "fails a run without a coordinator 10 s late, after %s",
    async ([, config, attendedMs, leftMs]) => {
      const { host, store, redis, keys, start, poll, advance, logged } = await setUp(
        { capacity: 0 },
        config,
      );
      await redis.set(keys.lease(COORDINATOR), "there/1");
      await start();
      await poll(attendedMs);
      await redis.del(keys.lease(COORDINATOR));
      await eventually(() => logged("coordinator-absent").length === 1);
      await poll(leftMs - 5000);
      advance(6000);
      await host.ended;
      expect(await store.runFields()).toMatchObject({
        state: "failed",
        reason: "the coordinator did not end the run within 1 min",
      });
    },
  );

  test("waits for a planned fault to end before it fails a run without a coordinator", async () => {
    const { host, store, start, poll, advance, logged } = await setUp(
      { capacity: 0 },
      { idleTimeoutMs: 30_000 },
    );
    await store.faults.set({ rules: [{ kind: "loss", rate: 1, untilMs: 200_000 }] });
    await start();
    await eventually(() => logged("coordinator-absent").length === 1);
    await Promise.race([poll(220_000), host.ended]);
    expect(logged("run-overdue")).toEqual([]);
    advance(60_000);
    await host.ended;
  });

  test("does not count the time for which the run is paused", async () => {
    const { host, store, start, poll, advance, logged } = await setUp(
      { capacity: 0 },
      { startsPaused: true },
    );
    await start();
    await eventually(() => logged("coordinator-absent").length === 1);
    await poll(LONG_MS);
    await store.unpause();
    await poll();
    await poll(69_000);
    advance(2000);
    await host.ended;
    expect(logged("run-overdue")).toHaveLength(1);
  });

  test("logs each outage once, and ends if one lasts beyond the timeout", async () => {
    const { host, start, advance, poll, logged } = await setUp();
    await start();
    host.store.redis.disconnect();
    await eventually(() => logged("waiting-for-redis").length === 1);
    await host.store.redis.connect();
    await poll();
    host.store.redis.disconnect();
    await eventually(() => logged("waiting-for-redis").length === 2);
    advance(71_000);
    await host.ended;
    expect(logged("redis-recovered")).toHaveLength(1);
  });
});
