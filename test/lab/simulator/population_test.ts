/**
 * Tests how `Population` assigns words to robots, restarts robots and deletes their words.
 */
import { expect, test } from "vitest";

import { generateWords } from "../../../robots/secret/split.ts";
import { Population } from "../../../lab/simulator/population.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";

function population(overrides: Partial<RobotScenario> = {}): Population {
  return new Population({ ...DEFAULT_SCENARIO, robots: 4, words: 10, ...overrides });
}

function indexes(robots: Population, robot: number): number[] {
  return robots.share(robot).map(({ index }) => index);
}

function shares(seed: string): number[][] {
  const robots = population({ seed });
  return [0, 1, 2, 3].map((robot) => indexes(robots, robot));
}

test("assigns each word to the configured number of robots", () => {
  for (const copies of [1, 2, 4]) {
    const robots = population({ copies });
    const holders = Array.from({ length: 10 }, () => 0);
    for (let robot = 0; robot < robots.size; robot++) {
      for (const { index, value } of robots.share(robot)) {
        holders[index]! += 1;
        expect(value).toEqual(generateWords(10)[index]);
      }
    }
    expect(holders).toEqual(holders.map(() => copies));
  }
});

test("derives the initial word assignment from the seed", () => {
  expect(shares("5")).toEqual(shares("5"));
  expect(shares("5")).not.toEqual(shares("6"));
});

test("restarts a robot with its initial share and a new generation number", () => {
  const robots = population();
  expect(robots.robot(1)).toBeUndefined();
  robots.begin(1, 2_000, 2);
  const first = robots.robot(1)!;
  expect([first.id, first.generation, robots.generation(1)]).toEqual(["r2", 1, 1]);
  expect([...robots.replica(1).known.values()]).toEqual(indexes(robots, 1));
  expect(robots.uptimeMs(1, 5_000)).toBe(3);
  const allWords = robots.words.map((value, index) => ({ index, value }));
  robots.replica(1).merge(allWords, { from: robots.ids[0]!, generation: 1, seq: 1 });
  expect(robots.replica(1).known.count).toBe(10);
  robots.end(1);
  expect(robots.robot(1)).toBeUndefined();
  robots.begin(1, 9_000, 9);
  const known = robots.replica(1).known.count;
  expect([robots.robot(1)!.generation, known]).toEqual([2, indexes(robots, 1).length]);
  expect(robots.generation(0)).toBe(0);
});

test("allows deleting a robot's share of the secret only if other copies exist", () => {
  const robots = population({ robots: 2, copies: 2 });
  expect([robots.mayForget(0), robots.mayForget(1)]).toEqual([true, true]);
  robots.forget(0);
  expect(robots.share(0)).toEqual([]);
  expect([robots.mayForget(0), robots.mayForget(1)]).toEqual([true, false]);
  robots.begin(0, 0, 0);
  expect(robots.robot(0)!.complete).toBe(false);
  expect(robots.replica(0).known.count).toBe(0);
});

test("refuses to delete a robot's words if they are the only copies", () => {
  const robots = population({ copies: 1 });
  for (let robot = 0; robot < 4; robot++) expect(robots.mayForget(robot)).toBe(false);
});

test("view() reflects a robot's current state, even after a restart", () => {
  const robots = population();
  let clockMs = 5;
  const view = robots.view(2, () => clockMs);
  robots.begin(2, 0, 0);
  const [word] = robots.share(2);
  expect([view.index, view.id, view.generation, view.clockMs]).toEqual([2, "r3", 1, 5]);
  expect(view.word(word!.index)).toEqual(word!.value);
  expect(view.known.count).toBe(robots.replica(2).known.count);
  clockMs = 8;
  robots.end(2);
  robots.begin(2, 0, 0);
  expect([view.generation, view.clockMs]).toEqual([2, 8]);
});

test("keeps each robot's state separate even though all robots share one object", () => {
  const scenario = { ...DEFAULT_SCENARIO, robots: 3, words: 70 };
  const robots = new Population(scenario, true);
  for (let i = 0; i < 3; i++) robots.begin(i, 0, i);
  const assigned = [0, 1, 2].map((i) => indexes(robots, i));
  for (const i of [2, 0, 1, 1, 2]) {
    expect(robots.robot(i)!.id).toBe(`r${i + 1}`);
    expect([...robots.replica(i).known.values()]).toEqual(assigned[i]);
  }
  robots.end(1);
  expect(robots.robot(1)).toBeUndefined();
  robots.begin(1, 0, 0);
  expect([robots.robot(1)!.generation, robots.robot(0)!.generation]).toEqual([2, 1]);
});

test("names the robot that finds a conflicting word, although all robots share one replica", () => {
  const robots = new Population({ ...DEFAULT_SCENARIO, robots: 3, words: 1, copies: 3 }, true);
  for (let i = 0; i < 3; i++) robots.begin(i, 0, 0);
  const source = { from: robots.ids[0]!, generation: 1, seq: 1 };
  expect(() => robots.replica(1).merge([{ index: 0, value: new Uint8Array(1) }], source)).toThrow(
    /\br2\b/,
  );
});
