/** Tests the coordinator's setup, monitor and teardown in process. The test plays the robots. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";

import { conflictingSettings, findUnfinishedRun } from "../../coordinator/lifecycle/attach.ts";
import { Host } from "../../coordinator/host/host.ts";
import { STOP_REASON } from "../../coordinator/results/run_result.ts";
import type { RunView } from "../../coordinator/terminal/run_view.ts";
import type { RunOptions } from "../../coordinator/options.ts";
import { Run } from "../../coordinator/run.ts";
import { RunDirectory } from "../../coordinator/results/run_directory.ts";
import { createRunConfig } from "../../coordinator/lifecycle/shares.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { makeLogger } from "../../lib/platform/logger.ts";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { controlKeys, queueKeys } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { claimWinner } from "../../robots/redis/winner_key.ts";
import { openStore, r1, r2, SECRET, WORDS } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { RUN_CONFIG } from "../support/run_config.ts";

const TIMEOUT_MS = 600_000;
const TIMED_OUT = new Error("Command timed out");
const STALE = SECRET.toUpperCase();

afterEach(() => void vi.restoreAllMocks());

async function setUp(overrides: Partial<RunOptions> = {}) {
  const name = overrides.run ?? freshRun();
  const dir = tempDirectory();
  const secret = Buffer.from(SECRET);
  const out = join(dir, "out.txt");
  const options: RunOptions = {
    ...RUN_CONFIG,
    run: name,
    secret,
    dir,
    out,
    timeoutMs: TIMEOUT_MS,
    hosted: 0,
    hostName: "here",
    logLevel: "error",
    showSecret: true,
    faults: { rules: [{ kind: "loss", rate: 0.5 }] },
    chunkBytes: undefined,
    killEveryMs: undefined,
    redisUrl: undefined,
    ...overrides,
  };
  const [notes, views]: [string[], RunView[]] = [[], []];
  const display = {
    note: (line: string) => void notes.push(line),
    update: (view: RunView) => void views.push(view),
    close: vi.fn<() => void>(),
  };
  const store = await openStore(name);
  const unfinished = await findUnfinishedRun(store);
  const logger = makeLogger("error", {});
  const run = new Run({ options, redisUrl: redisUrl(), display, logger, unfinished });
  const { redis, keys } = store;
  const file = { path: join(dir, "remote.txt"), bytes: secret.length, sha256: sha256(secret) };
  const report = (...events: Omit<HearsayEvent, "robot">[]) =>
    appendEvents(
      redis,
      keys,
      events.map((event) => ({
        robot: r1,
        generation: 1,
        host: "yonder",
        atMs: monotonicNowMs(),
        ...event,
      })),
      store.id,
    );
  const now = Performance.prototype.now.bind(performance);
  let skippedMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  /** Waits until the monitor has acted on everything that happened before. */
  const polled = async () => {
    const count = views.length;
    await eventually(() => views.length >= count + 3);
  };
  return {
    run,
    options,
    store,
    notes,
    views,
    display,
    file,
    out,
    report,
    polled,
    local: (path = "") => join(dir, name, path),
    skip: (ms: number) => void (skippedMs += ms),
    state: async () => (await store.poll()).state,
    prepare: (beforeStart = async (): Promise<unknown> => undefined) =>
      run.prepare(async () => {
        await store.poll();
        await beforeStart();
        return undefined;
      }),
    perform() {
      const outcome = run.perform();
      onTestFinished(async () => {
        run.interrupt("the test has ended");
        await outcome.catch(() => {});
      });
      return outcome;
    },
    claim: (claimant = r1) =>
      claimWinner(redis, keys, { claimant, generation: 1, digest: file.sha256 }),
    write: () => report({ kind: "winner" }, { kind: "written", file }, { kind: "stopped" }),
    upload: (text = SECRET) =>
      store.resultPieces.write(new Map([["secret.txt", Buffer.from(text)]])),
    announce: () =>
      store.end("won", {
        winner: r1,
        host: "yonder",
        file: file.path,
        bytes: file.bytes,
        sha256: file.sha256,
      }),
  };
}

async function prepared(overrides: Partial<RunOptions> = {}) {
  const t = await setUp(overrides);
  await t.prepare();
  return t;
}

const read = (path: string) => readFileSync(path, "utf8");

describe("setup", () => {
  test.each([true, false])(
    "stores the run although each step times out once (shown: %s)",
    async (showSecret) => {
      for (const step of ["create", "setFaults", "setPreview", "open"] as const)
        vi.spyOn(RunStore.prototype, step).mockRejectedValueOnce(TIMED_OUT);
      const { store, ...t } = await prepared({ showSecret });
      void t.perform();
      expect(t.notes[0]).toBe("Redis is not responding; waiting up to 30 s");
      expect(await t.state()).toBe("running");
      expect((await store.shares([r1, r2])).size).toBe(2);
      expect((await store.faults()).plan?.rules).toHaveLength(1);
      expect((await store.preview()) !== undefined).toBe(showSecret);
      expect(JSON.parse(read(t.local("run.json")))).toMatchObject({
        id: store.id,
        config: { out: t.out },
      });
      await t.polled();
      expect(await store.redis.llen(queueKeys(store.keys.startQueue).jobLists[0]!)).toBe(2);
    },
  );

  test("recognizes its own run after the reply to its creation was lost", async () => {
    const store = await openStore(freshRun());
    const send = store.redis.eval.bind(store.redis);
    vi.spyOn(store.redis, "eval").mockImplementationOnce((...args) =>
      send(...args).then(() => Promise.reject(TIMED_OUT)),
    );
    await expect(store.create(RUN_CONFIG)).rejects.toBe(TIMED_OUT);
    expect([await store.create(RUN_CONFIG), await store.create(RUN_CONFIG)]).toEqual([true, false]);
  });

  test.each([
    ["the name is in use", "dealing"],
    ["the port is in use", "failed"],
  ])("if %s, cleans up and leaves the stored run %s", async (cause, state) => {
    const t = await setUp();
    if (state === "dealing") await t.store.create(RUN_CONFIG);
    await expect(t.prepare(() => Promise.reject(new Error(cause)))).rejects.toThrow("is in use");
    expect([await t.state(), existsSync(t.local())]).toEqual([state, false]);
    expect(t.display.close).toHaveBeenCalledOnce();
  });

  test("a host waits for the shares for as long as pieces keep arriving", async () => {
    const { store, skip, local } = await setUp();
    await store.create(RUN_CONFIG);
    const polls = vi.spyOn(RunStore.prototype, "describe");
    const host = new Host({
      redisUrl: redisUrl(),
      run: store.run,
      name: "a",
      capacity: 1,
      dir: local(),
      logger: makeLogger("error", {}),
      logLevel: "error",
    });
    onTestFinished(() => host.close());
    const failure = host.start().catch(String);
    for (const piece of [1, 2, 3]) {
      await store.redis.hset(store.keys.shares, `r1/${piece}`, "");
      polls.mockClear();
      await eventually(() => polls.mock.calls.length >= 2);
      skip(40_000);
    }
    skip(30_000);
    expect(await failure).toContain("timed out waiting");
  });

  test("does not reopen a run that was stopped meanwhile", async () => {
    const t = await setUp();
    await t.prepare(() => t.store.end("stopped"));
    expect((await t.perform()).problems).toEqual([STOP_REASON]);
  });

  test("re-creates a run that Redis lost meanwhile", async () => {
    const t = await setUp();
    await t.prepare(() => t.store.redis.del(t.store.keys.run));
    expect(await t.store.describe()).toMatchObject({ state: "running" });
    void t.perform();
  });

  test.each([
    [1, []],
    [2, ["warning: starting with only 1 of 2 expected hosts"]],
  ])("with 1 of %i expected hosts, warns %j", async (expectedHosts, warnings) => {
    const t = await setUp({ expectedHosts });
    let timer: NodeJS.Timeout | undefined;
    await t
      .prepare(async () => {
        await t.store.redis.hset(t.store.keys.hosts, "a", "{}");
        timer = setInterval(() => t.skip(1000), 10);
      })
      .finally(() => clearInterval(timer));
    expect(t.notes.filter((note) => note.startsWith("warning"))).toEqual(warnings);
    await t.store.redis.del(t.store.keys.hosts);
    void t.perform();
  });
});

describe("the monitor", () => {
  test("stores the first interruption", async () => {
    const t = await prepared();
    for (const reason of ["first", "second"]) t.run.interrupt(reason);
    expect((await t.perform()).problems).toEqual(["first"]);
    expect(await t.store.runFields()).toMatchObject({ state: "stopped", reason: "first" });
  });

  test("renews the expiry of the keys, and fails the run at its timeout", async () => {
    const t = await prepared();
    const outcome = t.perform();
    await t.polled();
    await t.store.redis.persist(t.store.keys.faults);
    t.skip(TIMEOUT_MS - 60_000);
    await eventually(async () => (await t.store.redis.pttl(t.store.keys.faults)) > 0);
    await t.polled();
    expect(await t.state()).toBe("running");
    t.skip(60_000);
    expect((await outcome).problems).toEqual([
      expect.stringMatching(/^no winner within 10 min(?!.*Redis)/),
    ]);
    expect(await t.state()).toBe("failed");
  });

  test("extends the default timeout while the secret moves, and only then", async () => {
    const t = await prepared({ idleTimeoutMs: 120_000 });
    const outcome = t.perform();
    for (const event of [
      { kind: "hindered", reason: "is loading its share: 40% of 1.5 MB" },
      { kind: "merged" },
      { kind: "stopped" },
    ] as const) {
      t.skip(90_000);
      await t.report(event);
      await t.polled();
    }
    expect(await t.state()).toBe("running");
    // A longer step would look like a suspension of the coordinator.
    for (let step = 0; step < 5; step++) {
      await t.polled();
      t.skip(step < 4 ? 5000 : 9000);
    }
    expect((await outcome).problems).toEqual([expect.stringMatching(/ 5 min/)]);
  });

  test("starts the clock of a paused run when it is unpaused", async () => {
    const t = await prepared({ startsPaused: true });
    void t.perform();
    await t.polled();
    t.skip(2 * TIMEOUT_MS);
    await t.polled();
    expect(t.views.at(-1)).toMatchObject({ isPaused: true, state: "running" });
    await t.store.unpause();
    await t.polled();
    expect(t.views.at(-1)).toMatchObject({ isPaused: false, state: "running" });
  });

  test("blames an unavailable Redis for a timeout, without waiting for it", async () => {
    const t = await prepared();
    vi.spyOn(RunStore.prototype, "describe").mockRejectedValue(TIMED_OUT);
    t.skip(TIMEOUT_MS);
    expect((await t.perform()).problems).toEqual([
      expect.stringMatching(/; Redis is not responding$/),
    ]);
    expect(t.notes).toEqual([]);
  });

  test("restores the run after data loss", async () => {
    const { store, ...t } = await prepared();
    await t.report({ kind: "stopped", generation: 4 });
    void t.perform();
    await t.polled();
    await store.redis.del(...controlKeys(store.keys));
    await t.polled();
    await eventually(async () => (await store.shares([r1, r2])).size === 2);
    expect([await t.state(), await store.lastGeneration(r1)]).toEqual(["running", 4]);
    expect(await store.preview()).toHaveLength(WORDS.length);
  });

  test.each([
    [false, /waiting for '.* host /],
    [true, /queue is paused/],
  ])("says why no robot starts (queue paused: %s)", async (isPaused, reason) => {
    const {
      store: { redis, keys },
      ...t
    } = await prepared({ waitForAll: true });
    if (isPaused) await redis.hset(queueKeys(keys.startQueue).meta, "paused", 1);
    void t.perform();
    await eventually(() => {
      t.skip(500);
      return reason.test(t.views.at(-1)?.tally.obstacle ?? "");
    });
    expect(await t.state()).toBe("running");
  });

  test("fails the run if its winner has used up its restarts", async () => {
    const t = await prepared();
    await t.claim();
    await t.store.setRoster(r1, { host: "yonder", pid: 1, generation: 9, state: "failed" });
    expect((await t.perform()).problems).toEqual([
      expect.stringContaining("r1 has won but has not written"),
    ]);
    expect(await t.state()).toBe("failed");
  });

  test("ends the run for a winner whose upload stands still", async () => {
    const t = await prepared();
    await t.write();
    const outcome = t.perform();
    await t.polled();
    for (const piece of [1, 2, 3]) {
      await t.store.redis.hset(t.store.keys.result, `secret.txt/${piece}`, "");
      t.skip(8000);
      await t.polled();
    }
    expect(await t.state()).toBe("running");
    t.skip(15_000);
    expect((await outcome).problems).toEqual([]);
    expect([await t.state(), read(t.out)]).toEqual(["won", SECRET]);
  });
});

describe("teardown", () => {
  test.each([
    { remote: undefined, own: undefined, uploaded: SECRET, warnings: 0 },
    { remote: STALE, own: STALE, uploaded: SECRET, warnings: 0 },
    { remote: SECRET, own: undefined, uploaded: undefined, warnings: 0 },
    { remote: undefined, own: SECRET, uploaded: undefined, warnings: 0 },
    { remote: undefined, own: undefined, uploaded: STALE, warnings: 1 },
    { remote: undefined, own: undefined, uploaded: undefined, warnings: 1 },
  ])("delivers verified bytes: %j", async ({ remote, own, uploaded, warnings }) => {
    const t = await prepared();
    const { redis, keys } = t.store;
    if (remote) writeFileSync(t.file.path, remote);
    if (own) writeFileSync(t.local("secret.txt"), own);
    if (uploaded) await t.upload(uploaded);
    await Promise.all([t.write(), t.announce(), redis.persist(keys.faults)]);
    const outcome = await t.perform();
    const result = { winner: r1, host: "yonder", file: t.file.path, copy: t.out };
    expect(outcome).toMatchObject({
      problems: [],
      result,
      hasRemoteRobots: true,
      warnings: { length: warnings },
      neverFired: { length: 1 },
    });
    expect([read(t.out), read(t.local("secret.txt"))]).toEqual([SECRET, SECRET]);
    expect(JSON.parse(read(t.local("run.json")))).toMatchObject({ result });
    expect(read(t.local("events.jsonl"))).toContain('"written"');
    expect(await redis.exists(keys.result)).toBe(0);
    expect(await redis.pttl(keys.faults)).toBeGreaterThan(0);
    expect(t.display.close).toHaveBeenCalledOnce();
  });

  test.each([
    ["secret.txt", "warnings"],
    ["report.html", "warnings"],
    ["../out.txt", "problems"],
  ] as const)("lists an unwritable %s under %s", async (path, list) => {
    const t = await prepared();
    mkdirSync(t.local(path));
    await t.upload();
    await t.announce();
    expect(await t.perform()).toMatchObject({
      problems: [],
      warnings: [],
      isReportMissing: path === "report.html",
      [list]: [expect.stringContaining("cannot write")],
    });
  });

  test("writes no copy if the winner reports another digest", async () => {
    const t = await prepared();
    t.file.sha256 = "forged";
    await t.announce();
    expect((await t.perform()).problems).toEqual([expect.stringContaining("has sha256 forged")]);
    expect(existsSync(t.out)).toBe(false);
  });

  test.each([
    ["timeout", "write"],
    ["signal", "write"],
    ["signal", "announce"],
  ] as const)("a %s does not undo the winner's %s", async (cause, step) => {
    const t = await prepared();
    await t.upload();
    await t[step]();
    if (cause === "timeout") t.skip(TIMEOUT_MS);
    else t.run.interrupt("interrupted by SIGINT");
    expect(await t.perform()).toMatchObject({ problems: [], warnings: [] });
    expect([await t.state(), read(t.out)]).toEqual(["won", SECRET]);
  });

  test("reports a win without its events, although Redis never answers again", async () => {
    const t = await prepared();
    await t.announce();
    const description = await t.store.describe();
    vi.spyOn(RunStore.prototype, "describe").mockImplementation(() => {
      if (t.views.length === 0) return Promise.resolve(description);
      t.skip(10_000);
      return Promise.reject(TIMED_OUT);
    });
    expect(await t.perform()).toMatchObject({ problems: [], result: { winner: r1 } });
    expect(t.notes).toEqual(["Redis is not responding; waiting up to 30 s"]);
  });

  test("locates the file of a winner that has since been restarted on this host", async () => {
    vi.spyOn(Host.prototype, "start").mockResolvedValue();
    vi.spyOn(Host.prototype, "hasStarted").mockReturnValue(true);
    const t = await prepared({ hosted: 1 });
    await t.report({ kind: "started", generation: 2, host: "here" });
    await Promise.all([t.upload(), t.announce()]);
    expect((await t.perform()).result).toMatchObject({ host: "yonder", file: t.file.path });
  });

  test("compares the winner key before it writes the results, even if Redis is slow", async () => {
    const t = await prepared();
    writeFileSync(t.file.path, SECRET);
    await Promise.all([t.claim(r2), t.write(), t.announce()]);
    vi.spyOn(RunStore.prototype, "isReplaced").mockImplementation(() =>
      sleep(500).then(() => false),
    );
    expect((await t.perform()).problems).toEqual(["2 robots claimed to be the winner"]);
  });

  test("waits for the last events of a remote robot", async () => {
    const t = await prepared();
    await Promise.all([t.report({ kind: "started" }), t.announce()]);
    const outcome = t.perform();
    await t.polled();
    await t.report({ kind: "sent", count: 7 }, { kind: "stopped" });
    expect((await outcome).result.messages.sent).toBe(7);
  });
});

describe("a replacement coordinator", () => {
  const HIDDEN = { showSecret: false, outlivesCoordinator: true };
  const DETACHED = "continues without a coordinator";

  async function detached() {
    const first = await prepared(HIDDEN);
    first.run.detach();
    await expect(first.perform()).rejects.toThrow(DETACHED);
    return { ...first, same: { ...HIDDEN, run: first.store.run } };
  }

  test("completes an interrupted setup", async () => {
    const first = await setUp(HIDDEN);
    await expect(first.prepare(async () => first.run.detach())).rejects.toThrow(DETACHED);
    expect(await first.state()).toBe("dealing");
    void (await prepared({ ...HIDDEN, run: first.store.run })).perform();
    expect(await first.state()).toBe("running");
    expect((await first.store.shares([r1, r2])).size).toBe(2);
  });

  test("keeps the faults and the deadline, and restores the shares and their expiry", async () => {
    const { store, same } = await detached();
    const { redis, keys } = store;
    expect(await redis.pttl(keys.shares)).toBeLessThanOrEqual(TIMEOUT_MS);
    await store.setFaults({ rules: [] });
    await redis.hdel(keys.shares, r1);
    await redis.hincrbyfloat(keys.run, "startedAtMs", -TIMEOUT_MS / 2);
    const second = await prepared(same);
    expect(second.run.faults).toEqual({ rules: [] });
    const outcome = second.perform();
    await second.polled();
    expect((await store.faults()).plan).toEqual({ rules: [] });
    expect((await store.shares([r1, r2])).size).toBe(2);
    expect(await redis.pttl(keys.shares)).toBeGreaterThan(TIMEOUT_MS);
    second.skip(TIMEOUT_MS / 2);
    expect((await outcome).problems[0]).toContain("no winner within");
  });

  test.each([false, true])(
    "reports a failure from its absence (events trimmed: %s)",
    async (isTrimmed) => {
      const { store, same, report } = await detached();
      await report(...Array.from({ length: 2500 }, () => ({ kind: "sent" as const, count: 1 })), {
        kind: "stopped",
      });
      if (isTrimmed) await store.redis.xtrim(store.keys.events, "MAXLEN", 101);
      await store.end("failed", { reason: "overdue" });
      const second = await prepared(same);
      const { result, problems, warnings } = await second.perform();
      expect([result.messages.sent, problems]).toEqual([isTrimmed ? 100 : 2500, ["overdue"]]);
      expect(warnings.join().includes("earliest events")).toBe(isTrimmed);
      expect(await findUnfinishedRun(store)).toBeUndefined();
    },
  );

  test("collects the result again if its predecessor was terminated while writing it", async () => {
    const first = await prepared(HIDDEN);
    for (const step of [first.claim, first.write, first.upload, first.announce]) await step();
    vi.spyOn(RunDirectory.prototype, "report").mockImplementationOnce(async () =>
      first.run.detach(),
    );
    await expect(first.perform()).rejects.toThrow(DETACHED);
    const second = await prepared({ ...HIDDEN, run: first.store.run });
    expect(await second.perform()).toMatchObject({ problems: [], warnings: [] });
    expect(read(second.out)).toBe(SECRET);
  });

  test("is not disturbed by its predecessor, even after Redis has lost the term", async () => {
    const first = await prepared(HIDDEN);
    const { redis, keys, run } = first.store;
    const second = await prepared({ ...HIDDEN, run, dir: first.local("..") });
    void second.perform();
    await redis.hdel(keys.run, "term");
    await second.polled();
    first.run.interrupt("interrupted by SIGINT");
    await expect(first.perform()).rejects.toThrow("another coordinator took over");
    expect(await findUnfinishedRun(first.store)).toMatchObject({ state: "running" });
    expect(await redis.pttl(keys.shares)).toBeGreaterThan(TIMEOUT_MS);
    expect(readdirSync(first.local()).filter((name) => name.startsWith("events"))).toHaveLength(2);
  });

  test("leaves the run going if it cannot start, and ignores a run that was stopped", async () => {
    const { store, same, state } = await detached();
    const second = await setUp(same);
    await expect(second.prepare(() => Promise.reject(new Error("busy")))).rejects.toThrow("busy");
    expect(await state()).toBe("running");
    await store.end("stopped");
    expect(await findUnfinishedRun(store)).toBeUndefined();
  });

  test.each<[Partial<RunOptions>, string[]]>([
    [{ hosted: 1, directory: "other", timeoutMs: 5, idleTimeoutMs: 5 }, []],
    [{ seed: "new", robotsPerProcess: 2, automatic: ["seed", "robotsPerProcess"] }, []],
    [{ seed: "new", robotsPerProcess: 2 }, ["--seed", "--robots-per-process"]],
    [{ timeoutMs: 5, idleTimeoutMs: undefined }, ["--timeout"]],
    [
      { faults: { rules: [] }, killEveryMs: 9, chunkBytes: 2 },
      ["--chunk-bytes", "--kill-every", "the faults"],
    ],
  ])("with %j conflicts in %j", async (changes, conflicts) => {
    const { options } = await setUp({ idleTimeoutMs: TIMEOUT_MS });
    const config = createRunConfig(options, WORDS.length);
    expect(conflictingSettings({ ...options, ...changes }, config)).toEqual(conflicts);
  });
});
