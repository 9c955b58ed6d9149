/** Tests that Ranking matches a sorted list under insertions and removals. */
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import { Ranking } from "../../lib/ranking.ts";
import { seeds } from "../support/runs.ts";

/** Gives so many items the same weight that they span several blocks. */
function weigh(item: number): number {
  return item % 5;
}

test("ranks and paginates correctly in a large list", () => {
  const ranking = new Ranking<number>((a, b) => a - b);
  // A permutation of the integers below 7919.
  const numbers = Array.from({ length: 7919 }, (_, i) => (i * 4321) % 7919);
  for (const value of numbers) ranking.add(value);
  for (const value of numbers) if (value % 3 > 0) ranking.delete(value);
  expect([ranking.rankOf(4), ranking.rankOf(9999)]).toEqual([2, 2640]);
  expect([...ranking.from(0)]).toEqual(Array.from({ length: 2640 }, (_, i) => 3 * i));
  for (let rank = 0; rank < 2640; rank += 97) {
    expect(ranking.rankOf(3 * rank)).toBe(rank);
    expect(ranking.from(rank).next().value).toBe(3 * rank);
  }
  for (let value = 0; value < 7919; value += 3) ranking.delete(value);
  expect([ranking.size, ...ranking.from(0)]).toEqual([0]);
});

test.each(seeds(1, 50))("matches a sorted array after random batches with seed %s", (seed) => {
  const random = seededRandom(seed);
  const ranking = new Ranking<number>((a, b) => a - b, weigh);
  const model = new Set<number>();
  const toggle = (item: number): void => {
    for (const set of [ranking, model]) set[model.has(item) ? "delete" : "add"](item);
  };
  for (let round = 0; round < 30; round++) {
    const weight = randomBelow(random, 5);
    for (let left = 2000 ** random(); left > 0; left--) toggle(randomBelow(random, 3000));
    if (random() < 0.3) for (const item of model) if (weigh(item) === weight) toggle(item);
    const sorted = [...model].sort((a, b) => weigh(a) - weigh(b) || a - b);
    const rank = randomBelow(random, sorted.length);
    expect(ranking.size).toBe(sorted.length);
    expect(ranking.countUpTo(weight)).toBe(sorted.filter((item) => weigh(item) <= weight).length);
    expect(ranking.rankOf(sorted[rank] ?? 0)).toBe(rank);
    expect([...ranking.from(rank)].join()).toBe(sorted.slice(rank).join());
  }
});

test.each([-1, 500.5, 1000])("refuses to remove an item whose weight has changed to %d", (to) => {
  const items = Array.from({ length: 1000 }, (_, weight) => ({ weight }));
  const ranking = new Ranking<{ weight: number }>(
    () => 0,
    ({ weight }) => weight,
  );
  for (const item of items) ranking.add(item);
  ranking.flush();
  ranking.delete(items[300]!);
  items[300]!.weight = to;
  expect(() => ranking.flush()).toThrow("cannot remove an item that is not in the ranking");
  expect([...ranking.from(0)]).toEqual(items);
});
