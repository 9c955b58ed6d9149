/** Tests which robot claims the winner key and how it publishes, in process against a real Redis. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";

import { type RobotId, robotId } from "../../../lib/ids.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { makeLogger } from "../../../lib/platform/logger.ts";
import { ClaimGuard } from "../../../robots/process/claim_guard.ts";
import { EventReporter } from "../../../robots/process/event_reporter.ts";
import { GroupClaimant } from "../../../robots/process/group_claimant.ts";
import { type PublishingFaults, ResultPublisher } from "../../../robots/process/publish_result.ts";
import type { RobotInstance } from "../../../robots/process/robot_instance.ts";
import { CompletionBarrier } from "../../../robots/redis/completion_barrier.ts";
import { COORDINATOR } from "../../../robots/redis/keys.ts";
import { Replication } from "../../../robots/redis/replication.ts";
import { findWriteProblem } from "../../../robots/redis/result_directory.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { claimWinner, readWinner } from "../../../robots/redis/winner_key.ts";
import { makeRun, r1, r2, r3, SECRET } from "../../cli/fixture.ts";
import { stopClock } from "../../coordinator/fakes.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";

// The publisher counts its retries, so shortening its pauses of 200 ms changes no decision.
beforeEach(() => {
  const original = setTimeout;
  vi.spyOn(globalThis, "setTimeout").mockImplementation((callback, ms, ...args) =>
    original(callback, ms === 200 ? 1 : ms, ...args),
  );
});
afterEach(() => void vi.restoreAllMocks());

async function setUp(config: Partial<RunConfig> = {}) {
  const { store } = await makeRun({ config });
  const { redis, keys } = store;
  await redis.set(keys.lease(COORDINATOR), "test");
  const run = (await store.describe())!;
  const reporter = new EventReporter(store, r1, 2, "here");
  const record = vi.spyOn(reporter, "record");
  const context = {
    store,
    run,
    robot: r1,
    generation: 2,
    reporter,
    logger: makeLogger("error", {}),
  };
  const dir = tempDirectory();
  const onFailure = vi.fn<(reason: string) => void>();
  const onDigestMismatch = vi.fn<(reason: string) => void>();
  const waits = vi.spyOn(ClaimGuard.prototype, "waitForFailover");
  return {
    store,
    context,
    dir,
    onFailure,
    onDigestMismatch,
    waits,
    path: join(dir, store.run, "secret.txt"),
    kinds: () => record.mock.calls.map(([kind]) => kind),
    reasons: () => record.mock.calls.map(([, event]) => event?.fields?.reason).join("\n"),
    state: async () => (await store.poll()).state,
    claimant: async () => (await readWinner(redis, keys))?.claimant,
    uploaded: () => redis.hget(keys.result, "secret.txt"),
    won: () => eventually(async () => (await store.poll()).state === "won"),
    /** Waits until a publisher has nothing left to do but to watch for a failover. */
    rested: () => eventually(() => waits.mock.calls.some((args) => args.length === 0)),
    async giveKeyTo(claimant: RobotId) {
      await redis.del(keys.winner);
      await claimWinner(redis, keys, { claimant, generation: 1, digest: "" });
    },
    publish(overrides: Partial<PublishingFaults> = {}, secret = SECRET) {
      const faults: PublishingFaults = {
        checkReachable() {},
        claim: (send) => send(),
        openFile() {},
        async halfWritten() {},
        ...overrides,
      };
      const publisher = new ResultPublisher({
        ...context,
        host: "here",
        dir,
        onFailure,
        onDigestMismatch,
        read: () => Buffer.from(secret),
        faults: () => faults,
      });
      onTestFinished(() => publisher.close());
      publisher.start();
      publisher.start();
      return publisher;
    },
  };
}

/** Makes Redis look replicated. Changing the returned `id` is a failover. */
function replicate(acknowledged = 1) {
  const primary = { id: "first", replicas: 1, isReplicated: true };
  vi.spyOn(Replication.prototype, "state").mockImplementation(async () => ({ ...primary }));
  vi.spyOn(Replication.prototype, "initialId").mockImplementation(async () => primary.id);
  vi.spyOn(Replication.prototype, "waitForReplicas").mockResolvedValue(acknowledged);
  return primary;
}

function fail(): never {
  throw new Error("injected");
}

const failTwice = () =>
  vi.fn<() => void>().mockImplementationOnce(fail).mockImplementationOnce(fail);

describe("a publisher", () => {
  test.each([false, true])(
    "writes, uploads, reports and ends the run (resumed: %s)",
    async (isResumed) => {
      const t = await setUp();
      if (isResumed) await t.giveKeyTo(r1);
      t.publish();
      await t.won();
      const { bytes, sha256 } = t.context.run.config.secret;
      expect((await t.store.describe())!.win).toEqual({
        robot: r1,
        host: "here",
        file: { path: t.path, bytes, sha256 },
      });
      expect([readFileSync(t.path, "utf8"), await t.uploaded()]).toEqual([SECRET, SECRET]);
      const events = await t.store.redis.xrange(t.store.keys.events, "-", "+");
      expect(events.map(([, fields]) => fields[1])).toEqual(["winner", "written"]);
    },
  );

  test.each([
    ["this", null],
    ["an earlier", SECRET],
  ])("in the directory of %s run's coordinator, uploads %s", async (which, uploaded) => {
    const t = await setUp();
    mkdirSync(dirname(t.path));
    writeFileSync(
      join(t.path, "../run.json"),
      JSON.stringify({ id: which === "this" ? t.store.id : "0" }),
    );
    t.publish();
    await t.won();
    expect(await t.uploaded()).toBe(uploaded);
  });

  test.each(["is dead", "dies", "is out of memory"])(
    "wins and leaves no upload if the other side %s",
    async (cause) => {
      const t = await setUp();
      const { redis, keys, resultPieces } = t.store;
      if (cause === "is dead") await redis.del(keys.lease(COORDINATOR));
      const write = vi.spyOn(resultPieces, "write").mockImplementation(async () => {
        await redis.hset(keys.result, "secret.txt", "one");
        if (cause !== "dies") throw new Error("OOM");
        await redis.del(keys.lease(COORDINATOR));
      });
      t.publish();
      await t.won();
      expect(await t.uploaded()).toBeNull();
      expect(write).toHaveBeenCalledTimes(cause === "is dead" ? 0 : 1);
      expect(t.reasons().includes("warning: cannot upload")).toBe(cause === "is out of memory");
    },
  );

  test("does nothing after losing, even if Redis then loses the key", async () => {
    const t = await setUp();
    await t.giveKeyTo(r2);
    const publisher = t.publish();
    await t.rested();
    await t.store.redis.del(t.store.keys.winner);
    await publisher.reassert();
    expect([t.kinds(), existsSync(t.path), await t.state(), await t.claimant()]).toEqual([
      [],
      false,
      "running",
      undefined,
    ]);
  });

  test("does not claim with a forged secret, or in a newer run", async () => {
    const t = await setUp();
    t.publish({}, "forged");
    expect(t.onDigestMismatch).toHaveBeenCalledOnce();
    await new RunStore(t.store.redis, t.store.run).supersede();
    t.publish();
    await eventually(() => t.reasons().includes("cannot claim: a newer run"));
    expect([t.kinds(), await t.claimant()]).toEqual([["hindered"], undefined]);
  });

  test("retries each step, and reports each reason once", async () => {
    const t = await setUp();
    const loseReply = failTwice();
    t.publish({
      claim: (send) => send().finally(loseReply),
      openFile: failTwice(),
      checkReachable: failTwice(),
    });
    await t.won();
    expect(t.kinds()).toEqual(["hindered", "winner", "hindered", "written", "hindered"]);
  });

  test("with an unusable directory, waits for others and then lets the coordinator write", async () => {
    const t = await setUp();
    writeFileSync(dirname(t.path), "");
    t.publish();
    await t.won();
    expect(t.reasons()).toMatch(
      /^cannot write to .* is not a directory\n[^]*warning: cannot write/,
    );
    expect([(await t.store.runFields())["file"], await t.uploaded()]).toEqual(["", SECRET]);
  });

  test.each(["injected", "real"])("gives up if no process can write (%s errors)", async (kind) => {
    const t = await setUp();
    if (kind === "real") await t.store.redis.del(t.store.keys.lease(COORDINATOR));
    writeFileSync(dirname(t.path), "");
    const openFile = vi.fn<() => void>(() => kind === "injected" && fail());
    t.publish({ openFile });
    await t.rested();
    expect(openFile).toHaveBeenCalledTimes(300);
    expect(t.onFailure.mock.calls).toEqual([[`r1 won but cannot write ${t.path}`]]);
    expect(await t.state()).toBe("running");
  });

  test("does not fail when it is closed between attempts to write", async () => {
    const t = await setUp();
    const publisher: ResultPublisher = t.publish({
      openFile() {
        void publisher.close();
        fail();
      },
    });
    await t.rested();
    expect(t.onFailure).not.toHaveBeenCalled();
  });

  test("abandons the file if another robot takes the key during the write", async () => {
    const t = await setUp();
    const publisher: ResultPublisher = t.publish({
      halfWritten: () => t.giveKeyTo(r2).then(() => publisher.reassert()),
    });
    await t.rested();
    expect([t.kinds(), existsSync(t.path), await t.state()]).toEqual([
      ["winner", "winner"],
      false,
      "running",
    ]);
  });

  test("does not end the run if another robot takes the key after the write", async () => {
    const t = await setUp();
    const checkReachable = vi.fn<() => void>(fail);
    const publisher = t.publish({ checkReachable });
    await eventually(() => checkReachable.mock.calls.length > 0);
    await t.giveKeyTo(r2);
    await publisher.reassert();
    checkReachable.mockReturnValue();
    await t.rested();
    expect(await t.state()).toBe("running");
  });

  test.each([
    ["data loss", r2],
    ["data loss", r1],
    ["a reconnect", r2],
  ])("after %s, delays its first claim, and %s gets the key", async (cause, winner) => {
    const t = await setUp({ timeoutMs: 60_000 });
    const { redis, keys } = t.store;
    const advance = stopClock();
    t.store.hasLostData(t.context.run.epoch);
    if (cause === "data loss") await redis.del(keys.run);
    else {
      redis.disconnect(true);
      await new Promise((resolve) => redis.once("ready", resolve));
    }
    const claim = vi.fn<PublishingFaults["claim"]>((send) => send());
    const expectToYield = async () => {
      claim.mockClear();
      await eventually(() => claim.mock.calls.length > 2 || existsSync(t.path));
      expect(await t.claimant()).toBeUndefined();
    };
    t.publish({ claim });
    await expectToYield();
    await t.store.restore(t.context.run, new Map());
    await expectToYield();
    if (winner === r2) await t.giveKeyTo(r2);
    advance(5001);
    await t.rested();
    expect([await t.claimant(), existsSync(t.path)]).toEqual([winner, winner === r1]);
  });

  test("restores its claim and the outcome after data loss", async () => {
    const t = await setUp();
    const publisher = t.publish();
    await t.rested();
    await t.store.redis.del(t.store.keys.winner, t.store.keys.run);
    await publisher.reassert();
    expect([await t.claimant(), await t.state()]).toEqual([r1, "won"]);
  });

  test.each([
    [r1, "won"],
    [r2, "running"],
  ])(
    "claims again before it ends the run on a new primary where %s has the key",
    async (holder, state) => {
      const t = await setUp();
      const primary = replicate();
      const yields = vi.spyOn(ClaimGuard.prototype, "yieldToWinner");
      // The failover happens at the last moment, after the wait for one has ended.
      t.publish({
        halfWritten: () => t.giveKeyTo(holder),
        checkReachable: () => void (primary.id = "second"),
      });
      await eventually(() => t.waits.mock.calls.filter((args) => args.length === 0).length === 2);
      expect([await t.state(), t.kinds()]).toEqual([
        state,
        ["winner", "written", "winner", "written"],
      ]);
      expect(yields).not.toHaveBeenCalled();
    },
  );

  test("after losing, yields to the winner and then claims on a new primary", async () => {
    const t = await setUp();
    const primary = replicate();
    const yields = vi.spyOn(ClaimGuard.prototype, "yieldToWinner").mockResolvedValue();
    await t.giveKeyTo(r2);
    t.publish();
    await t.rested();
    await t.store.redis.del(t.store.keys.winner);
    primary.id = "second";
    await t.won();
    expect(yields).toHaveBeenCalledOnce();
  });

  test.each([
    [60_000, 5000],
    [6000, 2500],
  ])("with %i ms left, holds an unconfirmed claim for %i ms", async (timeoutMs, holdMs) => {
    const t = await setUp({ timeoutMs });
    replicate(0);
    const nowMs = performance.now();
    const clock = vi.spyOn(performance, "now").mockReturnValue(nowMs);
    t.context.run.startedAtMs = monotonicNowMs();
    const publisher = t.publish();
    await eventually(() => t.waits.mock.calls.length > 0);
    clock.mockReturnValue(nowMs + holdMs - 1);
    await publisher.reassert();
    expect(await t.state()).toBe("running");
    expect(t.reasons()).toContain("warning: no replica confirmed");
    clock.mockReturnValue(nowMs + holdMs + 1);
    await t.won();
  });
});

test("findWriteProblem() examines the nearest directory that exists", async () => {
  const missing = join(tempDirectory(), "a/b");
  expect(await findWriteProblem(missing, 1e6)).toBeUndefined();
  expect(await findWriteProblem(missing, 2 ** 70)).toBe("the disk is full");
  expect(await findWriteProblem(join(import.meta.filename, "a/b"), 1)).toBe(
    `${import.meta.filename} is not a directory`,
  );
});

async function setUpGroup(config: Partial<RunConfig> = {}) {
  const t = await setUp({ robots: 3, robotsPerProcess: 2, ...config });
  const group = new GroupClaimant(
    { ...t.context, group: robotId("r1-r2") },
    { host: "here", dir: t.dir, onFailure: t.onFailure },
  );
  onTestFinished(() => group.close());
  /** The robots that have begun to publish. */
  const publishers: RobotId[] = [];
  const member = (id: RobotId) => {
    const read = () => {
      publishers.push(id);
      return Buffer.from(SECRET);
    };
    return {
      id,
      context: { ...t.context, robot: id },
      replica: { read },
    } as unknown as RobotInstance;
  };
  return { ...t, group, member, publishers };
}

describe("a group", () => {
  test("claims as its first finished robot only, and restores that claim", async () => {
    const { group, member, publishers, ...t } = await setUpGroup();
    for (const robot of [r2, r1]) group.add(member(robot));
    await t.rested();
    await group.poll(2);
    group.remove(member(r1));
    await group.poll(1);
    await t.store.redis.del(t.store.keys.winner);
    await group.reassert();
    expect([publishers, await t.claimant()]).toEqual([[r2], r2]);
  });

  test.each(["is killed", "lost to an earlier generation of another"])(
    "replaces a claimant that %s",
    async (cause) => {
      const { group, member, publishers, ...t } = await setUpGroup();
      const close = vi.spyOn(ResultPublisher.prototype, "close");
      if (cause !== "is killed") await t.giveKeyTo(r2);
      for (const robot of [r1, r2]) group.add(member(robot));
      if (cause === "is killed") group.remove(member(r1));
      await group.poll(2);
      await t.won();
      expect([publishers, await t.claimant()]).toEqual([[r1, r2], r2]);
      expect(close).toHaveBeenCalledOnce();
    },
  );

  test("stops claiming once it is closed", async () => {
    const { group, member, publishers } = await setUpGroup();
    const close = vi.spyOn(ResultPublisher.prototype, "close");
    group.add(member(r1));
    await group.close();
    expect(close).toHaveBeenCalledOnce();
    group.remove(member(r1));
    group.add(member(r2));
    expect(publishers).toEqual([r1]);
  });

  test("with --wait-for-all, claims only if all are complete when a robot is ready", async () => {
    const { group, member, publishers, store, context } = await setUpGroup({ waitForAll: true });
    const barrier = new CompletionBarrier(store, context.run.config);
    for (const slot of await store.slots()) await store.redis.set(store.keys.lease(slot), "test");
    const send = vi.spyOn(context.reporter, "send");
    await barrier.report(r3, 1);
    await group.poll(1);
    expect(send).not.toHaveBeenCalled();
    await group.poll(2);
    expect(send).toHaveBeenCalledOnce();
    await barrier.withdraw(r3);
    group.add(member(r1));
    await group.poll(2);
    expect(publishers).toEqual([]);
    await barrier.report(r3, 1);
    await group.poll(2);
    expect(publishers).toEqual([r1]);
  });
});
