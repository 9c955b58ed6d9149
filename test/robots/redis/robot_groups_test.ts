/**
 * Tests the division of robots into groups.
 *
 * @module
 */
import { expect, test } from "vitest";
import {
  groupAt,
  groupIndex,
  groupNames,
  groupOf,
  groupSize,
  membersOf,
  batchMs,
  tickOffsetsMs,
  tickPhaseMs,
} from "../../../robots/redis/robot_groups.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { robotId } from "../../../lib/ids.ts";
import { Roster } from "../../../robots/engine/roster.ts";
import { NumberedRoster, slotNames } from "../../../robots/redis/robot_names.ts";

test("names a group of one after its robot and a larger group after its range", () => {
  expect(groupNames({ robots: 2 })).toEqual(["r1", "r2"]);
  expect(groupNames({ robots: 7, robotsPerProcess: 3 })).toEqual(["r1-r3", "r4-r6", "r7"]);
});

test("puts every initial and joining robot into exactly one group", () => {
  for (let robots = 1; robots <= 12; robots++) {
    for (let robotsPerProcess = 1; robotsPerProcess <= 13; robotsPerProcess++) {
      const layout = { robots, robotsPerProcess };
      const groups = groupNames(layout);
      groups.push(groupAt(layout, groups.length), groupAt(layout, groups.length + 1));
      expect(groups.flatMap(membersOf)).toEqual(slotNames(robots + 2 * robotsPerProcess));
      for (const group of groups) {
        for (const name of [group, ...membersOf(group)]) expect(groupOf(layout, name)).toBe(group);
      }
    }
  }
});

test.each(["guest", "r5-r2", "r1-r999999999"])("treats %s as a single robot", (name) => {
  expect(groupSize(name)).toBe(1);
});

test("NumberedRoster behaves like the list of its robots", () => {
  const joined = ["guest", "r13-r14"].map(robotId);
  const names = [...slotNames(12), ...joined.flatMap(membersOf)];
  const numbered = new NumberedRoster(12, joined);
  const listed = new Roster(names);
  expect(Array.from({ length: numbered.size }, (_, i) => numbered.at(i))).toEqual(names);
  expect(numbered.ranges).toEqual(["r1-r12", ...joined]);
  for (const name of [...names, ...["r", "r0", "r01", "r15", "r1x", "r1-r2", "s1"].map(robotId)]) {
    expect(numbered.positionOf(name), name).toBe(listed.positionOf(name));
  }
});

test("finds the index of a group from its name or a member's, and from no other name", () => {
  const layout = { robots: 4, robotsPerProcess: 2 };
  const names = ["r4", "r3-r4", "r5", "guest", "s3"];
  expect(names.map((name) => groupIndex(layout, name))).toEqual([1, 1, 2, -1, -1]);
});

test("finds the group of a range only if it contains the whole range", () => {
  const layout = { robots: 8, robotsPerProcess: 4 };
  expect(["r6-r8", "r4-r5"].map((name) => groupOf(layout, name))).toEqual(["r5-r8", "r4-r5"]);
});

test.each([
  { sources: "r1" },
  { topology: { name: "ring", parameters: {} } },
  { protocol: { name: "rumor", parameters: {}, promisesConvergence: false } },
] as const)("ticks and batches depend neither on grouping nor on numbers with %j", (settings) => {
  const timingOf = (robotsPerProcess: number) => {
    const run = { ...RUN_CONFIG, ...settings, robots: 1000, robotsPerProcess };
    const phasesMs = groupNames(run).flatMap((group) =>
      tickOffsetsMs(run, group).map((offsetMs) => tickPhaseMs(run, group) + offsetMs),
    );
    return { phasesMs, batchMs: batchMs(run) };
  };
  for (const size of [2, 333, 1000]) expect(timingOf(size)).toEqual(timingOf(1));
  const { phasesMs } = timingOf(1);
  const ascents = phasesMs.slice(1).filter((phaseMs, i) => phaseMs > phasesMs[i]!);
  expect(ascents.length / 1000).toBeCloseTo(0.5, 1);
});
