/**
 * Tests the `no_lost_word` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { NoLostWord } from "../../../lab/invariants/no_lost_word.ts";
import {
  FakeRobot,
  deliverWords,
  entriesOf,
  violationMessages,
  messageFrom,
  truth,
} from "./fixtures.ts";

function setup(...shares: number[][]) {
  const checker = new NoLostWord(truth());
  const robots = shares.map((share, index) => new FakeRobot(index, share));
  for (const robot of robots) checker.generationStarted(robot, 0);
  return { checker, robots };
}

test("passes as long as every word is persisted or known to a running robot", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7, 0]);
  for (const robot of robots) checker.generationEnded(robot, false, 1);
  for (const robot of robots) checker.generationStarted(robot, 2);
  // Give another robot an in-memory copy of the words before deleting them.
  deliverWords(checker, robots[1]!, [1, 2]);
  checker.forgot(0, 3);
  checker.generationEnded(robots[0]!, false, 4);
  robots[0]!.resetTo();
  checker.generationStarted(robots[0]!, 5);
  deliverWords(checker, robots[0]!, [1, 2, 3]);
  checker.generationEnded(robots[1]!, false, 6);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports a violation when the only robot that knows a word crashes", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7, 0]);
  deliverWords(checker, robots[1]!, [1, 2]);
  checker.forgot(0, 3);
  checker.generationEnded(robots[0]!, false, 4);
  expect(violationMessages(checker)).toEqual([]);
  checker.generationEnded(robots[1]!, false, 6);
  expect(checker.violations).toEqual([
    {
      checker: "no_lost_word",
      atMs: 6,
      robot: 1,
      what: "the last copy of word 1 disappeared when r2 crashed",
    },
  ]);
});

test("reports the loss of the word at index 0", () => {
  expect(violationMessages(setup([1, 2], [3, 4, 5], [6, 7]).checker)).toEqual([
    "no robot has word 0 after all robots have started",
  ]);
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7]);
  checker.forgot(0, 3);
  checker.generationEnded(robots[0]!, false, 4);
  expect(violationMessages(checker)).toEqual([
    "the last copy of word 0 disappeared when r1 crashed",
  ]);
});

test("reports the deletion of the last persisted copy of a word", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7, 0]);
  checker.generationEnded(robots[1]!, false, 4);
  checker.forgot(1, 5);
  expect(violationMessages(checker)).toEqual([
    "the last copy of word 3 disappeared when r2 lost its share",
  ]);
});

test("counts a word received twice as one copy", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7, 0]);
  deliverWords(checker, robots[1]!, [1]);
  deliverWords(checker, robots[1]!, [1]);
  checker.forgot(0, 3);
  checker.generationEnded(robots[1]!, false, 4);
  checker.generationEnded(robots[0]!, false, 5);
  expect(violationMessages(checker)).toEqual([
    "the last copy of word 1 disappeared when r1 crashed",
  ]);
});

test("a robot does not count as holding a received word until the word is merged", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5], [6, 7, 0]);
  checker.received(robots[1]!, messageFrom(0, { update: entriesOf(0, 1, 2) }));
  checker.forgot(0, 3);
  checker.generationEnded(robots[0]!, false, 5);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("fails if a word is held by no robot once all robots have started", () => {
  const { checker } = setup([0, 1, 2], [3, 4, 5], [7]);
  expect(violationMessages(checker)).toEqual(["no robot has word 6 after all robots have started"]);
});

test("does not report a word as lost until all robots have started", () => {
  const { checker, robots } = setup([0, 1, 2], [3, 4, 5]);
  checker.forgot(1, 1);
  checker.generationEnded(robots[1]!, false, 2);
  expect(violationMessages(checker)).toEqual([]);
  checker.forgot(2, 3);
  expect(violationMessages(checker)).toEqual(["no robot has word 3 after all robots have started"]);
});
