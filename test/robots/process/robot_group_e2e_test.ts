/** Tests in virtual time how a robot process loads and follows its run, and why it ends. */
import { describe, expect, onTestFinished, test, vi } from "vitest";

import type { EventKind } from "../../../lib/events.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { robotId } from "../../../lib/ids.ts";
import { hearsay } from "../../../proto/gen/hearsay.js";
import {
  type GroupEnd,
  RobotGroup,
  type RobotGroupOptions,
} from "../../../robots/process/robot_group.ts";
import { loadProtocol, type ProtocolSource } from "../../../robots/protocols/compile.ts";
import { WinnerClaimant } from "../../../robots/process/parts/winner_claimant.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { groupSize } from "../../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import { encodeUpdate } from "../../../robots/secret/codec.ts";
import { r1, r2 } from "../../cli/fixture.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { advance } from "../../support/virtual_time.ts";
import {
  ALL_WORDS,
  encoded,
  FORGED_WORDS,
  interceptNetwork,
  LARGE_SECRET,
  makeProcess,
} from "./fixture.ts";
import { GroupMembers } from "../../../robots/process/group_members.ts";

const POLL_MS = 250;
const LOSSY: FaultPlan = { rules: [{ kind: "tick-loss", rate: 1 }] };

async function setUp(
  name = "r1",
  config: Partial<RunConfig> = {},
  protocolSource?: ProtocolSource,
) {
  const { store, context, network, logs, count } = await makeProcess(name, {
    robotsPerProcess: groupSize(name),
    ...config,
  });
  const { redis, keys } = store;
  await store.roster.nextGeneration(context.group);
  const ends: GroupEnd[] = [];
  const dir = tempDirectory();
  const createNetwork = vi.fn<RobotGroupOptions["createNetwork"]>(() => network);
  const load = (generation = 1) =>
    RobotGroup.load({ ...context, generation, createNetwork, host: "here", dir, protocolSource });
  return {
    ...interceptNetwork(network),
    network,
    reporter: () => createNetwork.mock.lastCall![0].reporter,
    store,
    logs,
    count,
    ends,
    load,
    start: async (generation = 1) => {
      const group = await load(generation);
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
  test("stops at once if the attempt is lost, and writes nothing back", async () => {
    const { store, start, ends } = await setUp();
    const { run, shares } = store.keys;
    await store.redis.del(run, shares);
    await start();
    expect([ends, await store.redis.exists(run, shares)]).toEqual([[{ kind: "stopped" }], 0]);
  });

  test("reports the progress of a slow download", async () => {
    const { store, load, poll, reported } = await setUp();
    vi.spyOn(store.shares, "read").mockImplementation(async (_, options) => {
      for (const progress of ["10%", "20%"]) options!.onProgress!(progress, 0);
      return new Map();
    });
    await load();
    await poll();
    expect(await reported("hindered")).toMatchObject([
      { cause: "loading", reason: "is loading its share: 10%" },
      { cause: "loading", reason: "is loading its share: 20%" },
    ]);
  });

  test("gossips with the initial robots even if no poll succeeds", async () => {
    const { store, start, sent } = await setUp();
    vi.spyOn(store, "poll").mockRejectedValue(markConnectionError(new Error("timed out")));
    (await start()).tick();
    expect(sent).toHaveLength(1);
  });
});

describe("reporting", () => {
  test("reports its start at once and its stop last, and then leaves Redis alone", async () => {
    const { store, start, poll, reported, sent, network } = await setUp("r1-r2");
    const close = vi.spyOn(network, "close");
    const group = await start();
    expect(await reported("started")).toMatchObject([
      { robotsStarted: 2, knownWords: { robot: r1, count: 2 } },
    ]);
    await group.close();
    expect(await reported("stopped")).toMatchObject([{ known: 2, total: 8 }]);
    expect(close).toHaveBeenCalled();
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
    const { store, start, network, reporter } = await setUp(name, { secret: LARGE_SECRET });
    vi.spyOn(network.windows!, "spacingMs", "get").mockReturnValue(spacingMs);
    await start();
    const send = vi.spyOn(reporter(), "send");
    await advance(store.redis, 1200);
    expect(send).toHaveBeenCalledTimes(times);
  });
});

describe("following the run", () => {
  test("outlasts an outage, but fails on a programming error in its polls", async () => {
    const { store, start, poll, ends } = await setUp();
    await start();
    const error = new RangeError("Maximum call stack size exceeded");
    vi.spyOn(store, "poll")
      .mockRejectedValueOnce(markConnectionError(new Error("timed out")))
      .mockRejectedValue(error);
    await poll(2);
    expect(ends).toEqual([{ kind: "failed", error }]);
  });

  test.each([
    ["timer", 1],
    ["bullmq", 0],
  ] as const)("with %s ticks, starts %i rounds by itself per interval", async (ticks, rounds) => {
    const { store, start, sent } = await setUp("r1", { ticks });
    await start();
    await advance(store.redis, 25);
    expect(sent).toHaveLength(rounds);
    await advance(store.redis, 50);
    expect(sent).toHaveLength(2 * rounds);
  });

  test("holds a tick back until time zero, and schedules faults from then", async () => {
    const { store, start, poll, sent } = await setUp("r1-r2", { startsPaused: true });
    await store.faults.set({
      rules: [{ kind: "tick-loss", rate: 1, robots: [r1], untilMs: 600_000 }],
    });
    await store.redis.hincrbyfloat(store.keys.run, "openedAtMs", -600_000);
    const group = await start();
    group.tick();
    await store.start(1000);
    await group.poll();
    expect(sent).toEqual([]);
    await poll(5);
    expect(sent).toMatchObject([{ from: r2 }]);
  });

  test("starts the quiet period at time zero", async () => {
    const config = { startsPaused: true, quietMs: 2000, ticks: "timer" } as const;
    const { store, start, poll, reported } = await setUp("r1", config);
    await store.redis.hset(store.keys.shares, r1, Buffer.from(encodeUpdate(ALL_WORDS)));
    await start();
    await poll(10);
    await store.start();
    await poll(6);
    expect(await reported("quiescent")).toEqual([]);
    await poll(6);
    expect(await reported("quiescent")).toHaveLength(1);
  });

  test("adds a robot that joins to its peers, once", async () => {
    const { store, start, poll, sent, network } = await setUp("r1", { robots: 1 });
    const group = await start();
    const setPeers = vi.spyOn(network, "setPeers");
    await store.roster.add(robotId("guest"), {
      host: "h",
      pid: 1,
      generation: 1,
      state: "running",
    });
    await poll(2);
    group.tick();
    expect(sent).toMatchObject([{ to: "guest" }]);
    expect(setPeers).toHaveBeenCalledOnce();
  });

  test("applies each fault plan once, and warns once about an invalid one", async () => {
    const { store, start, poll, logs, network, sent } = await setUp();
    const setPlan = vi.spyOn(network, "setPlan");
    const group = await start();
    await store.faults.set(LOSSY);
    await poll(2);
    await store.redis.hset(store.keys.faults, { version: "edited", plan: "{" });
    await poll(2);
    expect(setPlan.mock.calls).toEqual([[{ rules: [] }], [LOSSY]]);
    group.tick();
    expect(sent).toEqual([]);
    expect(logs).toMatchObject([{ event: "plan-refused", version: "edited" }]);
  });

  test("keeps a late robot waiting if only the faults of the network change", async () => {
    const { store, start, poll } = await setUp();
    const setFaults = vi.spyOn(GroupMembers.prototype, "setFaults");
    await start();
    const late = { kind: "late-start", delayMs: 60_000 } as const;
    for (const rules of [[late], [{ kind: "loss", rate: 1 } as const, late], [late], []]) {
      await store.faults.set({ rules }, await store.faults.get());
      await poll(2);
    }
    expect(setFaults.mock.calls.map(([faults]) => faults?.options.plan.rules)).toEqual([
      [late],
      undefined,
    ]);
  });

  test("counts complete robots for --wait-for-all until they are killed", async () => {
    const { store, start, poll, deliver } = await setUp("r1-r2", { waitForAll: true });
    const group = await start();
    const count = () => poll().then(() => store.redis.hget(store.keys.complete, "r1-r2"));
    deliver(r1, ALL_WORDS);
    expect(await count()).toBe("1");
    group.execute({ command: "kill", robot: r1 });
    expect(await count()).toBe("0");
  });

  test("starts no poll while the previous one is unanswered", async () => {
    const { store, start, poll } = await setUp();
    await start();
    const polls = vi.spyOn(store, "poll").mockReturnValue(new Promise(() => {}));
    await poll(2);
    expect(polls).toHaveBeenCalledOnce();
  });
});

describe("a protocol", () => {
  const FLOOD = { name: "flood", parameters: {}, promisesConvergence: false };

  test("starts at time zero, without a tick or a poll", async () => {
    const { store, start, sent } = await setUp("r1", { protocol: FLOOD, startsPaused: true });
    const group = await start();
    await store.start(1000);
    await group.poll();
    vi.spyOn(store, "poll").mockReturnValue(new Promise(() => {}));
    expect(sent).toEqual([]);
    await advance(store.redis, 1001);
    expect(sent).toHaveLength(3);
  });

  test.each([
    [false, 3],
    [true, 6],
  ])("whose promise is %s sends %i messages in two generations", async (promises, messages) => {
    const protocol = { ...FLOOD, promisesConvergence: promises };
    const { store, start, sent, poll } = await setUp("r1", { protocol, startsPaused: true });
    // The first process is replaced before time zero, so it does not count.
    await (await start()).close();
    await store.start();
    for (const generation of [2, 3]) {
      const group = await start(generation);
      await poll(5);
      await group.close();
    }
    expect(sent).toHaveLength(messages);
  });

  test("does not publish a share again when one robot of a group restarts", async () => {
    const { start, sent, poll, reported } = await setUp("r1-r2", { protocol: FLOOD });
    (await start()).execute({ command: "kill", robot: r1 });
    await poll(3);
    expect([sent.length, (await reported("restarted")).length]).toEqual([6, 1]);
  });

  test("does not count its own echoed words as redundant", async () => {
    const { start, deliver, reporter } = await setUp("r1-r2", { protocol: FLOOD });
    await start();
    deliver(r2, ALL_WORDS);
    expect(reporter().timeline.samples.at(-1)).toMatchObject({ received: 1, redundantWords: 0 });
  });
});

/** Starts r1, whose words are due after 100 and 500 ms. It is observed every 200 ms. */
async function startObservedStream(report: string) {
  const code = `return {
      start: (robot) => ({ report() { ${report} } }),
      observe: () => ({}),
    };`;
  const source = { name: "count.mjs", sha256: "ab", code };
  const config = {
    protocol: loadProtocol(source.name, {}, source),
    stream: { warmUpMs: 100, everyMs: 100, coolDownMs: 0 },
    gossipMs: 200,
    startsPaused: true,
  };
  const t = await setUp("r1", config, source);
  const append = vi.spyOn(t.store.reports, "append");
  const group = await t.start();
  await t.store.start(1000);
  await group.poll();
  await t.poll(8);
  return { ...t, append };
}

describe("an observer and a stream together", () => {
  test("report the words that have been published by each round", async () => {
    const { store } = await startObservedStream("return robot.known;");
    const [pieces] = (await store.reports.read([r1]))!;
    // The stream ends after 800 ms, which sets the last round.
    expect(pieces!.map(({ reports }) => JSON.parse(reports)[1])).toEqual([
      [],
      [0],
      [0],
      [0, 4],
      [0, 4],
    ]);
  });

  test("both stop when a report fails", async () => {
    const { store, ends, append } = await startObservedStream('throw new Error("bug");');
    expect(ends).toEqual([{ kind: "stopped" }]);
    expect((await store.describe())!.end).toMatchObject({ cause: "protocol-error" });
    expect([append.mock.calls, await store.redis.exists(store.keys.published)]).toEqual([[], 0]);
  });
});

test.each(["r1", "r1-r2"])("%s loses only the messages from before it has loaded", async (name) => {
  const { store, load, network, count } = await setUp(name);
  const inbox = store.keys.inbox(robotId(name), await store.layout());
  const body = Buffer.from(hearsay.v1.Batch.encode({ envelopes: [encoded([])] }).finish());
  const send = () => store.redis.xadd(inbox, "*", "to", r1, "body", body);
  await Promise.all([send(), send()]);
  await load();
  const id = await send();
  vi.spyOn(network, "start").mockRestore();
  const first = Promise.withResolvers<string>();
  network.start((_to, _bytes, source) => {
    first.resolve(source);
    return true;
  });
  expect([await first.promise, count("lost")]).toEqual([id, 2]);
  await network.close();
});

describe("ending", () => {
  test("reports a part that fails to close, and still sends its last events", async () => {
    const { start, reported } = await setUp("r1-r2");
    const close = vi.spyOn(WinnerClaimant.prototype, "close").mockRejectedValue(new Error("bug"));
    onTestFinished(() => close.mockRestore());
    await (await start()).close();
    expect(await reported("warning")).toMatchObject([
      { reason: "cannot close its WinnerClaimant: Error: bug" },
    ]);
    expect(await reported("stopped")).toHaveLength(1);
  });

  test("does not poll a part that it has closed", async () => {
    const group = await (await setUp()).start();
    const poll = vi.spyOn(WinnerClaimant.prototype, "poll");
    onTestFinished(() => poll.mockRestore());
    await Promise.all([group.poll(), group.close()]);
    expect(poll).not.toHaveBeenCalled();
  });

  test.each(["stopped", "superseded"])("ends when it is %s", async (kind) => {
    const { store, start, poll, ends } = await setUp();
    await start();
    expect(ends).toEqual([]);
    await (kind === "stopped" ? store.end({ cause: "won" }) : store.roster.nextGeneration(r1));
    await poll();
    expect(ends).toMatchObject([{ kind }]);
  });

  test.each([
    ["r1", [{ kind: "panic" }], []],
    ["r1-r2", [], [{ robot: r1, cause: "violation" }]],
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
