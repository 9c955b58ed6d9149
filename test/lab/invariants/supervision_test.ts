/**
 * Tests the `supervision` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { RESTART_TIMEOUT_MS, Supervision } from "../../../lab/invariants/supervision.ts";
import { FakeRobot, deliverWords, violationMessages, truth } from "./fixtures.ts";

function setup() {
  const checker = new Supervision(truth());
  const robots = [0, 1, 2].map((index) => new FakeRobot(index, [index]));
  for (const robot of robots) checker.generationStarted(robot, 0);
  return { checker, robots, first: robots[0]! };
}

test("passes if every crashed robot restarts in time", () => {
  const { checker, robots, first } = setup();
  checker.generationEnded(first, false, 10);
  // The restart deadline does not apply while faults are being injected.
  checker.generationStarted(first, 10 + 2 * RESTART_TIMEOUT_MS);
  checker.generationEnded(first, true, 30_000);
  checker.healed(40_000);
  checker.generationStarted(first, 40_000 + RESTART_TIMEOUT_MS);
  checker.ended(robots, 60_000);
  expect(violationMessages(checker)).toEqual([]);
});

test("passes if a robot's state is unchanged after it rejects a message", () => {
  const { checker, first } = setup();
  checker.refused(first, 1);
  deliverWords(checker, first, [4, 5]);
  checker.refused(first, 2);
  first.resetTo(0);
  checker.generationEnded(first, false, 3);
  checker.generationStarted(first, 4);
  checker.refused(first, 5);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports a violation if a rejected message changes the robot's state", () => {
  const { checker, first } = setup();
  first.learn(6);
  checker.refused(first, 7);
  expect(checker.violations).toEqual([
    {
      checker: "supervision",
      atMs: 7,
      robot: 0,
      what: "r1 rejected a message, but its state changed from 1 word to 2",
    },
  ]);
});

test("reports a robot that restarts too late", () => {
  const { checker, first } = setup();
  checker.generationEnded(first, false, 10);
  checker.healed(500);
  checker.generationStarted(first, 501 + RESTART_TIMEOUT_MS);
  expect(violationMessages(checker)).toEqual([
    `r1 must restart within ${RESTART_TIMEOUT_MS} ms after faults end, but took ${RESTART_TIMEOUT_MS + 1} ms`,
  ]);
});

test("gives a robot the full restart timeout if it crashes after faults end", () => {
  const { checker, first } = setup();
  checker.healed(500);
  checker.generationEnded(first, true, 700);
  checker.generationStarted(first, 700 + RESTART_TIMEOUT_MS);
  expect(violationMessages(checker)).toEqual([]);
});

test("reports robots that are down at the end of the run", () => {
  const { checker, robots } = setup();
  checker.generationEnded(robots[0]!, false, 10);
  checker.generationEnded(robots[2]!, false, 900);
  checker.healed(500);
  checker.ended([robots[1]!], 1000);
  expect(checker.violations).toEqual([
    {
      checker: "supervision",
      atMs: 1000,
      robot: -1,
      what: "every robot must be running when the run ends: r1 down for 500 ms, r3 down for 100 ms",
    },
  ]);
});

test("reports a robot that never started", () => {
  const checker = new Supervision(truth({ robots: 1 }));
  checker.ended([], 30);
  expect(checker.violations[0]).toMatchObject({ robot: 0 });
});

test("reports a robot that starts while its previous instance is still running", () => {
  const { checker, first } = setup();
  checker.generationStarted(first, 5);
  expect(violationMessages(checker)).toEqual([
    "r1 started while its previous generation was still running",
  ]);
});
