/**
 * Tests the `premature_winner` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { PrematureWinner } from "../../../lab/invariants/premature_winner.ts";
import { FakeRobot, deliverWords, violationMessages, truth } from "./fixtures.ts";

const ALL = [0, 1, 2, 3, 4, 5, 6, 7];

/** Creates a checker and a robot whose clock is 1,000 ms ahead. */
function setup(...knows: number[]) {
  const checker = new PrematureWinner(truth({ quietMs: 100 }));
  const robot = new FakeRobot(0, knows);
  robot.clockMs = 1000;
  checker.generationStarted(robot);
  /**
   * Runs one tick at local time `clockMs`. If `done` is true, the robot reports that it is done
   * during the tick.
   */
  const tick = (clockMs: number, done = false) => {
    robot.clockMs = clockMs;
    checker.ticking(robot);
    if (done) checker.done(robot, clockMs - 1000);
    checker.ticked(robot, clockMs - 1000);
  };
  return { checker, robot, tick };
}

test("accepts a robot that claims the winner key after the quiet period", () => {
  const { checker, robot, tick } = setup(1, 2);
  tick(1090);
  robot.clockMs = 1095;
  deliverWords(checker, robot, ALL);
  tick(1194);
  deliverWords(checker, robot, ALL);
  tick(1195, true);
  checker.claimed(robot, "won", 200);
  deliverWords(checker, robot, [3]);
  tick(1300);
  checker.claimed(robot, "lost", 301);
  robot.resetTo(1, 2);
  checker.generationStarted(robot);
  robot.clockMs = 2000;
  deliverWords(checker, robot, ALL);
  tick(2100, true);
  checker.claimed(robot, "resumed", 1101);
  expect(violationMessages(checker)).toEqual([]);
});

test("restarts the quiet period after a large backward clock jump", () => {
  const { checker, tick } = setup(...ALL);
  tick(1050);
  tick(400);
  tick(499);
  tick(500, true);
  expect(violationMessages(checker)).toEqual([]);
});

test("after a backward clock jump, fails if a robot reports completion before a full quiet period has passed", () => {
  const { checker, tick } = setup(...ALL);
  tick(400);
  tick(499, true);
  expect(violationMessages(checker)).toEqual([
    "r1 must wait 100 ms after its last new word before reporting done, but waited 99 ms",
  ]);
});

test("fails if a robot reports completion before it has all the words", () => {
  const { checker, tick } = setup(1, 2, 3);
  tick(5000, true);
  expect(checker.violations).toEqual([
    {
      checker: "premature_winner",
      atMs: 4000,
      robot: 0,
      what: "r1 reported done while missing 5 of 8 words",
    },
  ]);
});

test.each([
  ["learning a new word", [1, 2], 1149],
  ["startup", ALL, 1099],
])("fails if a robot reports done too soon after %s", (_name, knows, clockMs) => {
  const { checker, robot, tick } = setup(...knows);
  robot.clockMs = 1050;
  deliverWords(checker, robot, ALL);
  tick(clockMs, true);
  expect(violationMessages(checker)).toEqual([
    "r1 must wait 100 ms after its last new word before reporting done, but waited 99 ms",
  ]);
});

test("fails if a converged robot does not report done after the quiet period", () => {
  const { checker, tick } = setup(...ALL);
  tick(1099);
  tick(1100);
  expect(violationMessages(checker)).toEqual([
    "r1 knows every word and must report done after 100 ms without new words, but has not done so after 100 ms",
  ]);
});

test("fails if a robot reports done twice without restarting", () => {
  const { checker, tick } = setup(...ALL);
  tick(1100, true);
  tick(1200, true);
  expect(violationMessages(checker)).toEqual(["r1 reported done twice without restarting"]);
});

test("fails if a restarted robot claims the winner key before reporting 'done'", () => {
  const { checker, robot, tick } = setup(...ALL);
  tick(1100, true);
  checker.generationStarted(robot);
  checker.claimed(robot, "resumed", 200);
  expect(violationMessages(checker)).toEqual([
    "r1 claimed the winner key before reporting done in this generation",
  ]);
});
