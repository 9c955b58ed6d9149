/** Tests how the robots of a group divide the roster among themselves. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PeerBlocks } from "../../../robots/engine/peer_blocks.ts";

/** Returns the range of each robot of a group in one round. */
function rangesOf(robots: number, robotsPerProcess: number, draw: number, fanout = 1) {
  const blocks = new PeerBlocks({ robotsPerProcess, fanout });
  return Array.from({ length: robotsPerProcess }, (_, i) => blocks.rangeOf(i, draw, robots));
}

test.each([
  ["an ungrouped robot", 1000, 1, 1],
  ["a block of one robot", 1000, 6, 3],
  ["a robot in the only full group", 999, 500, 1],
])("%s picks among all robots", (_, robots, size, fanout) => {
  expect(new Set(rangesOf(robots, size, 0.3, fanout))).toEqual(new Set([undefined]));
});

test.each([
  [3, 1, 2],
  [512, 1, 2],
  [513, 1, 3],
  [500, 3, 6],
])("a group of %i with a fanout of %i contacts %i groups of any number", (size, fanout, count) => {
  for (const groups of [count, 40, 4000]) {
    const ranges = rangesOf(groups * size, size, 0.9, fanout);
    expect(new Set(ranges.map((range) => range!.first)).size).toBe(count);
    expect(ranges.filter((range) => range!.first % size > 0 || range!.size !== size)).toEqual([]);
  }
});

test("robots that do not fill a group share a range with the last full group", () => {
  const low = { first: 0, size: 4 };
  const high = { first: 4, size: 5 };
  expect(rangesOf(9, 4, 0.9)).toEqual([high, high, low, low]);
});

test("over all draws, every robot is equally likely to be a given robot's peer", async () => {
  const layouts = fc.record({ size: fc.integer({ min: 3, max: 40 }), extra: fc.nat(100) });
  await fc.assert(
    fc.property(layouts, fc.nat(), ({ size, extra }, member) => {
      const robots = 2 * size + extra;
      const weights = new Float64Array(robots);
      for (let i = 0; i < robots; i++) {
        const range = rangesOf(robots, size, (i + 0.25) / robots)[member % size]!;
        expect(range.first + range.size).toBeLessThanOrEqual(robots);
        for (let at = 0; at < range.size; at++) weights[range.first + at]! += 1 / range.size;
      }
      expect(weights.every((weight) => Math.abs(weight - 1) < 1e-9)).toBe(true);
    }),
  );
});
