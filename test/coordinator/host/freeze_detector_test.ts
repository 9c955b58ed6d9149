import { expect, test } from "vitest";

import {
  activityOf,
  FreezeDetector,
  type ProcessActivity,
} from "../../../coordinator/host/freeze_detector.ts";
import { REQUIRES_LINUX } from "../../support/requirements.ts";

function waitingFor(state: string, cpuMs: number): ProcessActivity {
  return { state: "S", cpuMs: 500, helpers: { state, cpuMs } };
}

test.for<[string, (check: number) => ProcessActivity, number]>([
  ["stopped", () => ({ state: "T", cpuMs: 500 }), 10],
  ["blocked, waking briefly", (check) => ({ state: "S", cpuMs: 10 * check }), 10],
  ["on a hung file system", () => ({ state: "D", cpuMs: 500 }), 10],
  ["looping", (check) => ({ state: "R", cpuMs: 1000 * check }), 11],
  ["looping while the host is paused", (check) => ({ state: "R", cpuMs: 60_000 * check }), 11],
  ["getting a fifth of a core", (check) => ({ state: "R", cpuMs: 200 * check }), 51],
  ["swapping", (check) => ({ state: "D", cpuMs: 100 * check }), 91],
  ["waiting for a core", () => ({ state: "R", cpuMs: 500 }), -1],
  ["blocked beside idle threads", () => waitingFor("S", 500), 10],
  ["waiting for a thread with a fifth of a core", (check) => waitingFor("R", 200 * check), 51],
  ["waiting for a thread that loops", (check) => waitingFor("R", 1000 * check), 11],
  ["on an idle machine without /proc", () => ({ loadPerCore: 0 }), 20],
  ["on a busy machine without /proc", () => ({ loadPerCore: 8 }), 80],
])("counts the silence of a process that is %s", ([, activityAt, firstFrozenCheck]) => {
  let reads = 0;
  const detector = new FreezeDetector(() => activityAt(++reads));
  for (let round = 0; round < 2; round++) {
    const verdicts = Array.from({ length: 200 }, () => detector.check());
    expect(verdicts.indexOf(true)).toBe(firstFrozenCheck);
    detector.reset();
  }
});

test("reads the state and CPU time of a process", REQUIRES_LINUX, () => {
  const { user, system } = process.threadCpuUsage();
  expect(activityOf(process.pid)).toMatchObject({
    state: "R",
    cpuMs: expect.closeTo((user + system) / 1000, -2),
  });
});

test("falls back to the machine's load if /proc has no such process", () => {
  expect(activityOf(0)).toEqual({ loadPerCore: expect.any(Number) });
});

test.each([
  [100_000, 10],
  [500_000, 50],
])("a group of %i robots may be silent for %i s", (robots, seconds) => {
  const detector = new FreezeDetector(() => ({ state: "S", cpuMs: 0 }), robots);
  expect(Array.from({ length: 60 }, () => detector.check()).indexOf(true)).toBe(seconds);
});
