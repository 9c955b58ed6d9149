/**
 * Tests in virtual time which commands FaultNemesis issues for a fault plan.
 *
 * @module
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { FaultNemesis } from "../../../coordinator/nemesis/planned_faults.ts";
import { type ControlCommand, ControlReader } from "../../../coordinator/host/control.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { describeRule } from "../../../lib/faults/describe.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { schedulesOf } from "../../../lib/faults/process_schedule.ts";
import { advance, useVirtualTime } from "../../support/virtual_time.ts";
import { makeRun } from "../../cli/fixture.ts";

const R1 = robotId("r1");
const R2 = robotId("r2");
/** A robot that runs on another host. */
const REMOTE = robotId("remote");
const TICK_MS = 50;
const ENTRY = { host: "h", pid: 1, generation: 1, state: "running" } as const;

/** Starts a fault injector for a run with two running robots and records its commands. */
async function fixture(...rules: Rule[]) {
  const { store } = await makeRun();
  for (const robot of [R1, R2]) await store.roster.set(robot, ENTRY);
  await store.faults.set({ rules });
  const { config } = (await store.describe())!;
  const commands: ControlCommand[] = [];
  const deletedShares: RobotId[] = [];
  useVirtualTime();
  const startedAtMs = monotonicNowMs();
  const nemesis = new FaultNemesis({
    store,
    config,
    elapsedMs: () => monotonicNowMs() - startedAtMs,
    executeLocally: (command) => command.robot !== REMOTE && commands.push(command) > 0,
    onShareDeleted: (robot) => void deletedShares.push(robot),
    onError: (error) => expect.unreachable(String(error)),
  });
  const control = new ControlReader(store.redis, store.keys);
  await control.read();
  onTestFinished(() => nemesis.stop());
  nemesis.start();
  const runFor = async (durationMs: number): Promise<void> => {
    for (let ms = 0; ms < durationMs; ms += TICK_MS) await advance(store.redis, TICK_MS);
  };
  const runUntil = async (check: () => boolean | Promise<boolean>): Promise<void> => {
    while (!(await check())) {
      expect(monotonicNowMs() - startedAtMs, String(check)).toBeLessThan(30_000);
      await runFor(TICK_MS);
    }
  };
  return { nemesis, store, commands, deletedShares, control, runFor, runUntil };
}

test("includes the description of the triggering rule in kill and pause commands", async () => {
  const crash: Rule = { kind: "crash", everyMs: 100, downMs: 70, robots: [R1] };
  const pause: Rule = { kind: "pause", everyMs: 100, forMs: 30, robots: [R2] };
  const { commands, runUntil } = await fixture({ kind: "loss", rate: 1 }, crash, pause);
  await runUntil(() => new Set(commands.map(({ command }) => command)).size === 2);
  const kill = commands.find(({ command }) => command === "kill");
  const stop = commands.find(({ command }) => command === "pause");
  expect(kill).toEqual({ command: "kill", robot: R1, forMs: 70, reason: describeRule(crash) });
  expect(stop).toEqual({ command: "pause", robot: R2, forMs: 30, reason: describeRule(pause) });
});

test("a power-cut rule kills all running robots and skips those that are already down", async () => {
  const { commands, store, runUntil } = await fixture();
  await store.roster.set(R2, { ...ENTRY, state: "restarting" });
  await store.roster.add(robotId("zoe"), ENTRY);
  await store.faults.set({ rules: [{ kind: "power-cut", everyMs: 300, downMs: 9 }] });
  await runUntil(() => commands.length >= 2);
  // The robot that joined after the run started is killed too.
  expect(commands.slice(0, 2).map(({ robot }) => robot)).toEqual([R1, "zoe"]);
});

test("never pauses an already paused robot, and resumes robots when the fault plan changes", async () => {
  const pause: Rule = { kind: "pause", everyMs: 60_000, forMs: 60_000, robots: [R1] };
  const crash: Rule = { kind: "crash", everyMs: 300, downMs: 60_000, robots: [R2] };
  // Each rule fires about once a minute, so use 200 rules to get several pauses within a few
  // seconds.
  const { commands, store, runFor, runUntil } = await fixture(
    crash,
    ...Array.from({ length: 200 }, () => pause),
  );
  await runUntil(() => commands.filter(({ command }) => command === "kill").length >= 3);
  await runUntil(() => commands.some(({ command }) => command === "pause"));
  expect(commands.filter(({ command }) => command === "pause")).toHaveLength(1);
  await store.faults.set({ rules: [] });
  await runUntil(() => commands.filter(({ command }) => command === "resume").length === 2);
  // Both the paused and the killed robot are resumed.
  expect(commands.slice(-2).map(({ robot }) => robot)).toEqual([R1, R2]);
  commands.length = 0;
  await store.faults.set({ rules: [] });
  await runFor(300);
  expect(commands).toEqual([]);
});

test("keeps a robot down if only the faults of the network change", async () => {
  const crash: Rule = { kind: "crash", everyMs: 300, downMs: 60_000, robots: [R2] };
  const { commands, store, runFor, runUntil } = await fixture(crash);
  await runUntil(() => commands.length > 0);
  await store.faults.set({ rules: [{ kind: "loss", rate: 0.5 }, crash] }, await store.faults.get());
  await runFor(600);
  expect(commands.filter(({ command }) => command === "resume")).toEqual([]);
  await store.faults.set({ rules: [] }, await store.faults.get());
  await runFor(600);
  expect(commands.at(-1)).toEqual({ command: "resume", robot: R2 });
});

test("deletes a robot's share of the secret only if other copies exist", async () => {
  const rule: Rule = { kind: "crash-amnesia", everyMs: 100, downMs: 5000, robots: [R1] };
  const { commands, store, deletedShares, runFor, runUntil } = await fixture(rule);
  // Wait for the rule to fire at least twice. The robot's share of the secret must not be deleted,
  // because no other robot has its words.
  await runFor(300);
  expect(await store.redis.hlen(store.keys.shares)).toBe(2);
  const share = (await store.shares.read([R1])).get(R1)!;
  await store.redis.hset(store.keys.shares, "r3", Buffer.from(share));
  await runUntil(() => deletedShares.length > 0);
  expect(deletedShares[0]).toBe(R1);
  await runUntil(async () => (await store.shares.read([R1])).get(R1) === undefined);
  const reason = describeRule(rule);
  expect(commands[0]).toEqual({ command: "kill", robot: R1, forMs: 5000, forget: true, reason });
  await store.faults.set({ rules: [] });
  await runFor(300);
  expect(commands.at(-1)).toEqual({ command: "resume", robot: R1 });
});

test("a store-amnesia rule deletes the winner key only after a robot has won", async () => {
  const { store, nemesis, runFor, runUntil } = await fixture({
    kind: "store-amnesia",
    everyMs: 100,
  });
  await runFor(300);
  expect(nemesis.deletedClaims).toBe(0);
  await claimWinner(store, { claimant: R1, generation: 1, digest: "d" });
  await runUntil(() => nemesis.deletedClaims === 1);
  expect(await store.redis.exists(store.keys.winner)).toBe(0);
  // Expect one `planned` event and one `faulted` event.
  expect(await store.redis.xlen(store.keys.events)).toBe(2);
});

test("a crash-loop rule kills a robot after each restart, up to the configured number of times", async () => {
  const rule: Rule = { kind: "crash-loop", times: 2, downMs: 40, robots: [R1] };
  const { commands, nemesis, store, runFor, runUntil } = await fixture(rule);
  await runUntil(() => commands.length === 1);
  for (const generation of [2, 3, 4]) {
    await store.roster.set(R1, { ...ENTRY, generation });
    // A duplicate event must not count as another start.
    for (let i = 0; i < 2; i++) nemesis.onEvent({ kind: "started", robot: R1, generation });
    nemesis.onEvent({ kind: "started", robot: R2, generation });
    if (generation < 4) await runUntil(() => commands.length >= generation);
    // A crash loop always kills a robot within this time.
    await runFor(200);
    expect(commands).toHaveLength(Math.min(generation, 3));
  }
  expect(new Set(commands.map(({ robot }) => robot))).toEqual(new Set([R1]));
});

test("issues no commands after stop()", async () => {
  const { nemesis, commands, runFor, runUntil } = await fixture({
    kind: "crash",
    everyMs: 20,
    downMs: 1,
  });
  await runUntil(() => commands.length > 0);
  await nemesis.stop();
  const before = commands.length;
  await runFor(150);
  expect(commands).toHaveLength(before);
});

test("injects each scheduled fault once, and keeps its plan if the next is invalid", async () => {
  const rule: Rule = { kind: "crash", everyMs: 200, downMs: 5000 };
  const { store, commands, runFor } = await fixture(rule);
  await runFor(1000);
  await store.redis.hset(store.keys.faults, { version: "edited", plan: "{" });
  await runFor(1000);
  const { schedule } = schedulesOf({ rules: [rule] }, "test", [R1, R2])[0]!;
  const due = [...schedule.between(0, 2000)];
  expect(commands).toMatchObject(
    due.map(({ robot }) => ({ command: "kill", robot: [R1, R2][robot] })),
  );
});

test("sends the commands for a robot on another host through Redis", async () => {
  const { store, control, runFor } = await fixture({
    kind: "crash",
    everyMs: 100,
    downMs: 5,
    robots: [REMOTE],
  });
  await store.roster.add(REMOTE, ENTRY);
  await runFor(500);
  expect((await control.read())[0]).toMatchObject({ command: "kill", robot: REMOTE });
});

test.each([
  ["nothing changes", 1],
  ["the robot restarts", 0],
  ["the robot is down", 0],
  ["the plan changes", 0],
])("if %s after a start, a crash loop follows with %i kills", async (change, kills) => {
  const rule: Rule = { kind: "crash-loop", times: 1, downMs: 4000, robots: [R1] };
  const { nemesis, store, commands, runFor, runUntil } = await fixture(
    { kind: "loss", rate: 1 },
    rule,
  );
  await runUntil(() => commands.length === 1);
  commands.length = 0;
  nemesis.onEvent({ kind: "started", robot: R1, generation: 2 });
  nemesis.onEvent({ kind: "ticked", robot: R1, generation: 3 });
  if (change === "the robot restarts")
    nemesis.onEvent({ kind: "started", robot: R1, generation: 3 });
  if (change === "the robot is down") await store.roster.set(R1, { ...ENTRY, state: "restarting" });
  if (change === "the plan changes") await store.faults.set({ rules: [] });
  await runFor(4000);
  expect(commands.filter(({ reason }) => reason === describeRule(rule))).toHaveLength(kills);
});

test("a power cut sends one command to each process that it affects", async () => {
  const { commands, store, runFor } = await fixture();
  const groups = ["r1-r500000", "r500001-r1000000"].map(robotId);
  vi.spyOn(store.roster, "slots").mockResolvedValue(groups);
  for (const group of groups) await store.roster.set(group, ENTRY);
  const once = { everyMs: 100, untilMs: 100, downMs: 9 };
  await store.faults.set({ rules: [{ kind: "power-cut", ...once, robots: ["r1-r600000"] }] });
  await runFor(500);
  expect(commands.map(({ robot }) => robot)).toEqual(["r1-r500000", "r500001-r600000"]);
});

test("a resumed nemesis repeats no fault, and knows the effects of the earlier ones", async () => {
  const crash: Rule = { kind: "crash", everyMs: 100, untilMs: 2000, downMs: 60_000, robots: [R2] };
  const loop: Rule = { kind: "crash-loop", times: 1, downMs: 40, robots: [R1] };
  const earlier: Rule[] = [
    { kind: "crash-amnesia", everyMs: 100, downMs: 0 },
    { kind: "store-amnesia", everyMs: 100 },
  ];
  const { nemesis, store, commands, deletedShares, runFor } = await fixture(crash, loop);
  await nemesis.stop();
  await advance(store.redis, 30_000);
  await nemesis.resume();
  nemesis.onEvent({ kind: "planned", robot: "", reason: JSON.stringify({ rules: earlier }) });
  for (const rule of [...earlier, crash])
    nemesis.onEvent({ kind: "faulted", robot: R2, reason: describeRule(rule) });
  for (const generation of [2, 3]) nemesis.onEvent({ kind: "started", robot: R1, generation });
  nemesis.start();
  nemesis.onEvent({ kind: "started", robot: R1, generation: 4 });
  await runFor(300);
  expect([commands, deletedShares, nemesis.deletedClaims]).toEqual([[], [R2], 1]);
  await store.faults.set({ rules: [] });
  await runFor(300);
  expect(commands).toEqual([{ command: "resume", robot: R2 }]);
});

test("injects nothing once its coordinator has been replaced", async () => {
  const { store, commands, runFor } = await fixture({ kind: "crash", everyMs: 100, downMs: 1 });
  vi.spyOn(store, "isReplaced").mockResolvedValue(true);
  await runFor(500);
  expect(commands).toEqual([]);
});
