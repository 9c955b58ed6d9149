/** Tests when a host blames its machine for failures, and which of them it reports. */
import { describe, expect, test } from "vitest";

import { RobotFailures } from "../../../coordinator/policy/robot_failures.ts";
import { robotId } from "../../../lib/ids.ts";

const r1 = robotId("r1");
const r2 = robotId("r2");

function setUp() {
  let nowMs = 0;
  const failures = new RobotFailures(() => nowMs);
  /** Advances the clock until the host accepts robots again, and returns the seconds that it took. */
  const outlastBlame = (): number => {
    const startMs = nowMs;
    while (failures.provenCapacity([]) !== undefined && nowMs - startMs < 1e7) nowMs += 1000;
    return (nowMs - startMs) / 1000;
  };
  return { failures, outlastBlame, advance: (ms: number) => (nowMs += ms) };
}

describe.for([
  ["start", 2, 2, undefined],
  ["crash", 3, 1, 1],
] as const)("a %s failure", ([kind, times, capacity, capacityAfterJoin]) => {
  test(`counts as repeated from occurrence ${times} on`, () => {
    const { failures } = setUp();
    for (let i = 1; i < times; i++) expect(failures.record(r1, kind)).toBe(false);
    expect(failures.record(r2, kind)).toBe(false);
    expect(failures.provenCapacity([r1, r2])).toBeUndefined();
    expect(failures.record(r1, kind)).toBe(true);
    expect(failures.provenCapacity([r1, r2])).toBe(capacity);
    failures.joined(r1);
    expect(failures.provenCapacity([r1, r2])).toBe(capacityAfterJoin);
  });

  test("counts for two minutes", () => {
    const { failures, advance } = setUp();
    const intervalMs = 120_000 / (times - 1);
    for (let i = 0; i < 10; i++) {
      advance(intervalMs);
      expect(failures.record(r1, kind)).toBe(false);
    }
    advance(intervalMs - 1);
    expect(failures.record(r1, kind)).toBe(true);
  });

  test("blames the host for twice as long after each failed trial, until it has recovered", () => {
    const { failures, advance, outlastBlame } = setUp();
    const fail = (): number => {
      for (let i = 0; i < 5; i++) failures.record(r1, kind);
      return outlastBlame();
    };
    expect(Array.from({ length: 7 }, fail)).toEqual([20, 40, 80, 160, 320, 600, 600]);
    failures.setWarning(r1, kind, "same");
    advance(120_000);
    expect([fail(), failures.setWarning(r1, kind, "same")]).toEqual([20, true]);
  });
});

test("a warning is new if it differs, or if it is about a start and the robot has joined since", () => {
  const { failures } = setUp();
  const warn = (text: string): boolean[] => [
    failures.setWarning(r1, "start", text),
    failures.setWarning(r1, "crash", text),
  ];
  expect([warn("a"), warn("a"), warn("b")].flat()).toEqual([true, true, false, false, true, true]);
  failures.joined(r1);
  expect(warn("b")).toEqual([true, false]);
});
