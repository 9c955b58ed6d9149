/**
 * Tests the reference model on hand-written histories.
 */
import { describe, expect, test } from "vitest";

import { type CollectionName, History } from "./history.ts";
import { vector, violated } from "./fixtures.ts";

/** Writer a writes `first`. Then b deletes it while c concurrently writes `second`. */
function raceWithDelete(name: CollectionName, first: number, second: number): History {
  const history = new History();
  const model = history.model(name);
  model.write(history.begin("a", vector()), "k", first);
  model.delete(history.begin("b", vector({ a: 1 })), "k");
  model.write(history.begin("c", vector({ a: 1 })), "k", second);
  return history;
}

const ALL = { a: 1, b: 1, c: 1 };

describe("History", () => {
  test.each<[CollectionName, number, number, number[]]>([
    ["hot", 1, 2, [2]],
    ["sum", 100, 10, [10]],
    ["set", 1, 1, [1]],
    ["max", 5, 7, [7]],
    ["max", 5, 3, []],
    ["flags", 1, 2, [3]],
  ])("%s: deleting %d while %d is written leaves %j", (name, first, second, expected) => {
    const model = raceWithDelete(name, first, second).model(name);
    expect(model.read(vector(ALL), "k")).toEqual(expected);
  });

  test.each<[CollectionName, Record<string, number>, number[], string]>([
    ["hot", { a: 1 }, [], "no_lost_write"],
    ["hot", { a: 1 }, [Number.NaN], "no_lost_write"],
    ["hot", { a: 1 }, [10, 10], "at_most_once"],
    ["hot", {}, [10], "causal_order"],
    ["hot", { a: 1, b: 1 }, [10], "no_resurrection"],
    ["hot", { a: 1, c: 1 }, [20, 10], "no_resurrection"],
    ["sum", { a: 1, c: 1 }, [40], "at_most_once"],
    ["sum", { a: 1, c: 1 }, [20], "no_lost_write"],
    ["sum", ALL, [30], "observed_reset"],
    ["sum", ALL, [], "observed_reset"],
    ["set", ALL, [], "add_wins"],
    ["max", ALL, [10], "merge_rule"],
  ])("%s: after seeing %j, reading %j violates %s", (name, seen, actual, guarantee) => {
    const model = raceWithDelete(name, 10, 20).model(name);
    expect(violated((fail) => model.checkRead(vector(seen), "k", actual, fail))).toEqual([
      guarantee,
    ]);
  });

  test("accepts concurrent siblings in any order", () => {
    const history = new History();
    const model = history.model("hot");
    model.write(history.begin("a", vector()), "k", 1);
    model.write(history.begin("b", vector()), "k", 2);
    expect(violated((fail) => model.checkRead(vector(ALL), "k", [2, 1], fail))).toEqual([]);
  });

  test.each<[Record<string, number>, Record<string, number>, string[]]>([
    [{ a: 1 }, ALL, []],
    [{}, { b: 1 }, ["causal_order"]],
    [ALL, { a: 1 }, ["causal_order"]],
    [{}, { a: 2 }, ["no_lost_write"]],
  ])("progress from %j to %j violates %j", (before, after, expected) => {
    const history = raceWithDelete("hot", 1, 2);
    expect(violated((fail) => history.checkProgress(vector(before), vector(after), fail))).toEqual(
      expected,
    );
  });

  test("allows storage for deleted contributions but not for deleted values", () => {
    expect(raceWithDelete("hot", 1, 2).model("hot").entriesMax(vector(ALL))).toBe(1);
    expect(raceWithDelete("sum", 1, 2).model("sum").entriesMax(vector(ALL))).toBe(3);
  });
});
