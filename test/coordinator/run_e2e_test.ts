/** Tests the coordinator's setup, monitor and teardown in process. The test plays the robots. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";

import { conflictingSettings, findUnfinishedRun } from "../../coordinator/lifecycle/attach.ts";
import { CoordinatorStore } from "../../coordinator/lifecycle/coordinator_store.ts";
import { readKeptResults } from "../../coordinator/results/kept_results.ts";
import { Host } from "../../coordinator/host/host.ts";
import { STOPPED } from "../../coordinator/results/run_facts.ts";
import type { RunView } from "../../coordinator/terminal/run_view.ts";
import type { RunOptions } from "../../coordinator/options.ts";
import { Run } from "../../coordinator/run.ts";
import { createRunConfig } from "../../coordinator/lifecycle/shares.ts";
import type { EventFields, HearsayEvent } from "../../lib/events.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { makeLogger } from "../../lib/platform/logger.ts";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { controlKeys } from "../../robots/redis/keys.ts";
import { queueKeys } from "../../redis/library_patches.ts";
import { claimWinner } from "../../robots/redis/winner_key.ts";
import { command, openStore, output, r1, r2, r3, SECRET, WORDS } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl, startRedis } from "../support/redis.ts";
import { RUN_CONFIG } from "../support/run_config.ts";
import { causesOf } from "../../results/verdict.ts";
import { secretDigestOf } from "../../robots/redis/secret_digest.ts";

const TIMEOUT_MS = 600_000;
const SIGINT = { cause: "interrupted", reason: "interrupted by SIGINT" } as const;
const STALE = SECRET.toUpperCase();

afterEach(() => void vi.restoreAllMocks());

type Overrides = Partial<RunOptions & { redisUrl: string }>;

async function setUp(overrides: Overrides = {}) {
  const name = overrides.run ?? freshRun();
  const dir = tempDirectory();
  const secret = Buffer.from(SECRET);
  const out = join(dir, "out.txt");
  const options: RunOptions = {
    ...RUN_CONFIG,
    topology: undefined,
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
    ...overrides,
  };
  const [notes, views]: [string[], RunView[]] = [[], []];
  const display = {
    note: (line: string) => void notes.push(line),
    update: (view: RunView) => void views.push(view),
    close: vi.fn<() => void>(),
  };
  const url = overrides.redisUrl ?? redisUrl();
  let store = await openStore(name, url);
  const unfinished = await findUnfinishedRun(store, options.dir);
  const logger = makeLogger("error", {});
  const run = new Run({ options, redisUrl: url, display, logger, unfinished });
  const { redis, keys } = store;
  const digest = options.showSecret ? sha256(secret) : "";
  const file = { path: join(dir, "remote.txt"), bytes: secret.length, sha256: digest };
  const report = (...events: EventFields[]) =>
    appendEvents(
      redis,
      keys,
      events.map(
        (event) =>
          ({
            robot: r1,
            generation: 1,
            host: "yonder",
            atMs: monotonicNowMs(),
            ...event,
          }) as HearsayEvent,
      ),
      store,
    );
  /** Sets time zero first, as a host would, because no robot can win before it. */
  const afterStart = <T>(step: () => Promise<T>) => store.start().then(step);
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
      const outcome = run.perform().then(({ facts: { real, neverFired }, ...rest }) => ({
        ...rest,
        neverFired,
        result: real.result,
        problems: causesOf(rest.verdict).map(({ fact }) => fact),
        warnings: real.warnings,
      }));
      onTestFinished(async () => {
        run.interrupt(STOPPED);
        await outcome.catch(() => {});
      });
      return outcome;
    },
    claim: (claimant = r1) => claimWinner(store, { claimant, generation: 1, digest: file.sha256 }),
    write: () =>
      afterStart(() => report({ kind: "winner" }, { kind: "written", file }, { kind: "stopped" })),
    upload: (text = SECRET) => store.result.write(new Map([["secret.txt", Buffer.from(text)]])),
    announce: () =>
      afterStart(() => store.end({ cause: "won", win: { robot: r1, host: "yonder", file } })),
    /** Waits for another attempt to open, in which the test then plays the robots. */
    async nextAttempt() {
      await eventually(async () => {
        const { id, state } = await store.runFields();
        return id !== store.id && state === "running";
      });
      store = await openStore(name, url);
      await store.describe();
      return store;
    },
  };
}

async function prepared(overrides: Overrides = {}) {
  const t = await setUp(overrides);
  await t.prepare();
  return t;
}

const read = (path: string) => readFileSync(path, "utf8");

describe("setup", () => {
  test.each([true, false])(
    "stores the run although Redis drops the connection (shown: %s)",
    async (showSecret) => {
      const { store, ...t } = await setUp({ showSecret, redisUrl: (await startRedis()).url });
      await t.prepare(() => store.redis.client("KILL", "TYPE", "NORMAL"));
      void t.perform();
      expect(t.notes[0]).toBe("Redis is not responding; waiting up to 30 s");
      expect(await t.state()).toBe("running");
      expect((await store.shares.read([r1, r2])).size).toBe(2);
      expect((await store.faults.get()).plan?.rules).toHaveLength(1);
      expect((await store.preview()) !== undefined).toBe(showSecret);
      expect(JSON.parse(read(t.local("run.json")))).toMatchObject({
        id: store.id,
        config: { out: t.out },
      });
      await t.polled();
      expect(await store.redis.llen(queueKeys(store.keys.startQueue).jobLists[0]!)).toBe(2);
    },
  );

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
    const host = new Host({
      redisUrl: redisUrl(),
      run: store.run,
      name: "a",
      capacity: 1,
      dir: local(),
      logger: makeLogger("error", {}),
      logLevel: "error",
    });
    const polls = vi.spyOn(host.store, "describe");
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
    await t.prepare(() => t.store.end({ cause: "stopped", reason: "stopped by the test" }));
    expect((await t.perform()).problems).toEqual(["stopped before the run had finished"]);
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
  test("fails the run on a programming error instead of taking it for an outage", async () => {
    const t = await prepared();
    const error = new TypeError("timeoutMs is not a function");
    vi.spyOn(t.display, "update").mockImplementationOnce(() => {
      throw error;
    });
    await expect(t.perform()).rejects.toBe(error);
    expect(await t.state()).toBe("failed");
  });

  test("stores the first interruption", async () => {
    const t = await prepared();
    for (const reason of ["first", "second"]) t.run.interrupt({ ...SIGINT, reason });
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
      { kind: "hindered", cause: "loading", reason: "is loading its share: 40% of 1.5 MB" },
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
    const server = await startRedis();
    const t = await prepared({ redisUrl: server.url });
    const outcome = t.perform();
    await t.polled();
    await server.stop();
    await t.polled();
    t.skip(TIMEOUT_MS);
    expect((await outcome).problems).toEqual([expect.stringMatching(/; Redis is not responding$/)]);
    expect(t.notes).toEqual([]);
  });

  test.each([
    [false, /no host has room/],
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
      return reason.test(t.views.at(-1)?.tally.obstacle?.reason ?? "");
    });
    expect(await t.state()).toBe("running");
  });

  test("fails the run if its winner has used up its restarts", async () => {
    const t = await prepared();
    await t.claim();
    await t.store.roster.set(r1, { host: "yonder", pid: 1, generation: 9, state: "failed" });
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

describe("a lost attempt", () => {
  type Setup = Awaited<ReturnType<typeof setUp>>;
  const flush = ({ store }: Setup) => store.redis.del(controlKeys(store.keys));
  const restart = ({ store }: Setup) => store.redis.hset(store.keys.run, "server", "earlier");

  test("is followed by one with the same shares, the current faults and no old messages", async () => {
    const t = await prepared();
    const { redis, keys } = t.store;
    const shares = await t.store.shares.read([r1, r2]);
    const outcome = t.perform();
    await t.store.faults.set({ rules: [] });
    await t.store.roster.add(r3, { host: "h", pid: 1, generation: 1, state: "running" });
    await redis.xadd(keys.inbox(r3), "*", "body", "words");
    await t.report({ kind: "winner" });
    t.skip(500);
    await t.polled();
    await flush(t);
    const next = await t.nextAttempt();
    expect(await next.shares.read([r1, r2])).toEqual(shares);
    expect([(await next.faults.get()).plan, await redis.exists(keys.inbox(r3))]).toEqual([
      { rules: [] },
      0,
    ]);
    for (const step of [t.upload, t.announce]) await step();
    expect(await outcome).toMatchObject({
      problems: [],
      warnings: [],
      result: { claims: 1, attempts: 2, lostAttempts: [{ cause: "data-lost" }] },
    });
    expect(t.notes).toEqual(["Redis lost the run's data; starting attempt 2"]);
    expect([read(t.out), JSON.parse(read(t.local("run.json"))).id]).toEqual([SECRET, next.id]);
    expect(read(t.local("report.html"))).toContain("This report shows attempt 2");
  });

  test("is replaced if the loss comes before the hosts have registered", async () => {
    const t = await setUp({ expectedHosts: 1 });
    await t.prepare(() => flush(t));
    void t.perform();
    expect(await (await t.nextAttempt()).shares.count()).toBe(2);
  });

  test("is replaced if only its shares have expired", async () => {
    const t = await prepared();
    await t.store.redis.del(t.store.keys.shares);
    void t.perform();
    expect(await (await t.nextAttempt()).shares.count()).toBe(2);
  });

  test("uses up part of the timeout, also for a replacement coordinator", async () => {
    const t = await prepared();
    const detached = t.perform();
    await t.polled();
    t.skip(0.6 * TIMEOUT_MS);
    await flush(t);
    await t.nextAttempt();
    t.run.detach();
    await expect(detached).rejects.toThrow("continues without");
    const second = await prepared({ run: t.store.run });
    second.skip(0.4 * TIMEOUT_MS + 1000);
    expect(await second.perform()).toMatchObject({
      problems: [expect.stringContaining("no winner within 10 min")],
      result: { attempts: 2 },
    });
  });

  test("fails the run if it is the tenth", async () => {
    const t = await prepared();
    const outcome = t.perform();
    for (let attempt = 1; attempt < 10; attempt++) await flush(t).then(() => t.nextAttempt());
    await flush(t);
    expect(await outcome).toMatchObject({
      problems: ["Redis lost the run's data; giving up after 10 attempts"],
      result: { attempts: 10 },
    });
    expect(await t.state()).toBe("failed");
  });

  test.for([true, false])("passes on whether the run is paused: %s", async (isPaused) => {
    const t = await prepared({ startsPaused: true });
    void t.perform();
    if (!isPaused) await t.store.unpause();
    await t.polled();
    // The second attempt is lost too, while its secret is being distributed.
    vi.spyOn(t.display, "note").mockImplementationOnce(() => void flush(t));
    await flush(t);
    const next = await t.nextAttempt();
    await t.polled();
    expect([next.isPaused, t.views.at(-1)?.isPaused]).toEqual([isPaused, isPaused]);
  });

  test("is noticed after a rollback, even if the user may not run INFO", async () => {
    const t = await setUp({ redisUrl: (await startRedis()).url });
    const { redis, keys } = t.store;
    await redis.acl("SETUSER", "default", "-info");
    await t.prepare();
    void t.perform();
    const snapshot = await redis.dumpBuffer(keys.run);
    await t.polled();
    await redis.restore(keys.run, 0, snapshot, "REPLACE");
    expect(await (await t.nextAttempt()).runFields()).toMatchObject({ server: "" });
  });

  test("is not repeated once the file is written, and its results can be exported", async () => {
    const t = await prepared({ keepResults: true });
    const outcome = t.perform();
    await t.write();
    await t.polled();
    await flush(t);
    expect(await outcome).toMatchObject({
      problems: [],
      result: { ending: { kind: "won", winner: r1 }, attempts: 1 },
    });
    expect(await t.store.describe()).toMatchObject({ state: "won", isReported: true });
    expect((await readKeptResults(t.store))?.get("secret.txt")?.toString()).toBe(SECRET);
  });

  test.for(["Ctrl-C", "stop"])("is not repeated after %s", async (cause) => {
    const t = await prepared();
    await (cause === "stop"
      ? restart(t).then(() => t.store.end(STOPPED))
      : flush(t).then(() => t.run.interrupt(SIGINT)));
    expect((await t.perform()).result.attempts).toBe(1);
    expect(await t.state()).toBe("stopped");
  });

  test.for([
    { isReplaced: false, loss: "clean" },
    { isReplaced: true, loss: "clean" },
    { isReplaced: true, loss: "flush" },
  ])(
    "is not repeated by a coordinator that was frozen at the end: %j",
    async ({ isReplaced, loss }) => {
      const frozen = await prepared();
      const { run } = frozen.store;
      if (isReplaced) {
        const second = await prepared({
          run,
          ...(loss === "flush" && { dir: frozen.options.dir }),
        });
        second.run.interrupt(SIGINT);
        await second.perform();
      }
      await (loss === "clean" ? output("clean", run) : flush(frozen));
      await expect(frozen.perform()).rejects.toThrow("while this one was not responding");
      expect(await frozen.store.runFields()).toEqual({});
      // The next run with this name recovers as usual.
      const next = await prepared({ run });
      void next.perform();
      await flush(next).then(() => next.nextAttempt());
      expect((await command("status", run)).stdout).toMatch(
        /^attempt +2, after Redis lost the run's data$/m,
      );
    },
  );

  test("is not taken for a newer run, and a newer run is not taken for a loss", async () => {
    const t = await prepared();
    const { redis, keys } = t.store;
    const outcome = t.perform();
    await redis.hset(keys.run, { id: "from a snapshot", createdAtMs: 1, state: "won" });
    await t.nextAttempt();
    await redis.hset(keys.run, { id: "newer", createdAtMs: 2 * Date.now() });
    await expect(outcome).rejects.toThrow("another coordinator took over");
    expect(await t.store.runFields()).toMatchObject({ id: "newer", state: "running" });
  });

  test("is followed up by a replacement coordinator, unless its run has ended since", async () => {
    const first = await prepared();
    first.run.detach();
    await expect(first.perform()).rejects.toThrow("continues without");
    await restart(first);
    const { redis, keys, run } = first.store;
    const snapshot = await redis.dumpBuffer(keys.run);
    const second = await prepared({ run });
    const outcome = second.perform();
    await second.nextAttempt();
    second.run.interrupt(SIGINT);
    expect((await outcome).result.lostAttempts).toMatchObject([{ cause: "server-changed" }]);
    await redis.restore(keys.run, 0, snapshot, "REPLACE");
    expect(await findUnfinishedRun(first.store, second.options.dir)).toBeUndefined();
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
    const result = {
      ending: { kind: "won", winner: r1 },
      host: "yonder",
      file: t.file.path,
      copy: t.out,
    };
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

  test("the summary and the report warn if Redis has lost time zero", async () => {
    const t = await prepared();
    await t.upload();
    await t.store.end({ cause: "won", win: { robot: r1, host: "yonder", file: t.file } });
    const warning = "Redis lost the start time";
    expect((await t.perform()).warnings).toEqual([expect.stringContaining(warning)]);
    expect(read(t.local("report.html"))).toContain(warning);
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
    else t.run.interrupt(SIGINT);
    expect(await t.perform()).toMatchObject({ problems: [], warnings: [] });
    expect([await t.state(), read(t.out)]).toEqual(["won", SECRET]);
  });

  test("reports a win without its events, although Redis never answers again", async () => {
    const server = await startRedis();
    const t = await prepared({ redisUrl: server.url });
    await t.announce();
    vi.spyOn(t.display, "update").mockImplementationOnce(() => {
      process.kill(server.pid, "SIGKILL");
      const timer = setInterval(() => t.skip(10_000), 100);
      onTestFinished(() => clearInterval(timer));
    });
    expect(await t.perform()).toMatchObject({
      problems: [],
      result: { ending: { kind: "won", winner: r1 } },
    });
    expect(t.notes).toEqual(["Redis is not responding; waiting up to 30 s"]);
  });

  test("locates the file of a winner that has since been restarted on this host", async () => {
    const t = await prepared({ hosted: 2, robots: 1, copies: 1, quietMs: TIMEOUT_MS });
    const outcome = t.perform();
    await eventually(() => t.views.at(-1)?.tally.started === 1);
    await t.upload();
    await t.announce();
    expect((await outcome).result).toMatchObject({ host: "yonder", file: t.file.path });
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
    expect((await first.store.shares.read([r1, r2])).size).toBe(2);
  });

  test("keeps the faults and the deadline, and renews the expiry of the shares", async () => {
    const { store, same } = await detached();
    const { redis, keys } = store;
    expect(await redis.pttl(keys.shares)).toBeLessThanOrEqual(TIMEOUT_MS);
    await store.faults.set({ rules: [] });
    await redis.hincrbyfloat(keys.run, "openedAtMs", -TIMEOUT_MS / 2);
    const second = await prepared(same);
    expect(second.run.faults).toEqual({ rules: [] });
    const outcome = second.perform();
    await second.polled();
    expect((await store.faults.get()).plan).toEqual({ rules: [] });
    expect((await store.shares.read([r1, r2])).size).toBe(2);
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
      await store.end({ cause: "timeout", reason: "overdue" });
      const second = await prepared(same);
      const { result, problems, warnings } = await second.perform();
      expect([result.messages.sent, problems]).toEqual([isTrimmed ? 100 : 2500, ["overdue"]]);
      expect(warnings.join().includes("earliest events")).toBe(isTrimmed);
      expect(await findUnfinishedRun(store, "")).toBeUndefined();
    },
  );

  test("collects the result again if its predecessor was terminated while writing it", async () => {
    const first = await prepared(HIDDEN);
    for (const step of [first.claim, first.write, first.upload, first.announce]) await step();
    // The coordinator reads --out once it has downloaded the result.
    vi.spyOn(first.options, "out", "get").mockImplementation(() => void first.run.detach());
    await expect(first.perform()).rejects.toThrow(DETACHED);
    const second = await prepared({ ...HIDDEN, run: first.store.run });
    expect(await second.perform()).toMatchObject({ problems: [], warnings: [] });
    expect(read(second.out)).toBe(SECRET);
  });

  test("is not disturbed by its predecessor", async () => {
    const first = await prepared(HIDDEN);
    const { redis, keys, run } = first.store;
    const second = await prepared({ ...HIDDEN, run, dir: first.local("..") });
    void second.perform();
    await second.polled();
    first.run.interrupt(SIGINT);
    await expect(first.perform()).rejects.toThrow("another coordinator took over");
    expect(await findUnfinishedRun(first.store, "")).toMatchObject({ state: "running" });
    expect(await redis.pttl(keys.shares)).toBeGreaterThan(TIMEOUT_MS);
    expect(readdirSync(first.local()).filter((name) => name.startsWith("events"))).toHaveLength(2);
  });

  test("leaves the run going if it cannot start, and ignores a run that was stopped", async () => {
    const { store, same, state } = await detached();
    const second = await setUp(same);
    await expect(second.prepare(() => Promise.reject(new Error("busy")))).rejects.toThrow("busy");
    expect(await state()).toBe("running");
    await store.end({ cause: "stopped", reason: "stopped by the test" });
    expect(await findUnfinishedRun(store, "")).toBeUndefined();
  });

  test.each<[Partial<RunOptions>, string[]]>([
    [{ hosted: 1, directory: "other", timeoutMs: 5, idleTimeoutMs: 5 }, []],
    [{ seed: "new", robotsPerProcess: 2, automatic: ["seed", "robotsPerProcess"] }, []],
    [{ seed: "new", robotsPerProcess: 2 }, ["--seed", "--robots-per-process"]],
    [{ timeoutMs: 5, idleTimeoutMs: undefined }, ["--timeout"]],
    [{ secret: Buffer.from("another secret") }, ["the secret"]],
    [
      { faults: { rules: [] }, killEveryMs: 9, chunkBytes: 2 },
      ["--kill-every", "--chunk-bytes", "the faults"],
    ],
  ])("with %j conflicts in %j", async (changes, conflicts) => {
    const { options } = await setUp({ idleTimeoutMs: TIMEOUT_MS });
    const config = createRunConfig(options, WORDS.length);
    const run = { config, secretDigest: secretDigestOf(config, options.secret) };
    expect(conflictingSettings({ ...options, ...changes }, run)).toEqual(conflicts);
  });
});

test("discarding a lost attempt spares a stop or a later attempt that has arrived meanwhile", async () => {
  const { redis, run, keys } = await openStore(freshRun(), redisUrl());
  const lost = new CoordinatorStore(redis, run);
  await lost.create(RUN_CONFIG);
  await Promise.all([lost.discard(), lost.end(STOPPED)]);
  expect(await lost.runFields()).toMatchObject({ state: "stopped" });

  await redis.del(keys.run);
  const later = new CoordinatorStore(redis, run);
  await later.create(RUN_CONFIG, { after: lost });
  await lost.discard();
  expect(await later.runFields()).toMatchObject({ id: later.id });
});
