import * as fc from "fast-check";
import { describe, expect, test } from "vitest";

import { minimize as trialsOf, smallerNumbers } from "../../../lib/simulation/delta_debugging.ts";
import { driveSync } from "../../support/drive_sync.ts";

function minimizeSync<T>(
  items: readonly T[],
  stillFails: (left: readonly T[]) => boolean,
): readonly T[] {
  return driveSync(
    trialsOf(items, (left) => [left]),
    stillFails,
  );
}

const subset = fc
  .tuple(fc.integer({ min: 0, max: 40 }), fc.array(fc.nat(39)))
  .map(([size, some]) => ({
    all: Array.from({ length: size }, (_, i) => i),
    needed: [...new Set(some.filter((index) => index < size))].sort((a, b) => a - b),
  }));

function sum(items: readonly number[]): number {
  return items.reduce((total, item) => total + item, 0);
}

describe("minimize", () => {
  test("returns only the items needed to reproduce the failure, in their original order", async () => {
    await fc.assert(
      fc.property(subset, ({ all, needed }) => {
        const left = minimizeSync(all, (some) => needed.every((item) => some.includes(item)));
        expect(left).toEqual(needed);
      }),
    );
  });

  test("returns a failing subset that stops failing if any one item is removed", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(9), { maxLength: 20 }), (items) => {
        fc.pre(sum(items) > 0);
        const stillFails = (some: readonly number[]): boolean => sum(some) * 2 > sum(items);
        const left = minimizeSync(items, stillFails);
        expect(stillFails(left)).toBe(true);
        for (const i of left.keys()) expect(stillFails(left.toSpliced(i, 1))).toBe(false);
      }),
    );
  });

  test("isolates one failing item out of 1,000 in under 50 tries", () => {
    let attempts = 0;
    const items = Array.from({ length: 1000 }, (_, i) => i);
    const left = minimizeSync(items, (some) => {
      attempts += 1;
      return some.includes(617);
    });
    expect(left).toEqual([617]);
    expect(attempts).toBeLessThan(50);
  });
});

test.for([
  [1, 1, []],
  [2, 1, [1]],
  [3, 1, [1, 2]],
  [10, 1, [1, 2, 3, 5, 9]],
  [10, 0, [0, 1, 2, 4, 8, 9]],
] as const)("smallerNumbers(%i, %i) returns %j", ([value, min, expected]) => {
  expect(smallerNumbers(value, min)).toEqual(expected);
});
