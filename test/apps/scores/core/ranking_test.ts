/** Tests player ordering and nanosecond timestamps. */
import * as fc from "fast-check";
import { expect, test } from "vitest";

import {
  compareRanks,
  digitsOf,
  type Player,
  timeAfter,
  timeOf,
} from "../../../../apps/scores/core/player.ts";
import { Ranking } from "../../../../lib/ranking.ts";

const player = fc.record({
  id: fc.constantFrom("a", "b", "c", "é", "\u{1f600}"),
  score: fc.integer({ min: -2, max: 2 }),
  atMs: fc.integer({ min: 0, max: 2 }),
  nanos: fc.integer({ min: 0, max: 2 }),
  by: fc.constant(""),
});

test("breaks ties the same way regardless of insertion order", async () => {
  await fc.assert(
    fc.property(fc.array(player, { maxLength: 60 }), fc.boolean(), (players, isWeighed) => {
      const weigh = isWeighed ? ({ score }: Player): number => -score : undefined;
      const orders = [players, players.toReversed()].map((each) => {
        const ranking = new Ranking<Player>(compareRanks, weigh);
        for (const one of each) ranking.add(one);
        return [...ranking.from(0)];
      });
      expect(orders[0]).toEqual(orders[1]);
      expect(orders[0]).toEqual(players.toSorted(compareRanks));
    }),
  );
});

test("round-trips nanosecond timestamps without losing precision", async () => {
  const nanoseconds = fc.bigInt({ min: 0n, max: 2n ** 63n - 1n });
  await fc.assert(
    fc.property(nanoseconds, (time) => {
      expect(digitsOf(timeOf(String(time)))).toBe(String(time));
    }),
  );
});

test.each([
  ["5000000", 6, "6000000"],
  ["5000000", 5, "5000001"],
  ["5999999", 2, "6000000"],
])("timeAfter(%s ns, nowMs = %d) returns %s ns", (before, nowMs, after) => {
  expect(digitsOf(timeAfter(timeOf(before), nowMs))).toBe(after);
});
