/**
 * Tests the monitor's decisions with a real Redis, scripted events and a stopped clock.
 *
 * @module
 */
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { ownRelease } from "../../../coordinator/host/release.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import { type MonitorSources, RunMonitor } from "../../../coordinator/lifecycle/monitor.ts";
import { Termination } from "../../../coordinator/lifecycle/termination.ts";
import { STOPPED } from "../../../coordinator/results/run_facts.ts";
import type { RunDisplay } from "../../../coordinator/terminal/run_view.ts";
import type { RunContext } from "../../../coordinator/lifecycle/setup.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import type { RunConfig, RunEnd } from "../../../robots/redis/run_config.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import { makeRun, r1, r2 } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { redisUrl } from "../../support/redis.ts";
import { stopClock } from "../fakes.ts";
import { measured, merged } from "../terminal/views.ts";

const WRITTEN: HearsayEvent = {
  kind: "written",
  robot: r1,
  file: { path: "/a", bytes: 9, sha256: "ab" },
};

const reasonOf = (end: RunEnd | undefined) => (end?.cause === "won" ? undefined : end?.reason);

const upload = (percent: number): HearsayEvent => ({
  kind: "hindered",
  robot: r1,
  cause: "uploading",
  fraction: percent / 100,
});

/** Starts to monitor a run of two robots and eight words, which times out after a minute. */
async function setUp(settings: Partial<RunConfig> = {}, idleTimeoutMs?: number) {
  const advance = stopClock();
  const { store } = await makeRun({ config: { ...settings, idleTimeoutMs } });
  const { redis, keys } = store;
  const pending: HearsayEvent[] = [];
  const read = vi.fn<MonitorSources["reader"]["read"]>(() =>
    sleep(1).then(() => pending.splice(0)),
  );
  const diagnose = vi.fn<MonitorSources["obstacles"]["diagnose"]>();
  const termination = new Termination(() => {});
  const update = vi.fn<RunDisplay["update"]>();
  const context = {
    ...(await store.describe()),
    store,
    termination,
    redisUrl: redisUrl(),
    blocking: redis,
    slots: [r1, r2],
    shares: await store.shares.read([r1, r2]),
    preview: ["one"],
    display: { update, note: () => {}, wantsBacklogs: true },
    openedAtMs: monotonicNowMs(),
  } as unknown as RunContext;
  const seen: HearsayEvent[] = [];
  const monitor = new RunMonitor(context, (event) => seen.push(event), {
    reader: { read },
    obstacles: { diagnose },
  });
  let hasEnded = false;
  const ended = monitor.waitForEnd().finally(() => (hasEnded = true));
  const interrupt = async () => {
    termination.settle(STOPPED);
    await ended;
  };
  onTestFinished(interrupt);
  /** Advances the clock, supplies events, and waits until the monitor has acted on both. */
  const poll = async (afterMs = 0, ...events: HearsayEvent[]) => {
    advance(afterMs);
    pending.push(...events);
    const count = read.mock.calls.length + 2;
    await eventually(() => hasEnded || read.mock.calls.length >= count);
  };
  const published = async () =>
    (await redis.xrange(keys.events, "-", "+")).map(
      ([, fields]) => fields[fields.indexOf("text") + 1],
    );
  const failRedis = () =>
    vi
      .spyOn(store, "describe")
      .mockRejectedValue(markConnectionError(new Error("Command timed out")));
  await poll();
  return {
    store,
    redis,
    keys,
    context,
    monitor,
    termination,
    ended,
    seen,
    read,
    update,
    diagnose,
    advance,
    interrupt,
    poll,
    published,
    failRedis,
  };
}

describe("polling", () => {
  test("counts no measurement of another release's host, and fails a run that it has won", async () => {
    const { poll, redis, keys, monitor, seen, ended } = await setUp();
    // The clock stands still, so only the start of a process makes the monitor look at the hosts.
    await redis.hset(keys.hosts, "a", JSON.stringify({ name: "mars", capacity: 2, beat: 1 }));
    await poll(
      0,
      { kind: "started", robot: r1, generation: 1 },
      { kind: "measured", robot: r1, generation: 1, batch: 1 },
      WRITTEN,
    );
    await ended;
    expect(seen.map(({ kind }) => kind)).toEqual(["started", "written"]);
    expect(reasonOf(monitor.outcome)).toMatch(/^host mars has hearsay 0\.1\.0 /);
  });

  test.for(["running", undefined])("passes events on while the state is %s", async (state) => {
    const { poll, failRedis, update, seen, monitor } = await setUp();
    if (state === undefined) failRedis();
    const event = merged(r1, 8, 8);
    await poll(0, event);
    expect([seen, monitor.tally.complete]).toEqual([[event], 1]);
    expect(update).toHaveBeenCalledWith(expect.objectContaining({ state }), [event]);
    await eventually(() => update.mock.lastCall![0].backlogs?.size === 2);
  });

  test("renews the expiry of the keys once a minute", async () => {
    const { poll, redis, keys } = await setUp({ timeoutMs: 600_000 });
    for (let minute = 0; minute < 2; minute++) {
      await redis.persist(keys.shares);
      await poll(50_000);
      await poll();
      expect(await redis.pttl(keys.shares)).toBe(-1);
      await poll(11_000);
      await eventually(async () => (await redis.pttl(keys.shares)) > 0);
    }
  });
});

describe("supervision", () => {
  test("reports each change of the obstacle, and ends the run on a fatal one", async () => {
    const { poll, diagnose, published, termination } = await setUp();
    await poll();
    expect(diagnose).toHaveBeenCalledTimes(1);
    for (const reason of ["a", "a", "", "", "fatal"]) {
      diagnose.mockReturnValue(reason ? { reason, isFatal: reason === "fatal" } : undefined);
      await poll(600);
    }
    expect(await published()).toEqual([
      "the run cannot finish: a",
      "the run can finish again",
      "the run cannot finish: fatal",
    ]);
    expect(termination.end).toEqual({ cause: "hopeless", reason: "fatal" });
  });

  test("reports a robot without a lease, but does not count the time of an outage", async () => {
    const { poll, failRedis, published, monitor } = await setUp();
    const failure = failRedis();
    await poll(0, merged(r1, 1, 8));
    await poll(2000);
    failure.mockRestore();
    await poll();
    expect(await published()).toEqual([]);
    await poll(2000);
    expect(await published()).toEqual(["r1 died: its host is gone"]);
    expect(monitor.tally.down).toEqual([r1]);
  });

  test.for([
    [{ capacity: 0 }, [r1, r2]],
    [{ capacity: 1 }, []],
  ] as const)(
    "a host with %j leaves %j unattended until it falls silent",
    async ([host, unattended]) => {
      const { poll, redis, keys, diagnose } = await setUp();
      await redis.hset(keys.hosts, "a", JSON.stringify({ ...ownRelease(), ...host, beat: 1 }));
      await poll(2000);
      expect(diagnose.mock.lastCall![0]).toMatchObject({
        unattended,
        failed: [],
        isQueuePaused: false,
      });
      // A stall of the coordinator says nothing about the host.
      await poll(9000);
      expect(diagnose.mock.lastCall![0].unattended).toEqual(unattended);
      for (let i = 0; i < 5; i++) await poll(600);
      expect(diagnose.mock.lastCall![0].unattended).toEqual([r1, r2]);
    },
  );

  test("finds failed robots, a paused start queue and an unreported claim", async () => {
    const { poll, store, redis, keys, diagnose } = await setUp();
    await redis.hset(keys.hosts, "a", JSON.stringify({ ...ownRelease(), capacity: 2, beat: 1 }));
    await redis.hset(`${keys.startQueue}:meta`, "paused", 1);
    await store.roster.set(r2, { host: "a", pid: 1, generation: 1, state: "failed" });
    await claimWinner(store, { claimant: r1, generation: 1, digest: "ab" });
    await poll(2000);
    expect(diagnose.mock.lastCall![0]).toMatchObject({
      unattended: [r1],
      failed: [r2],
      isQueuePaused: true,
      claimant: r1,
    });
  });
});

test("opens the barrier of --wait-for-all after a convergence that no poll has seen", async () => {
  const { poll, redis, keys, diagnose } = await setUp({ waitForAll: true });
  const atMs = Math.round(monotonicNowMs());
  const brief = measured(r2, { [atMs + 10]: { complete: 1 }, [atMs + 20]: { complete: -1 } });
  await poll(600, measured(r1, { [atMs]: { complete: 1 } }), brief);
  // The report of an earlier crash could still be on its way.
  await poll(600);
  expect(diagnose.mock.lastCall![0].waitsForAll).toBe(true);
  await poll(2000);
  expect(diagnose.mock.lastCall![0].waitsForAll).toBe(false);
  expect(await redis.hexists(keys.complete, "*open")).toBe(1);
});

describe("the timeout", () => {
  test("waits for a fault that was added later, and starts anew when it is cleared", async () => {
    const { poll, store, termination } = await setUp({}, 12_000);
    await store.faults.set({ rules: [{ kind: "loss", rate: 1, untilMs: 3_600_000 }] });
    for (let i = 0; i < 10; i++) await poll(8000);
    await store.faults.set({ rules: [] });
    for (const ms of [600, 8000]) await poll(ms);
    expect(termination.end).toBeUndefined();
    await poll(5000);
    expect(termination.end?.cause).toBe("timeout");
  });

  test("starts when a paused run does", async () => {
    const { poll, store, update, termination } = await setUp({ startsPaused: true });
    await poll(100_000);
    expect(update.mock.lastCall![0].isPaused).toBe(true);
    await store.unpause();
    await poll();
    await poll(30_000);
    expect([update.mock.lastCall![0].isPaused, termination.isOver]).toEqual([false, false]);
    await poll(40_000);
    expect(reasonOf(termination.end)).toMatch(/^no winner within 1 min: .*--robots\)$/);
    expect(termination.skipsWaits).toBe(false);
  });

  test("of an idle run is extended only by progress", async () => {
    const { poll, termination } = await setUp({}, 10_000);
    await poll(8000, merged(r1, 1, 8));
    await poll(8000, { kind: "ticked", robot: r1 });
    expect(termination.end).toBeUndefined();
    await poll(4000);
    expect(reasonOf(termination.end)).toContain("no winner within 1");
  });

  test.for<[string, number | undefined, (step: number) => HearsayEvent, boolean]>([
    ["is exceeded while robots learn words", 30_000, (step) => merged(r1, step, 8), false],
    ["is exceeded while an upload advances", 30_000, upload, false],
    ["ends a run that only regains words", 30_000, () => merged(r1, 1, 8), true],
    ["ends a run that repeats an upload", 30_000, () => upload(1), true],
    ["is final if the user has set it", undefined, (step) => merged(r1, step, 8), true],
  ])("%s", async ([, idleTimeoutMs, event, hasTimedOut]) => {
    const { poll, termination } = await setUp({}, idleTimeoutMs);
    for (const step of [1, 2, 3]) await poll(18_000, event(step));
    expect(termination.end).toBeUndefined();
    await poll(9000, event(4));
    await poll(9000);
    expect(termination.isOver).toBe(hasTimedOut);
    for (const ms of [9000, 9000, 4000]) await poll(ms);
    expect(termination.end?.cause).toBe("timeout");
  });

  test("waits for the upload of a declared size", async () => {
    const { poll, termination } = await setUp({}, 60_000);
    await poll(0, { kind: "measured", robot: r1, generation: 1, declaredUploadMsMax: 20_000 });
    for (let i = 0; i < 13; i++) await poll(9000);
    expect(termination.end).toBeUndefined();
    await poll(9000);
    expect(termination.end?.cause).toBe("timeout");
  });

  test("leaves a coordinator 10 s to catch up after each suspension", async () => {
    const { poll, termination } = await setUp({}, 60_000);
    await poll(600_000);
    await poll(9000, merged(r1, 1, 8));
    await poll(600_000);
    await poll(9000);
    expect(termination.end).toBeUndefined();
    await poll(2000);
    expect(termination.end?.cause).toBe("timeout");
  });

  test.for(["an outage", "failed reads", "a backlog"])(
    "is at most doubled by %s",
    async (cause) => {
      const { poll, termination, read, failRedis } = await setUp({}, 15_000);
      const page = Array.from({ length: 1000 }, (): HearsayEvent => ({ kind: "sent", robot: r1 }));
      if (cause === "an outage") failRedis();
      else if (cause === "failed reads")
        read.mockRejectedValue(markConnectionError(new Error("Command timed out")));
      else read.mockResolvedValue(page);
      for (const ms of [8000, 8000, 7000, 7000]) await poll(ms);
      expect(termination.end).toBeUndefined();
      await poll(2000);
      expect(termination.end?.cause).toBe("timeout");
    },
  );

  test.for([
    [7, false, true],
    [7, true, false],
    [8, false, false],
  ] as const)(
    "in an outage, with %i words known (hidden: %s), sets skipsWaits to %s",
    async ([known, isSecretHidden, skipsWaits]) => {
      const { poll, termination, failRedis } = await setUp({ isSecretHidden });
      failRedis();
      await poll(0, merged(r1, known, 8));
      await poll(61_000);
      expect(reasonOf(termination.end)).toMatch(/; Redis is not responding$/);
      expect(termination.skipsWaits).toBe(skipsWaits);
    },
  );

  test("is explained with the events that arrive afterward", async () => {
    const { poll, monitor } = await setUp();
    await poll(61_000);
    await poll(0, merged(r1, 8, 8));
    await monitor.drainEvents(undefined, () => true);
    expect(reasonOf(monitor.outcome)).toContain("1 of 2 robots knew every word");
  });
});

describe("the end", () => {
  test.for(["an empty Redis", "a rollback"])(
    "of a run that was won before this coordinator attached survives %s",
    async (loss) => {
      const { context, redis, keys, interrupt } = await setUp();
      await interrupt();
      const win = { robot: r1, file: WRITTEN.file };
      const termination = new Termination(() => {});
      const attached = {
        ...context,
        termination,
        unfinished: { end: { cause: "won", win } },
      } as unknown as RunContext;
      const monitor = new RunMonitor(attached, () => {});
      await (loss === "a rollback" ? redis.hset(keys.run, "server", "old") : redis.del(keys.run));
      await monitor.waitForEnd();
      await monitor.drainEvents(undefined, () => true);
      expect([termination.end?.cause, monitor.tally.written]).toMatchObject([
        "won",
        { path: "/a" },
      ]);
    },
  );

  test("of a stopped run becomes a win if a robot turns out to have written the file", async () => {
    const { store, ended, monitor, poll } = await setUp();
    await store.end({ cause: "stopped", reason: "stopped by the test" });
    await ended;
    expect(monitor.outcome).toEqual(STOPPED);
    await monitor.drainEvents(poll(0, WRITTEN), () => true);
    expect(monitor.outcome).toMatchObject({ cause: "won", win: { robot: r1 } });
  });

  test("comes when the winner has uploaded nothing for 15 s while Redis was available", async () => {
    const { poll, store, termination, failRedis, ended } = await setUp({ timeoutMs: 600_000 });
    await poll(20_000);
    await poll(600, WRITTEN);
    await poll(10_000);
    vi.spyOn(store.result, "count").mockResolvedValue(1);
    await poll(10_000);
    const failure = failRedis();
    await poll();
    failure.mockRestore();
    for (const ms of [10_000, 10_000, 0]) await poll(ms);
    expect(termination.end).toBeUndefined();
    await poll(6000);
    await ended;
    expect(termination.end?.cause).toBe("won");
  });

  test.for([
    { kind: "ticked", isLocal: true, reads: 1, down: [] },
    { kind: "stopped", isLocal: false, reads: 1, down: [] },
    { kind: "ticked", isLocal: false, reads: 3, down: [r1] },
  ] as const)(
    "waits for remote robots that have not stopped: %j",
    async ({ kind, isLocal, reads, down }) => {
      const { poll, interrupt, read, advance, monitor } = await setUp();
      await poll(0, { ...merged(r1, 1, 8), kind } as HearsayEvent);
      await interrupt();
      read.mockClear().mockImplementation(async () => {
        advance(2000);
        return [];
      });
      await monitor.drainEvents(undefined, () => isLocal);
      expect([read.mock.calls.length, monitor.tally.down]).toEqual([reads, down]);
    },
  );

  test("waits for Redis until a step has failed", async () => {
    const termination = new Termination(() => {});
    const step = vi.fn<() => Promise<void>>();
    const outage = markConnectionError(new Error("timed out"));
    for (const error of [outage, new Error("broken"), outage]) step.mockRejectedValueOnce(error);
    await expect(termination.retry(step)).rejects.toThrow("broken");
    await expect(termination.retry(step)).rejects.toThrow("not responding");
  });
});
