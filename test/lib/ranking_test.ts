/** Tests that Ranking matches a sorted list under insertions and removals. */
import { expect, test } from "vitest";

import { Ranking } from "../../lib/ranking.ts";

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
