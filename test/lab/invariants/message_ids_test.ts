/**
 * Tests the `message_ids` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { SecretMessage } from "../../../lab/invariants/checker.ts";
import { MessageIds } from "../../../lab/invariants/message_ids.ts";
import { robotId } from "../../../lib/ids.ts";
import { FakeRobot, violationMessages, messageFrom, truth } from "./fixtures.ts";

function setup() {
  const checker = new MessageIds(truth());
  const robot = new FakeRobot(1);
  robot.generation = 3;
  checker.generationStarted(robot, 0);
  const sends = (content: Partial<SecretMessage>, to = 0) =>
    checker.sent(robot, to, messageFrom(1, { generation: 3, ...content }), 4);
  return { checker, robot, sends };
}

test("accepts consecutive sequence numbers that start over after each restart", () => {
  const { checker, robot, sends } = setup();
  for (const seq of [1, 2, 3]) sends({ seq }, seq % 2 === 0 ? 0 : 2);
  robot.generation = 5;
  checker.generationStarted(robot, 9);
  sends({ seq: 1, generation: 5 });
  expect(violationMessages(checker)).toEqual([]);
});

test.each<[string, Partial<SecretMessage>, number, string]>([
  ["a sequence gap", { seq: 3 }, 0, "r2 must use message ID r2-3-2 next, got r2-3-3"],
  ["a duplicate ID", { seq: 1 }, 0, "r2 must use message ID r2-3-2 next, got r2-3-1"],
  [
    "the wrong generation",
    { seq: 2, generation: 2 },
    0,
    "r2 must use message ID r2-3-2 next, got r2-2-2",
  ],
  [
    "the wrong sender",
    { seq: 2, from: robotId("r1") },
    0,
    "r2 must use message ID r2-3-2 next, got r1-3-2",
  ],
  ["the sender as its recipient", { seq: 2 }, 1, "r2 sent message 2 to itself"],
  [
    "an unknown recipient",
    { seq: 2 },
    3,
    "r2 must send only to robots 1 through 3, but sent to robot 4",
  ],
  [
    "a negative recipient index",
    { seq: 2 },
    -1,
    "r2 must send only to robots 1 through 3, but sent to robot 0",
  ],
])("reports a violation for a message with %s", (_name, content, to, what) => {
  const { checker, sends } = setup();
  sends({ seq: 1 });
  sends(content, to);
  expect(checker.violations).toEqual([{ checker: "message_ids", atMs: 4, robot: 1, what }]);
});

test("reports a violation if a robot's first sequence number is not 1", () => {
  const { checker, sends } = setup();
  sends({ seq: 2 });
  expect(violationMessages(checker)).toHaveLength(1);
});

test.each([3, 2])("reports a restart from generation 3 to generation %i", (generation) => {
  const { checker, robot } = setup();
  robot.generation = generation;
  checker.generationStarted(robot, 9);
  expect(violationMessages(checker)).toEqual([
    `r2 must increase its generation on restart, but it went from 3 to ${generation}`,
  ]);
});
