/**
 * Goal: while a life takes over what earlier ones have counted, every node counts all of it, and once.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";

import {
  added,
  COUNTS,
  type Count,
  mergedBy,
  type Shares,
  sumOf,
  takeOver,
} from "../../../robots/mesh/shares.ts";
import type { Json } from "../../../robots/mesh/values.ts";

function written<V extends Json>(
  shares: Shares<V>,
  writes: Iterable<[string, V | undefined]>,
): Shares<V> {
  const next = new Map(shares);
  for (const [key, value] of writes) {
    if (value === undefined) next.delete(key);
    else next.set(key, value);
  }
  return next;
}

const steps = fc.array(
  fc.record({ before: fc.nat(3), between: fc.nat(3), inherits: fc.nat(2), order: fc.nat() }),
  { minLength: 1, maxLength: 8 },
);

describe("a counter", () => {
  test("shows all that was counted and nothing twice, in whichever order writes arrive", () => {
    fc.assert(
      fc.property(steps, (generations) => {
        let shares: Shares<Count> = new Map([["b.1", 100]]);
        let total = 100;
        for (const [i, { before, between, inherits, order }] of generations.entries()) {
          const generation = `a.${i + 1}`;
          const add = (by: number): void => {
            if (by === 0) return;
            total += by;
            shares = new Map(shares).set(generation, added(shares.get(generation) ?? 0, by));
          };
          add(before);
          for (let step = 0; step < inherits; step++) {
            const writes = [...takeOver(shares, generation, COUNTS, step === 1)];
            // Another node may have got any of them.
            for (let some = 0; some < 2 ** writes.length; some++) {
              const heard = writes.filter((_, at) => (some & (1 << at)) !== 0);
              expect(sumOf(written(shares, heard))).toBe(total);
            }
            const turned = [...writes.slice(order % 3), ...writes.slice(0, order % 3)];
            shares = written(shares, turned);
            add(between);
          }
          expect(sumOf(shares)).toBe(total);
          // That of b, its own, and one that it did not have to take over at first.
          if (inherits === 2) expect(shares.size).toBeLessThanOrEqual(3);
        }
      }),
    );
  });

  test("leaves a share alone that nobody adds to", () => {
    expect(takeOver(new Map([["a.1", 5]]), "a.2", COUNTS, false).size).toBe(0);
    expect(
      takeOver(
        new Map([
          ["b.1", 5],
          ["b.2", 5],
        ]),
        "a.2",
        COUNTS,
        false,
      ).size,
    ).toBe(0);
  });
});

test("merged values are taken over key by key", () => {
  const shares: Shares<number> = new Map(
    Object.entries({ "x\0a.1": 7, "x\0a.2": 5, "x\0a.3": 6, "y\0a.1": 1, "y\0b.1": 2 }),
  );
  const highest = mergedBy<number>(Math.max);
  const first = takeOver(shares, "a.3", highest, false);
  expect([...first]).toEqual([["x\0a.3", 7]]);
  const second = takeOver(written(shares, first), "a.3", highest, true);
  expect([...second.keys()]).toEqual(["x\0a.1", "x\0a.2"]);
});
