/**
 * Tests that a merged value stays the same when a restarted node compacts its earlier
 * contributions.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";

import {
  addToCount,
  SUM,
  type Count,
  createAggregator,
  type Contributions,
  sumOf,
  compactContributions,
} from "../../../robots/mesh/contributions.ts";
import type { Json } from "../../../robots/mesh/values.ts";

function applyWrites<V extends Json>(
  contributions: Contributions<V>,
  writes: Iterable<[string, V | undefined]>,
): Contributions<V> {
  const next = new Map(contributions);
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

describe("counter compaction", () => {
  test("preserves the counter's total when compaction writes arrive in any order", () => {
    fc.assert(
      fc.property(steps, (generations) => {
        let contributions: Contributions<Count> = new Map([["b.1", 100]]);
        let total = 100;
        for (const [i, { before, between, inherits, order }] of generations.entries()) {
          const generation = `a.${i + 1}`;
          const add = (delta: number): void => {
            if (delta === 0) return;
            total += delta;
            contributions = new Map(contributions).set(
              generation,
              addToCount(contributions.get(generation) ?? 0, delta),
            );
          };
          add(before);
          for (let step = 0; step < inherits; step++) {
            const writes = [...compactContributions(contributions, generation, SUM, step === 1)];
            // A peer may have received any subset of the writes.
            for (let mask = 0; mask < 2 ** writes.length; mask++) {
              const received = writes.filter((_, at) => (mask & (1 << at)) !== 0);
              expect(sumOf(applyWrites(contributions, received))).toBe(total);
            }
            const rotated = [...writes.slice(order % 3), ...writes.slice(0, order % 3)];
            contributions = applyWrites(contributions, rotated);
            add(between);
          }
          expect(sumOf(contributions)).toBe(total);
          // At most three contributions remain: one from node b, one from the current generation,
          // and one that the first compaction phase skipped.
          if (inherits === 2) expect(contributions.size).toBeLessThanOrEqual(3);
        }
      }),
    );
  });

  test("compaction does nothing unless the local node has more than one contribution", () => {
    expect(compactContributions(new Map([["a.1", 5]]), "a.2", SUM, false).size).toBe(0);
    expect(
      compactContributions(
        new Map([
          ["b.1", 5],
          ["b.2", 5],
        ]),
        "a.2",
        SUM,
        false,
      ).size,
    ).toBe(0);
  });
});

test("compacts each key of a merged map separately", () => {
  const contributions: Contributions<number> = new Map(
    Object.entries({ "x\0a.1": 7, "x\0a.2": 5, "x\0a.3": 6, "y\0a.1": 1, "y\0b.1": 2 }),
  );
  const highest = createAggregator<number>(Math.max);
  const first = compactContributions(contributions, "a.3", highest, false);
  expect([...first]).toEqual([["x\0a.3", 7]]);
  const second = compactContributions(applyWrites(contributions, first), "a.3", highest, true);
  expect([...second.keys()]).toEqual(["x\0a.1", "x\0a.2"]);
});
