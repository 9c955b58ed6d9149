/**
 * Tests the `convergence` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { Convergence } from "../../../lab/invariants/convergence.ts";
import { FakeRobot, violationMessages, truth } from "./fixtures.ts";

const ALL = [0, 1, 2, 3, 4, 5, 6, 7];

function setup() {
  const checker = new Convergence(truth());
  const robots = [0, 1, 2].map((index) => new FakeRobot(index, ALL));
  for (const robot of robots) {
    checker.generationStarted(robot);
    checker.done(robot);
  }
  return { checker, robots };
}

test("passes when all robots have converged, regardless of their order", () => {
  const { checker, robots } = setup();
  checker.ended(robots.toReversed(), 9);
  expect(violationMessages(checker)).toEqual([]);
});

test("lists each robot that failed to converge, with the reason", () => {
  const { checker, robots } = setup();
  robots[0]!.resetTo(1, 2, 3);
  checker.generationEnded(robots[1]!);
  checker.generationStarted(robots[2]!);
  checker.ended([robots[0]!, robots[2]!], 9);
  expect(checker.violations).toEqual([
    {
      checker: "convergence",
      atMs: 9,
      robot: -1,
      what: "every robot must be running, know every word and be done when the run ends: r1 lacks 5 of 8 words, r2 is down, r3 is not done",
    },
  ]);
});

test("names the lagging robot if all others have converged", () => {
  const { checker, robots } = setup();
  robots[1]!.resetTo(1);
  checker.ended(robots, 9);
  expect(checker.violations[0]).toMatchObject({ robot: 1 });
});

test("treats a crashed robot as down even if it is in the list passed to ended()", () => {
  const { checker, robots } = setup();
  checker.generationEnded(robots[1]!);
  checker.ended(robots, 9);
  expect(violationMessages(checker)[0]).toContain(": r2 is down");
});

test("truncates a long list of failing robots", () => {
  const checker = new Convergence(truth({ robots: 12 }));
  checker.ended([], 9);
  expect(violationMessages(checker)[0]).toMatch(/r8 is down and 4 more$/);
});
