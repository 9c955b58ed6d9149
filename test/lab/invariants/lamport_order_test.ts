/**
 * Tests the `lamport_order` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { LamportOrder } from "../../../lab/invariants/lamport_order.ts";
import { FakeRobot, violationMessages, messageFrom, truth } from "./fixtures.ts";

function setup() {
  const checker = new LamportOrder(truth());
  const a = new FakeRobot(0);
  const b = new FakeRobot(1);
  checker.generationStarted(a);
  checker.generationStarted(b);
  const sends = (robot: FakeRobot, lamport: number) =>
    checker.sent(robot, 2, messageFrom(robot.index, { lamport }), lamport);
  const receives = (robot: FakeRobot, lamport: number) =>
    checker.receiving(robot, messageFrom(2, { lamport }));
  return { checker, a, b, sends, receives };
}

test("accepts increasing Lamport timestamps and allows a reset when a robot restarts", () => {
  const { checker, a, b, sends, receives } = setup();
  sends(a, 1);
  sends(a, 3);
  receives(a, 10);
  receives(a, 2);
  sends(a, 11);
  sends(b, 1);
  checker.generationStarted(a);
  sends(a, 1);
  expect(violationMessages(checker)).toEqual([]);
});

test.each([
  ["repeated", [4, 4], 4],
  ["decreasing", [4, 3], 4],
  ["zero", [0], 0],
])("reports a %s timestamp: %j", (_what, stamps, highest) => {
  const { checker, a, sends } = setup();
  for (const stamp of stamps) sends(a, stamp);
  const last = stamps.at(-1)!;
  expect(checker.violations).toEqual([
    {
      checker: "lamport_order",
      atMs: last,
      robot: 0,
      what: `r1 must send a Lamport timestamp greater than ${highest}, got ${last}`,
    },
  ]);
});

test("reports a reply whose timestamp does not exceed the request's", () => {
  const { checker, a, sends, receives } = setup();
  sends(a, 1);
  receives(a, 9);
  sends(a, 9);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("allows the clock to saturate at its maximum but not to wrap around", () => {
  const { checker, a, sends, receives } = setup();
  receives(a, 0xffff_ffff);
  sends(a, 0xffff_ffff);
  expect(violationMessages(checker)).toEqual([]);
  sends(a, 7);
  expect(violationMessages(checker)).toHaveLength(1);
});
