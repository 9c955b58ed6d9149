/** Tests when a host blames its machine for failures, and which of them it reports. */
import { expect, test } from "vitest";

import { RobotFailures } from "../../../coordinator/policy/robot_failures.ts";
import { robotId } from "../../../lib/ids.ts";

const r1 = robotId("r1");
const r2 = robotId("r2");

test.for([
  ["start", 2, 2, undefined],
  ["crash", 3, 1, 1],
] as const)(
  "a %s failure counts as repeated from occurrence %i on",
  ([kind, times, capacity, capacityAfterJoin]) => {
    const failures = new RobotFailures();
    for (let i = 1; i < times; i++) expect(failures.record(r1, kind, "early", 0)).toBe(false);
    expect(failures.record(r2, kind, "other", 0)).toBe(false);
    expect([failures.pending, failures.provenCapacity([r1, r2])]).toEqual([[], undefined]);
    expect(failures.record(r1, kind, "late", 0)).toBe(true);
    expect(failures.pending).toEqual([{ robot: r1, kind, cause: "late" }]);
    failures.acknowledge(r1);
    expect([failures.pending, failures.provenCapacity([r1, r2])]).toEqual([[], capacity]);
    failures.joined(r1);
    expect(failures.provenCapacity([r1, r2])).toBe(capacityAfterJoin);
  },
);

test("a warning is new if it differs, or if it is about a start and the robot has joined since", () => {
  const failures = new RobotFailures();
  const warn = (text: string): boolean[] => [
    failures.setWarning(r1, "start", text),
    failures.setWarning(r1, "crash", text),
  ];
  expect([warn("a"), warn("a"), warn("b")].flat()).toEqual([true, true, false, false, true, true]);
  failures.joined(r1);
  expect(warn("b")).toEqual([true, false]);
});
