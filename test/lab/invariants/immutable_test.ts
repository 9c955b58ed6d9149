/**
 * Tests the `immutable` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { Immutable } from "../../../lab/invariants/immutable.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import type { IndexedValue } from "../../../robots/secret/write_once_map.ts";
import {
  FakeRobot,
  deliverWords,
  entriesOf,
  violationMessages,
  messageFrom,
  truth,
  wordAt,
} from "./fixtures.ts";

const FORGED = new Uint8Array([1, 2, 3, 4, 5, 6]);

function setup(...knows: number[]) {
  const checker = new Immutable(truth());
  const robot = new FakeRobot(1, knows);
  checker.generationStarted(robot, 0);
  return { checker, robot };
}

/** Delivers an update to `robot`, and calls `act` in place of the robot's merge logic. */
function deliverUpdate(
  checker: Immutable,
  robot: FakeRobot,
  update: readonly IndexedValue[],
  act: () => void,
) {
  const message = messageFrom(0, { update });
  checker.receiving(robot, message);
  act();
  checker.received(robot, message, 3);
}

test("accepts correct words, including duplicates", () => {
  const { checker, robot } = setup(1, 2);
  deliverWords(checker, robot, [0, 1, 5]);
  deliverWords(checker, robot, [0, 1, 5]);
  checker.receiving(robot, messageFrom(0));
  checker.received(robot, messageFrom(0), 4);
  checker.generationEnded(robot, false, 5);
  robot.resetTo(1, 2);
  checker.generationStarted(robot, 6);
  checker.ended([robot], 7);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports no violation when a robot panics after receiving a conflicting word", () => {
  const { checker, robot } = setup(1, 2);
  checker.receiving(robot, messageFrom(0, { update: [{ index: 2, value: FORGED }] }));
  checker.generationEnded(robot, true, 3);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports a robot that starts with a corrupted word", () => {
  const checker = new Immutable(truth());
  const robot = new FakeRobot(1, [4]);
  robot.setBytes(4, FORGED);
  checker.generationStarted(robot, 2);
  expect(checker.violations).toEqual([
    {
      checker: "immutable",
      atMs: 2,
      robot: 1,
      what: "r2 has an invalid word 4: bytes differ from the secret",
    },
  ]);
});

test("reports a received word that is stored with incorrect bytes", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, entriesOf(3, 4), () => {
    robot.learn(3, 4);
    robot.setBytes(4, wordAt(3));
  });
  expect(violationMessages(checker)).toEqual([
    "r2 has an invalid word 4: bytes differ from the secret",
  ]);
});

test("reports a robot that stores a forged word", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, [{ index: 3, value: FORGED }], () => {
    robot.learn(3);
    robot.setBytes(3, FORGED);
  });
  expect(violationMessages(checker)).toEqual([
    "r2 has an invalid word 3: bytes differ from the secret",
  ]);
});

test("reports a robot that receives a conflicting word but does not panic", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, [{ index: 1, value: FORGED }], () => {});
  expect(violationMessages(checker)).toEqual([
    "r2 did not panic on a conflicting value for word 1",
  ]);
});

test.each([
  ["outside a message handler", undefined],
  ["on a valid update", entriesOf(1, 2)],
])("reports a robot that panics %s", (_when, update) => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, [], () => {});
  if (update !== undefined) checker.receiving(robot, messageFrom(0, { update }));
  checker.generationEnded(robot, true, 3);
  expect(violationMessages(checker)).toEqual(["r2 panicked without receiving a conflicting word"]);
});

test("reports a panic as a violation if the only conflict occurred before a restart", () => {
  const { checker, robot } = setup(1);
  checker.receiving(robot, messageFrom(0, { update: [{ index: 1, value: FORGED }] }));
  checker.generationEnded(robot, true, 3);
  checker.generationStarted(robot, 4);
  checker.generationEnded(robot, true, 5);
  expect(violationMessages(checker)).toHaveLength(1);
});

test("reports a word that is marked as known but not stored", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, entriesOf(3), () => robot.known.add(3));
  expect(violationMessages(checker)).toEqual([
    "r2 has an invalid word 3: marked as known but not stored",
  ]);
});

test("reports a violation if a robot receives a word but does not store it", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, entriesOf(3), () => {});
  expect(violationMessages(checker)).toEqual(["r2 has an invalid word 3: received but not stored"]);
});

test("reports a count mismatch when a robot gains an unexpected word", () => {
  const { checker, robot } = setup(1);
  deliverUpdate(checker, robot, entriesOf(3), () => robot.learn(3, 4));
  expect(violationMessages(checker)).toEqual(["r2 reports a word count of 3, but knows 2"]);
});

test("detects a modified word in the end-of-run check", () => {
  const { checker, robot } = setup(1, 2);
  robot.setBytes(2, FORGED);
  checker.ended([robot], 9);
  expect(violationMessages(checker)).toEqual([
    "r2 has an invalid word 2: bytes differ from the secret",
  ]);
});

test("the final check reports a word that is stored but not marked as known", () => {
  const { checker, robot } = setup(1, 2);
  robot.setBytes(6, wordAt(6));
  checker.ended([robot], 9);
  expect(violationMessages(checker)).toEqual([
    "r2 has an invalid word 6: stored but not marked as known",
  ]);
});

test("skips crashed robots in the final check", () => {
  const { checker, robot } = setup(1, 2);
  checker.generationEnded(robot, false, 3);
  robot.setBytes(2, FORGED);
  checker.ended([robot], 9);
  expect(violationMessages(checker)).toEqual([]);
});

test("detects a robot that starts with an incorrect word count", () => {
  const checker = new Immutable(truth());
  const robot = new FakeRobot(1);
  robot.known = new (class extends Bitset {
    override get count(): number {
      return 5;
    }
  })(8);
  robot.learn(1, 2);
  checker.generationStarted(robot, 0);
  expect(violationMessages(checker)).toEqual(["r2 reports a word count of 5, but knows 2"]);
});

test("detects an incorrect word count at the end of the run", () => {
  const { checker, robot } = setup(1, 2);
  robot.known = new (class extends Bitset {
    override get count(): number {
      return 3;
    }
  })(8);
  robot.learn(1, 2);
  checker.ended([robot], 9);
  expect(violationMessages(checker)).toEqual(["r2 reports a word count of 3, but knows 2"]);
});

test("does not loop forever if a buggy bitset keeps returning the same index", () => {
  const checker = new Immutable(truth());
  const robot = new FakeRobot(1);
  robot.known = new (class extends Bitset {
    override nextBeyond(): number {
      return 1;
    }
  })(8);
  robot.learn(1, 2);
  checker.generationStarted(robot, 0);
  expect(violationMessages(checker)).toEqual(["r2 reports a word count of 2, but knows 1"]);
});
