import { expect, test } from "vitest";

import {
  ObstacleDetector,
  type SupervisionState,
} from "../../../coordinator/progress/obstacles.ts";
import { describeDown, describeObstacle } from "../../../coordinator/progress/progress_text.ts";
import { explainTimeout } from "../../../coordinator/results/run_facts.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import { createShares } from "../../../coordinator/lifecycle/shares.ts";
import type { EventOf, HearsayEvent } from "../../../lib/events.ts";
import { type FaultPlan, NO_FAULTS } from "../../../lib/faults/plan.ts";
import { robotId } from "../../../lib/ids.ts";
import { groupNames } from "../../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

const R3 = [robotId("r3")];
const PARTITION: FaultPlan = { rules: [{ kind: "partition", groups: [["r1"]] }] };
const ticked = (robot: string, known: number): EventOf<"ticked"> => ({
  kind: "ticked",
  robot,
  generation: 1,
  known,
  total: 9,
  count: 100,
});
const GONE: HearsayEvent = { kind: "died", robot: "r3", generation: 1, cause: "host-gone" };

/** Diagnoses three robots with three words each, after r1 and r2 have long known `known` words. */
function diagnose(
  known: number[],
  supervision: Partial<SupervisionState>,
  settings: Partial<RunConfig> = {},
  events: HearsayEvent[] = [],
  elapsedMs = 60_000,
) {
  const secret = { ...RUN_CONFIG.secret, wordCount: 9 };
  const config = { ...RUN_CONFIG, robots: 3, copies: 1, secret, ...settings };
  const shares = createShares(
    Array.from({ length: 9 }, () => Uint8Array.of(1)),
    config,
  );
  const tally = new RunTally(groupNames(config), config);
  const detector = new ObstacleDetector({ run: "demo", config, tally, shares });
  for (const event of [ticked("r3", 3), GONE]) tally.apply(event);
  const [, obstacle] = [1000, 1000 + elapsedMs].map((nowMs) => {
    for (const [i, words] of known.entries())
      tally.apply({ ...ticked(`r${i + 1}`, words), atMs: nowMs });
    for (const event of events) tally.apply(event);
    return detector.diagnose(
      { unattended: [], failed: [], plan: NO_FAULTS, ...supervision },
      nowMs,
    );
  });
  return obstacle;
}

test("counts only the words that no live robot has learned", () => {
  expect(diagnose([7, 7], { unattended: R3 })).toEqual({
    reason: expect.stringMatching(
      /^r3 is down and no host can take it over; it holds the only copy of 2 words$/,
    ),
    remedy: expect.stringContaining("host demo"),
    isFatal: false,
  });
});

test("finds no obstacle if a live robot has the whole secret, unless the run waits for all", () => {
  expect(diagnose([9, 7], { unattended: R3 })).toBeUndefined();
  expect(diagnose([9, 9], { failed: R3 })).toBeUndefined();
  expect(diagnose([9, 9], { unattended: R3, waitsForAll: true })?.isFatal).toBe(false);
  expect(diagnose([9, 9], { failed: R3, waitsForAll: true })?.isFatal).toBe(true);
});

test("gives up on a failed robot's words only once the others have exchanged theirs", () => {
  const reason = "r3 has used up its restarts; it holds the only copy of 3 words";
  expect(diagnose([6, 6], { failed: R3 })).toEqual({ reason, isFatal: true });
  expect(diagnose([6, 5], { failed: R3 })).toEqual({ reason, isFatal: false });
  expect(diagnose([6, 6], { failed: R3, plan: PARTITION })).toEqual({ reason, isFatal: false });
});

test("names the faults if gossip stalls although every word is available", () => {
  const obstacle = diagnose([6, 6], { unattended: R3, plan: PARTITION }, { copies: 2 });
  // The stall may pass, so the views must not say that the run cannot finish.
  expect(describeObstacle(obstacle!)).toMatch(
    /^no progress: the robots have stopped learning words \(faults: .*r1/,
  );
});

test("does not take the upload of a declared size for a stall", () => {
  const [short, long] = [1000, 60_000].map((declaredUploadMsMax) =>
    diagnose([6, 6], {}, {}, [
      { kind: "measured", robot: "r1", generation: 1, declaredUploadMsMax },
    ]),
  );
  expect([short?.cause, long]).toEqual(["no-progress", undefined]);
});

test("does not count the words that a robot other than the best one has learned", () => {
  const [none, all] = [Uint8Array.of(0, 0), Uint8Array.of(0xff, 1)].map((bitset) =>
    diagnose([6, 6], { unattended: R3, plan: PARTITION }, {}, [
      { ...ticked("r2", 6), atMs: 60_000, knownWords: { robot: "r2", count: 6, bitset } },
    ]),
  );
  expect(none?.reason).toContain("the only copy of 3 words");
  expect(all?.cause).toBe("no-progress");
});

test("names a process that has stopped reporting", () => {
  const frozen = { ...ticked("r2", 3), count: 0, atMs: 0 };
  expect(diagnose([3], {}, {}, [frozen])?.reason).toContain("(r2 has stopped reporting; faults");
  expect(
    diagnose([9], {}, {}, [frozen, { kind: "winner", robot: "r2", generation: 1, atMs: 0 }])
      ?.reason,
  ).toBe("r2 has stopped reporting; r2 has won but has not written the file");
});

test("needs the robot that holds the winner key, although others have the whole secret", () => {
  const claimant = R3[0];
  expect(diagnose([9, 9], { unattended: R3, claimant })).toEqual({
    reason: expect.stringMatching(/^r3 is down .*; r3 has won but has not written the file$/),
    remedy: expect.stringContaining("host demo"),
    isFatal: false,
  });
  expect(diagnose([9, 9], { failed: R3, claimant })?.isFatal).toBe(true);
  expect(diagnose([9, 9], { failed: R3, claimant: robotId("r1") })).toBeUndefined();
});

test("does not blame the remaining faults for a stall right after a partition heals", () => {
  const config = { ...RUN_CONFIG, robots: 1 };
  const tally = new RunTally(groupNames(config), config);
  const detector = new ObstacleDetector({ run: "demo", config, tally, shares: new Map() });
  const isStalled = [PARTITION, PARTITION, NO_FAULTS, NO_FAULTS].map((plan, i) => {
    tally.apply(ticked("r1", 3));
    return detector.diagnose({ unattended: [], failed: [], plan }, i * 60_000) !== undefined;
  });
  expect(isStalled).toEqual([false, true, false, true]);
});

test("the timeout message names the obstacle, or else the robots that are down", () => {
  const tally = new RunTally(["r3"]);
  for (const event of [ticked("r3", 9), GONE]) tally.apply(event);
  expect(explainTimeout(tally, 5)).toMatch(/0 of 1 robots knew every word; r3 is down$/);
  tally.apply({ kind: "stuck", robot: "", reason: "a cause", remedy: "add a host" });
  expect(explainTimeout(tally, 5)).toMatch(/knew every word; a cause$/);
});

test("waits a second before it counts missing words, and five before it reports a stall", () => {
  const isFound = (supervision: Partial<SupervisionState>) => (elapsedMs: number) =>
    diagnose([6, 6], supervision, {}, [], elapsedMs) !== undefined;
  expect([999, 1000].map(isFound({ unattended: R3 }))).toEqual([false, true]);
  expect([4999, 5000].map(isFound({}))).toEqual([false, true]);
  expect(diagnose([6, 6], { failed: R3 }, {}, [], 4999)?.isFatal).toBe(false);
});

test("reports a stall only after every robot has started and has had 20 rounds", () => {
  const reasons = [29, 30].map((count) => {
    const events = ["r1", "r2"].map((robot) => ({ ...ticked(robot, 6), count, atMs: 60_000 }));
    return diagnose([], {}, {}, events)?.reason;
  });
  expect(reasons).toEqual([undefined, "the robots have stopped learning words (faults: none)"]);
  expect(diagnose([6], {})).toBeUndefined();
});

test("reports a stall despite a complete robot only if the run waits for all", () => {
  expect(diagnose([9, 6], {})).toBeUndefined();
  expect(diagnose([9, 6], { waitsForAll: true })?.isFatal).toBe(false);
  expect(diagnose([9, 9, 9], { waitsForAll: true })).toBeUndefined();
});

test("does not need a robot that joined later", () => {
  const joined = [robotId("r4")];
  expect(
    diagnose([9, 9, 9], { failed: joined, unattended: joined, waitsForAll: true }),
  ).toBeUndefined();
});

test("gives up if all robots have failed, but not while another one waits for a host", () => {
  const all = ["r1", "r2", "r3"].map((name) => robotId(name));
  expect(diagnose([], { failed: all })).toEqual({
    reason: "r1, r2, r3 have used up their restarts; they hold the only copy of 9 words",
    isFatal: true,
  });
  expect(diagnose([6, 6], { failed: R3, unattended: all.slice(0, 1) })?.isFatal).toBe(false);
});

test("tells a paused queue and a robot that never started from a lost host", () => {
  expect(diagnose([6, 6], { unattended: R3, isQueuePaused: true })).toEqual({
    reason: expect.stringMatching(/^the supervision queue is paused, so r3 cannot start; /),
    isFatal: false,
  });
  expect(diagnose([3], { unattended: [robotId("r2")] })?.reason).toMatch(
    /^r2 has not started and no host has room for it; /,
  );
});

test("does not need a winner that has written the file or can lose the winner key", () => {
  const lost = { failed: R3, claimant: R3[0] };
  const plan: FaultPlan = { rules: [{ kind: "store-amnesia", everyMs: 1000 }] };
  expect(diagnose([9, 9], lost, {}, [{ kind: "written", robot: "r3" }])).toBeUndefined();
  expect(diagnose([9, 9], { ...lost, plan })).toBeUndefined();
  expect(diagnose([9, 9], { failed: R3 }, {}, [{ kind: "winner", robot: "r3" }])).toBeUndefined();
});

test("names the error of a robot that cannot start, until it does", () => {
  const error: HearsayEvent = {
    kind: "warning",
    robot: "r3",
    cause: "cannot-start",
    reason: "cannot start on host a: oops",
  };
  expect(diagnose([6, 6], { failed: R3 }, {}, [error])?.reason).toMatch(/; r3 cannot .*: oops$/);
  const tally = new RunTally(["r3"]);
  tally.apply(error);
  expect(explainTimeout(tally, 5)).toMatch(/; r3 cannot start on host a: oops$/);
  tally.apply(ticked("r3", 1));
  expect(explainTimeout(tally, 5)).not.toContain("oops");
});

test("reports no stall while the robots keep learning words", () => {
  const config = { ...RUN_CONFIG, robots: 1 };
  const tally = new RunTally(groupNames(config), config);
  const detector = new ObstacleDetector({ run: "demo", config, tally, shares: new Map() });
  const isStalled = [3, 4, 4, 5].map((known, i) => {
    tally.apply(ticked("r1", known));
    return (
      detector.diagnose({ unattended: [], failed: [], plan: NO_FAULTS }, i * 60_000) !== undefined
    );
  });
  expect(isStalled).toEqual([false, false, true, false]);
});

const LOADING: HearsayEvent = {
  kind: "hindered",
  robot: "r3",
  generation: 2,
  cause: "loading",
  reason: "is loading its share: 5% of 2 MB",
};

test.for<[HearsayEvent, boolean, string?]>([
  [ticked("r3", 0), true],
  [{ kind: "restarted", robot: "r3" }, true],
  [ticked("r3", 3), false],
  [GONE, false, "r3 is down"],
])("tells a robot that loads its share from one that is down (%#)", ([next, isLoading, down]) => {
  const tally = new RunTally(["r3"]);
  for (const event of [GONE, LOADING, { ...next, generation: 2 }]) tally.apply(event);
  expect([tally.isLoading("r3"), describeDown(tally)]).toEqual([isLoading, down]);
});

test.for([
  [65_536, 12_000],
  [1_000_000, 30_000],
] as const)("gives words of %i bytes %i ms to arrive", ([wordBytes, stallMs]) => {
  const secret = { ...RUN_CONFIG.secret, wordCount: 9, bytes: 9 * wordBytes };
  expect(diagnose([6, 6], {}, { secret }, [], stallMs - 1)).toBeUndefined();
  expect(diagnose([6, 6], {}, { secret }, [], stallMs)).toBeDefined();
});

test("the timeout message counts the restarts, unless there is an obstacle", () => {
  const tally = new RunTally(["r3"]);
  tally.apply({ ...ticked("r3", 9), generation: 2 });
  expect(explainTimeout(tally, 5)).toMatch(/word; robots lost their words in 1 restart$/);
  tally.apply({ kind: "stuck", robot: "", reason: "a cause" });
  expect(explainTimeout(tally, 5)).toMatch(/word; a cause$/);
});

test.for([
  { isHeldUp: true },
  { isHeldUp: false, restarts: 15 },
  { isHeldUp: false, robotsComplete: 1000 },
  { isHeldUp: false, robotsComplete: 900, restarts: 1000 },
  { isHeldUp: false, elapsedMs: 10_000 },
  { isHeldUp: false, waitForAll: false },
])("says when restarts hold up --wait-for-all: %j", (situation) => {
  const { restarts = 16, robotsComplete = 995, elapsedMs = 30_000, waitForAll = true } = situation;
  const config = { ...RUN_CONFIG, robots: 1000, robotsPerProcess: 1000, waitForAll };
  const tally = new RunTally(groupNames(config), config);
  const detector = new ObstacleDetector({ run: "demo", config, tally, shares: new Map() });
  const supervision = { unattended: [], failed: [], plan: NO_FAULTS, waitsForAll: waitForAll };
  tally.apply({ ...ticked("r1-r1000", 8), robotsStarted: 1000, robotsComplete });
  detector.diagnose(supervision, 0);
  for (let i = 1; i <= restarts; i++)
    tally.apply({ kind: "restarted", robot: `r${i}`, generation: 2 });
  expect(detector.diagnose(supervision, elapsedMs)?.reason.includes("die faster") ?? false).toBe(
    situation.isHeldUp,
  );
});

test("no longer needs every robot once the barrier of --wait-for-all has opened", () => {
  const supervision = { failed: R3, waitsForAll: false };
  expect(diagnose([9, 9], supervision, { waitForAll: true })).toBeUndefined();
});

test("lists --kill-every among the faults of a stall", () => {
  expect(diagnose([6, 6], {}, { killEveryMs: 1000 })?.reason).toContain(
    "(faults: kill a robot every 1 s)",
  );
});
