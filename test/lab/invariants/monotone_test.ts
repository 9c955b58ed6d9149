/**
 * Tests the `monotone` checker.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { Monotone } from "../../../lab/invariants/monotone.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import {
  FakeRobot,
  deliverWords,
  entriesOf,
  violationMessages,
  messageFrom,
  truth,
} from "./fixtures.ts";

function setup(...knows: number[]) {
  const checker = new Monotone(truth());
  const robot = new FakeRobot(0, knows);
  checker.generationStarted(robot, 0);
  return { checker, robot };
}

/** All hooks that inspect a robot's state. */
const HOOKS: Record<string, (checker: Monotone, robot: FakeRobot) => void> = {
  ticking: (checker, robot) => checker.ticking(robot, 7),
  ticked: (checker, robot) => checker.ticked(robot, 7),
  receiving: (checker, robot) =>
    checker.receiving(robot, messageFrom(1, { update: entriesOf(5) }), 7),
  received: (checker, robot) => checker.received(robot, messageFrom(1), 7),
  sent: (checker, robot) => checker.sent(robot, 1, messageFrom(0), 7),
  refused: (checker, robot) => checker.refused(robot, 7),
  done: (checker, robot) => checker.done(robot, 7),
  claimed: (checker, robot) => checker.claimed(robot, "won", 7),
  wrote: (checker, robot) => checker.wrote(robot, new Uint8Array(), 7),
  generationEnded: (checker, robot) => checker.generationEnded(robot, false, 7),
  ended: (checker, robot) => checker.ended([robot], 7),
};

test("accepts a robot that knows only its initial and received words", () => {
  const { checker, robot } = setup(1, 2);
  deliverWords(checker, robot, [0, 2, 7]);
  deliverWords(checker, robot, [0, 2]);
  for (const callHook of Object.values(HOOKS)) callHook(checker, robot);
  robot.resetTo(1, 2);
  checker.generationStarted(robot, 20);
  deliverWords(checker, robot, [5]);
  checker.forgot(0);
  for (const callHook of Object.values(HOOKS)) callHook(checker, robot);
  robot.resetTo();
  checker.generationStarted(robot, 30);
  deliverWords(checker, robot, [1, 2, 3]);
  checker.ended([robot], 40);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports no violation when a robot merges an update before replying", () => {
  const { checker, robot } = setup(1);
  const message = messageFrom(1, { update: entriesOf(3) });
  checker.receiving(robot, message, 0);
  robot.learn(3);
  checker.sent(robot, 1, messageFrom(0), 0);
  checker.received(robot, message, 0);
  expect(violationMessages(checker)).toEqual([]);
});

describe.each(Object.entries(HOOKS))("%s hook", (_name, callHook) => {
  test("reports a robot that loses a word without restarting", () => {
    const { checker, robot } = setup(1, 2);
    robot.resetTo(2, 4);
    callHook(checker, robot);
    expect(checker.violations).toEqual([
      {
        checker: "monotone",
        atMs: 7,
        robot: 0,
        what: "r1 lost word 1 without restarting",
      },
    ]);
  });

  test("reports a robot that knows a word it never received", () => {
    const { checker, robot } = setup(1, 2);
    robot.learn(5);
    callHook(checker, robot);
    expect(violationMessages(checker)).toEqual(["r1 gained word 5 without receiving it"]);
  });
});

test("reports a robot that learns a word it never received", () => {
  const { checker, robot } = setup(1);
  const message = messageFrom(1, { update: entriesOf(2, 4) });
  checker.receiving(robot, message, 0);
  robot.learn(2, 3, 4);
  checker.received(robot, message, 0);
  expect(violationMessages(checker)).toEqual(["r1 gained word 3 without receiving it"]);
});

test("reports a violation if a robot merges only part of an update", () => {
  const { checker, robot } = setup(1);
  const message = messageFrom(1, { update: entriesOf(2, 4) });
  checker.receiving(robot, message, 0);
  robot.learn(2);
  checker.received(robot, message, 0);
  expect(violationMessages(checker)).toEqual(["r1 did not merge word 4 of an update"]);
});

test("reports a robot that gains a word from a message addressed to another robot", () => {
  const { checker, robot } = setup(1);
  const other = new FakeRobot(1, [2]);
  checker.generationStarted(other, 0);
  checker.receiving(robot, messageFrom(2, { update: entriesOf(5) }), 0);
  other.learn(5);
  checker.ticking(other, 0);
  expect(violationMessages(checker)).toEqual(["r2 gained word 5 without receiving it"]);
});

test("reports a robot that gains a word after its message handler has returned", () => {
  const { checker, robot } = setup(1);
  deliverWords(checker, robot, [2]);
  deliverWords(checker, robot, []);
  robot.learn(5);
  checker.ticking(robot, 0);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("reports a violation if a robot panics on a message but still merges a word from it", () => {
  const { checker, robot } = setup(1);
  checker.receiving(robot, messageFrom(1, { update: entriesOf(2, 3) }), 0);
  robot.learn(2);
  checker.generationEnded(robot, true, 0);
  expect(violationMessages(checker)).toEqual(["r1 gained word 2 without receiving it"]);
});

test.each([[[1, 2, 3]], [[1]], [[1, 3]], [[]]])(
  "reports a robot that restarts with words %j instead of its assigned words",
  (words) => {
    const { checker, robot } = setup(1, 2);
    checker.generationEnded(robot, false, 5);
    robot.resetTo(...words);
    checker.generationStarted(robot, 9);
    const [line] = violationMessages(checker);
    expect(line).toMatch(
      /^r1 must start with its share \(words 1, 2\), but started with (no )?word/,
    );
  },
);

test("reports a robot that restarts with words from its deleted share", () => {
  const { checker, robot } = setup(1, 2);
  checker.generationEnded(robot, false, 5);
  checker.forgot(0);
  robot.resetTo(1);
  checker.generationStarted(robot, 9);
  expect(violationMessages(checker)).toEqual([
    "r1 lost its share and must start empty, but knows word 1",
  ]);
});

test("reports a robot that starts with words from its share after the share was deleted", () => {
  const checker = new Monotone(truth());
  checker.forgot(0);
  checker.generationStarted(new FakeRobot(0, [1]), 9);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("reports a violation if a robot's word count is wrong", () => {
  const { checker, robot } = setup(1, 2);
  robot.known = new (class extends Bitset {
    override get count(): number {
      return 7;
    }
  })(8);
  robot.learn(1, 2);
  checker.ticking(robot, 0);
  expect(violationMessages(checker)).toEqual(["r1 reports a word count of 7, but knows 2"]);
});

test("ignores an out-of-range index in an update", () => {
  const { checker, robot } = setup(1);
  const message = messageFrom(1, { update: entriesOf(2, 8) });
  checker.receiving(robot, message, 0);
  robot.learn(2);
  checker.received(robot, message, 0);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports violations that involve the word at index 0", () => {
  const words = [
    [[0, 1], [], [1], "lost word 0 without restarting"],
    [[1], [0, 2], [1, 2], "did not merge word 0 of an update"],
    [[1], [2], [0, 1, 2], "gained word 0 without receiving it"],
    [[0, 1], [2, 3], [1, 2, 3], "lost word 0 without restarting"],
  ] as const;
  for (const [before, update, after, what] of words) {
    const { checker, robot } = setup(...before);
    const message = messageFrom(1, { update: entriesOf(...update) });
    checker.receiving(robot, message, 0);
    robot.resetTo(...after);
    checker.received(robot, message, 0);
    expect(violationMessages(checker)).toEqual([`r1 ${what}`]);
  }
});

test("fails if a restarted robot applies an update that it received before crashing", () => {
  const { checker, robot } = setup(1);
  checker.receiving(robot, messageFrom(1, { update: entriesOf(5) }), 0);
  checker.generationEnded(robot, false, 1);
  checker.generationStarted(robot, 2);
  robot.learn(5);
  checker.ticking(robot, 3);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("skips crashed robots in the final check", () => {
  const { checker, robot } = setup(1);
  checker.generationEnded(robot, false, 1);
  robot.resetTo();
  checker.ended([robot], 2);
  expect(violationMessages(checker)).toEqual([]);
});
