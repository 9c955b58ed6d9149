/**
 * Tests that shares are distributed evenly, deterministically and with the requested redundancy.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { dealShares } from "../../support/shares.ts";

/** Generates inputs with no more copies than robots. */
const inputs = fc
  .tuple(fc.nat(200), fc.integer({ min: 1, max: 20 }), fc.string())
  .chain(([words, robots, seed]) =>
    fc.integer({ min: 1, max: robots }).map((copies) => ({ words, robots, copies, seed })),
  );

test("assigns each word of the secret to exactly the requested number of robots", async () => {
  await fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const shares = dealShares(words, { robots, copies, seed });
      expect(shares).toHaveLength(robots);
      const holders = Array.from({ length: words }, () => 0);
      for (const share of shares) {
        expect(new Set(share).size, "a robot got a word twice").toBe(share.length);
        for (const index of share) holders[index]! += 1;
      }
      expect(holders).toEqual(Array.from({ length: words }, () => copies));
    }),
  );
});

test("divides the secret's words evenly among the robots when there is no redundancy", async () => {
  await fc.assert(
    fc.property(inputs, ({ words, robots, seed }) => {
      const sizes = dealShares(words, { robots, copies: 1, seed }).map((share) => share.length);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }),
  );
});

test("gives each robot at least floor(words / robots) words of the secret", async () => {
  await fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const shares = dealShares(words, { robots, copies, seed });
      for (const share of shares) {
        expect(share.length).toBeGreaterThanOrEqual(Math.floor(words / robots));
        expect(share.length).toBeLessThanOrEqual(words);
      }
    }),
  );
});

test("gives every robot the whole secret when there are as many copies as robots", () => {
  const all = [0, 1, 2, 3, 4, 5, 6];
  expect(dealShares(7, { robots: 3, copies: 3, seed: "x" })).toEqual([all, all, all]);
});

test("sorts each robot's share of the secret by word index", async () => {
  await fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      for (const share of dealShares(words, { robots, copies, seed })) {
        expect(share).toEqual([...share].sort((a, b) => a - b));
      }
    }),
  );
});

test("produces the same shares for the same seed and different shares otherwise", async () => {
  await fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const again = () => dealShares(words, { robots, copies, seed });
      expect(again()).toEqual(again());
    }),
  );
  const shares = [1, 2, 3].map((seed) =>
    JSON.stringify(dealShares(50, { robots: 5, copies: 2, seed: `${seed}` })),
  );
  expect(new Set(shares).size).toBe(3);
});

test.each([
  { words: 1, copies: 1 },
  { words: 1, copies: 2 },
  { words: 7, copies: 1 },
  { words: 1, copies: 1, sources: "1" },
  { words: 1, copies: 1, sources: "r1-r5" },
])("favors no robot's number with %o", ({ words, ...settings }) => {
  const deals = Array.from({ length: 2000 }, (_, seed) =>
    dealShares(words, { ...settings, robots: 5, seed: `${seed}` }),
  );
  for (let robot = 0; robot < 5; robot++) {
    const mean = deals.reduce((sum, shares) => sum + shares[robot]!.length, 0) / deals.length;
    // The standard error is at most 0.011.
    expect(mean).toBeCloseTo((words * settings.copies) / 5, 1);
  }
});

test("gives words to exactly the sources, and none to a robot that will crash for good", () => {
  const plan = { rules: [{ kind: "crash-stop", robots: ["r11-r20"], afterMs: 500 }] } as const;
  for (let seed = 0; seed < 50; seed++) {
    const holders = (words: number, sources?: string): number[] =>
      dealShares(words, { robots: 20, copies: 2, seed: `${seed}`, sources }, plan).flatMap(
        (share, robot) => (share.length > 0 ? robot + 1 : []),
      );
    expect(holders(64)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(holders(3, "r9,r2+r5-r7")).toEqual([2, 5, 6, 7, 9]);
    expect(holders(3, "5")).toHaveLength(5);
    expect(Math.max(...holders(64, "5"))).toBeLessThan(11);
  }
});
