/**
 * Tests the `quiescence_honesty` checker and its counters.
 *
 * @module
 */
import { expect, test } from "vitest";
import { QuiescenceHonesty } from "../../../lab/invariants/quiescence_honesty.ts";
import { FakeRobot, deliverWords, truth } from "./fixtures.ts";

const ALL = [0, 1, 2, 3, 4, 5, 6, 7];

function setup(...shares: number[][]) {
  const checker = new QuiescenceHonesty(truth());
  const robots = shares.map((share, index) => new FakeRobot(index, share));
  for (const robot of robots) checker.generationStarted(robot);
  return { checker, robots };
}

test("counts a 'done' report as early if another robot is still missing a word", () => {
  const { checker, robots } = setup([0, 1], [2, 3, 4], [5, 6, 7]);
  const [a, b, c] = robots as [FakeRobot, FakeRobot, FakeRobot];
  deliverWords(checker, a, ALL);
  checker.done(a, 1);
  deliverWords(checker, b, ALL);
  deliverWords(checker, c, ALL.slice(1));
  checker.done(b, 2);
  deliverWords(checker, c, [0]);
  checker.done(c, 3);
  expect(checker).toMatchObject({ doneCount: 3, earlyCount: 2, violations: [] });
});

test("a 'done' report is not premature once all robots have converged", () => {
  const { checker, robots } = setup([0, 1], [2, 3, 4], [5, 6, 7]);
  for (const robot of robots) deliverWords(checker, robot, ALL);
  checker.done(robots[1]!, 1);
  expect(checker).toMatchObject({ doneCount: 1, earlyCount: 0 });
  const empty = new QuiescenceHonesty(truth({ words: [] }));
  empty.done(new FakeRobot(0, [], 0), 1);
  expect(empty).toMatchObject({ doneCount: 1, earlyCount: 0 });
});

test("counts a 'done' report as early if a crashed or unstarted robot lacks part of the secret", () => {
  const { checker, robots } = setup(ALL, [2, 3, 4]);
  const [a, b] = robots as [FakeRobot, FakeRobot];
  deliverWords(checker, b, ALL);
  checker.done(a, 1);
  expect(checker.earlyCount).toBe(1);
  const c = new FakeRobot(2, ALL);
  checker.generationStarted(c);
  checker.done(b, 2);
  expect(checker.earlyCount).toBe(1);
  checker.generationEnded(b);
  checker.done(a, 3);
  expect(checker.earlyCount).toBe(2);
  // Robot c starts with the entire secret, so it counts as complete even while it is down.
  checker.generationEnded(c);
  checker.generationStarted(b);
  checker.done(a, 4);
  expect(checker.earlyCount).toBe(2);
  checker.generationStarted(c);
  checker.forgot(2);
  checker.generationEnded(c);
  checker.done(a, 5);
  expect(checker).toMatchObject({ doneCount: 5, earlyCount: 3, violations: [] });
});

test("fails if a robot reports done while it is missing a word", () => {
  const { checker, robots } = setup(ALL, ALL, [2, 3, 4, 5, 6, 7]);
  checker.done(robots[2]!, 8);
  expect(checker.violations).toEqual([
    {
      checker: "quiescence_honesty",
      atMs: 8,
      robot: 2,
      what: "r3 reported done while missing 2 words",
    },
  ]);
  expect(checker).toMatchObject({ doneCount: 1, earlyCount: 0 });
});
