/** Tests in virtual time how a robot process loads, follows and restores its run, and why it ends. */
import { describe, expect, test, vi } from "vitest";

import type { EventKind } from "../../../lib/events.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { robotId } from "../../../lib/ids.ts";
import { EventReporter } from "../../../robots/process/event_reporter.ts";
import { GroupClaimant } from "../../../robots/process/group_claimant.ts";
import { GroupMembers } from "../../../robots/process/group_members.ts";
import { GroupNetwork } from "../../../robots/process/group_network.ts";
import { type GroupEnd, RobotGroup } from "../../../robots/process/robot_group.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { groupSize } from "../../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import { LinkWindows } from "../../../robots/secret/flow_control.ts";
import { r1, r2 } from "../../cli/fixture.ts";
import { advance } from "../../support/virtual_time.ts";
import { ALL_WORDS, FORGED_WORDS, interceptNetwork, LARGE_SECRET, makeProcess } from "./fixture.ts";

const POLL_MS = 250;
const LOSSY: FaultPlan = { rules: [{ kind: "loss", rate: 0.5 }] };

async function setUp(name = "r1", config: Partial<RunConfig> = {}) {
  const { store, context, blocking, logs } = await makeProcess(name, {
    robotsPerProcess: groupSize(name),
    ...config,
  });
  const { redis, keys } = store;
  await store.nextGeneration(context.group, 0);
  const ends: GroupEnd[] = [];
  const load = (shareCount = 0) =>
    RobotGroup.load({ ...context, blocking, shareCount, host: "here", dir: "" });
  return {
    ...interceptNetwork(),
    store,
    logs,
    ends,
    load,
    start: async () => {
      const group = await load();
      void group.ended.then((end) => ends.push(end));
      await group.start();
      await advance(redis);
      return group;
    },
    poll: async (times = 1) => {
      for (let i = 0; i < times; i++) await advance(redis, POLL_MS);
    },
    reported: async (kind: EventKind) => {
      const entries = await newestEntries(redis, keys.events, 100);
      return entries.map((entry) => eventOf(entry)!).filter((event) => event.kind === kind);
    },
  };
}

describe("loading", () => {
  test("needs the run, and its share unless the run has ended", async () => {
    const { store, load } = await setUp();
    await load(1);
    await store.redis.del(store.keys.shares);
    await expect(load(1)).rejects.toThrow("cannot find robot r1's share");
    await store.end("stopped");
    await load(1);
    await store.redis.del(store.keys.run);
    await expect(load()).rejects.toThrow(`run ${store.run} not found`);
  });

  test("reports the progress of a slow download", async () => {
    const { store, load, poll, reported } = await setUp();
    vi.spyOn(store, "shares").mockImplementation(async (_, options) => {
      for (const progress of ["10%", "20%"]) options!.onProgress!(progress);
      return new Map();
    });
    await load();
    await poll();
    expect(await reported("hindered")).toMatchObject([
      { reason: "is loading its share: 10%" },
      { reason: "is loading its share: 20%" },
    ]);
  });

  test("gossips with the initial robots even if no poll succeeds", async () => {
    const { store, start, sent } = await setUp();
    vi.spyOn(store, "poll").mockRejectedValue(new Error("timed out"));
    (await start()).tick();
    expect(sent).toHaveLength(1);
  });
});

describe("reporting", () => {
  test("reports its start at once and its stop last, and then leaves Redis alone", async () => {
    const { store, start, poll, reported, sent } = await setUp("r1-r2");
    const closes = [
      vi.spyOn(GroupNetwork.prototype, "close"),
      vi.spyOn(GroupClaimant.prototype, "close"),
    ];
    const group = await start();
    expect(await reported("started")).toMatchObject([
      { robotsStarted: 2, knownWords: { robot: r1, count: 2 } },
    ]);
    await group.close();
    expect(await reported("stopped")).toMatchObject([{ known: 2, total: 8 }]);
    for (const close of closes) expect(close).toHaveBeenCalled();
    const polls = vi.spyOn(store, "poll");
    group.tick();
    await poll();
    expect([polls.mock.calls, sent]).toEqual([[], []]);
  });

  test.each([
    ["r1", 0, 6],
    ["r1", 500, 2],
    ["r1-r6000", 0, 4],
  ])("%s with a spacing of %i ms reports %i times in 1.2 s", async (name, spacingMs, times) => {
    const { store, start } = await setUp(name, { secret: LARGE_SECRET });
    vi.spyOn(LinkWindows.prototype, "spacingMs", "get").mockReturnValue(spacingMs);
    await start();
    const send = vi.spyOn(EventReporter.prototype, "send");
    await advance(store.redis, 1200);
    expect(send).toHaveBeenCalledTimes(times);
  });
});

describe("following the run", () => {
  test("warns once of a programming error in its polls", async () => {
    const { store, start, poll, reported } = await setUp();
    await start();
    vi.spyOn(store, "poll").mockRejectedValue(new RangeError("Maximum call stack size exceeded"));
    await poll(4);
    expect(await reported("hindered")).toMatchObject([{ reason: expect.stringMatching(/stack/) }]);
  });

  test.each([
    ["timer", 1],
    ["bullmq", 0],
  ] as const)("with %s ticks, starts %i rounds by itself per interval", async (ticks, rounds) => {
    const { store, start, sent } = await setUp("r1", { ticks });
    await start();
    await advance(store.redis, 50);
    expect(sent).toHaveLength(rounds);
  });

  test("waits while the run is paused, and schedules faults from the end of the pause", async () => {
    const { store, start, poll, sent } = await setUp("r1-r2", { startsPaused: true });
    await store.setFaults({
      rules: [{ kind: "tick-loss", rate: 1, robots: [r1], untilMs: 600_000 }],
    });
    await store.redis.hincrbyfloat(store.keys.run, "startedAtMs", -600_000);
    const unpause = vi.spyOn(GroupMembers.prototype, "unpause");
    const group = await start();
    group.tick();
    expect(sent).toEqual([]);
    await store.unpause();
    await poll(2);
    group.tick();
    expect(sent).toMatchObject([{ from: r2 }]);
    expect(unpause).toHaveBeenCalledOnce();
  });

  test("adds a robot that joins to its peers, once", async () => {
    const { store, start, poll, sent } = await setUp("r1", { robots: 1 });
    const group = await start();
    const setPeers = vi.spyOn(GroupNetwork.prototype, "setPeers");
    await store.addRobot(robotId("guest"), { host: "h", pid: 1, generation: 1, state: "running" });
    await poll(2);
    group.tick();
    expect(sent).toMatchObject([{ to: "guest" }]);
    expect(setPeers).toHaveBeenCalledOnce();
  });

  test("applies each fault plan once, and warns once about an invalid one", async () => {
    const { store, start, poll, logs } = await setUp();
    const setPlan = vi.spyOn(GroupNetwork.prototype, "setPlan");
    const setFaults = vi.spyOn(GroupMembers.prototype, "setFaults");
    await start();
    await store.setFaults(LOSSY);
    await poll(2);
    await store.redis.hset(store.keys.faults, { version: "edited", plan: "{" });
    await poll(2);
    expect(setPlan.mock.calls).toEqual([[{ rules: [] }], [LOSSY]]);
    expect(setFaults).toHaveBeenCalledOnce();
    expect(logs).toMatchObject([{ event: "plan-refused", version: "edited" }]);
  });

  test("tells the claimant about complete and killed robots", async () => {
    const { start, poll, deliver } = await setUp("r1-r2");
    const polls = vi.spyOn(GroupClaimant.prototype, "poll");
    const remove = vi.spyOn(GroupClaimant.prototype, "remove");
    const group = await start();
    deliver(r1, ALL_WORDS);
    await poll();
    group.execute({ command: "kill", robot: r1 });
    expect(polls.mock.calls).toEqual([[0], [1]]);
    expect(remove.mock.calls).toMatchObject([[{ id: r1 }]]);
  });

  test("starts no poll while the previous one is unanswered", async () => {
    const { store, start, poll } = await setUp();
    await start();
    const polls = vi.spyOn(store, "poll").mockReturnValue(new Promise(() => {}));
    await poll(2);
    expect(polls).toHaveBeenCalledOnce();
  });
});

describe("data loss", () => {
  test("writes back its shares, roster entry, generations and claim", async () => {
    const { store, start, poll } = await setUp("r1-r4");
    const { redis, keys } = store;
    const reassert = vi.spyOn(GroupClaimant.prototype, "reassert");
    const fetch = vi.spyOn(GroupMembers.prototype, "fetchMissingShares");
    await store.nextGeneration(r2, 6);
    await start();
    await redis.del(keys.run, keys.generations);
    await poll(2);
    expect((await store.poll()).state).toBe("running");
    expect(await store.rosterEntry(robotId("r1-r4"))).toMatchObject({ pid: process.pid });
    expect(await redis.hgetall(keys.generations)).toEqual({ "r1-r4": "1", r2: "7" });
    expect(reassert).toHaveBeenCalledOnce();
    expect(fetch).toHaveBeenCalledOnce();
    await redis.del(keys.run, keys.shares);
    await poll();
    expect(await redis.hlen(keys.shares)).toBe(4);
  });

  test("looks for missing shares after the pieces change, until one attempt succeeds", async () => {
    const { store, start, poll } = await setUp();
    const first = Promise.withResolvers<void>();
    const fetch = vi
      .spyOn(GroupMembers.prototype, "fetchMissingShares")
      .mockReturnValueOnce(first.promise);
    await start();
    expect(fetch).not.toHaveBeenCalled();
    await store.redis.hdel(store.keys.shares, r2);
    await poll(2);
    expect(fetch).toHaveBeenCalledOnce();
    first.reject(new Error("timed out"));
    await poll(2);
    expect(fetch).toHaveBeenCalledTimes(2);
  });
});

describe("ending", () => {
  test.each(["stopped", "superseded"])("ends when it is %s", async (kind) => {
    const { store, start, poll, ends } = await setUp();
    await start();
    expect(ends).toEqual([]);
    await (kind === "stopped" ? store.end("won") : store.nextGeneration(r1, 1));
    await poll();
    expect(ends).toMatchObject([{ kind }]);
  });

  test("fails once Redis has been silent for the run's timeout", async () => {
    const { store, start, poll, ends } = await setUp("r1", { timeoutMs: 2 * POLL_MS });
    await start();
    await poll();
    const error = new Error("timed out");
    vi.spyOn(store, "poll").mockRejectedValue(error);
    await poll(2);
    expect(ends).toEqual([]);
    await poll();
    expect(ends).toEqual([{ kind: "failed", error }]);
  });

  test.each([
    ["r1", [{ kind: "panic" }], []],
    ["r1-r2", [], [{ robot: r1, reason: "invariant violated" }]],
  ])("a forged word ends only the robot that received it in %s", async (name, expected, deaths) => {
    const { start, poll, ends, deliver, reported } = await setUp(name);
    await start();
    deliver(r1, FORGED_WORDS);
    await poll(2);
    expect(ends).toMatchObject(expected);
    expect(await reported("invariant-violated")).toMatchObject([{ robot: r1 }]);
    expect(await reported("died")).toMatchObject(deaths);
  });
});
