/**
 * Tests that shares are distributed evenly, deterministically and with the requested redundancy.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { seededRandom } from "../../../lib/random.ts";
import { distributeShares } from "../../../robots/secret/distribute.ts";

/** Generates inputs with no more copies than robots. */
const inputs = fc
  .tuple(fc.nat(200), fc.integer({ min: 1, max: 20 }), fc.string())
  .chain(([words, robots, seed]) =>
    fc.integer({ min: 1, max: robots }).map((copies) => ({ words, robots, copies, seed })),
  );

test("assigns each word of the secret to exactly the requested number of robots", () => {
  fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const shares = distributeShares(words, robots, copies, seededRandom(seed));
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

test("divides the secret's words evenly among the robots when there is no redundancy", () => {
  fc.assert(
    fc.property(inputs, ({ words, robots, seed }) => {
      const sizes = distributeShares(words, robots, 1, seededRandom(seed)).map(
        (share) => share.length,
      );
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }),
  );
});

test("gives each robot at least floor(words / robots) words of the secret", () => {
  fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const shares = distributeShares(words, robots, copies, seededRandom(seed));
      for (const share of shares) {
        expect(share.length).toBeGreaterThanOrEqual(Math.floor(words / robots));
        expect(share.length).toBeLessThanOrEqual(words);
      }
    }),
  );
});

test("gives every robot the whole secret when there are as many copies as robots", () => {
  const all = [0, 1, 2, 3, 4, 5, 6];
  expect(distributeShares(7, 3, 3, seededRandom("x"))).toEqual([all, all, all]);
});

test("sorts each robot's share of the secret by word index", () => {
  fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      for (const share of distributeShares(words, robots, copies, seededRandom(seed))) {
        expect(share).toEqual([...share].sort((a, b) => a - b));
      }
    }),
  );
});

test("produces the same shares for the same seed and different shares otherwise", () => {
  fc.assert(
    fc.property(inputs, ({ words, robots, copies, seed }) => {
      const again = () => distributeShares(words, robots, copies, seededRandom(seed));
      expect(again()).toEqual(again());
    }),
  );
  const shares = [1, 2, 3].map((seed) =>
    JSON.stringify(distributeShares(50, 5, 2, seededRandom(`${seed}`))),
  );
  expect(new Set(shares).size).toBe(3);
});

test("assigns a word's second copy uniformly among the robots that lack the word", () => {
  const ROBOTS = 5;
  const TRIALS = 2000;
  const random = seededRandom("alike");
  const counts = Array.from({ length: ROBOTS }, () => 0);
  for (let i = 0; i < TRIALS; i++) {
    // The secret has a single word. Its first copy always goes to robot 0, and its second copy goes
    // to one of the other four robots.
    for (const [robot, share] of distributeShares(1, ROBOTS, 2, random).entries())
      counts[robot]! += share.length;
  }
  expect(counts[0]).toBe(TRIALS);
  for (const count of counts.slice(1)) {
    // The count follows a Binomial(2000, 1/4) distribution, with a mean of 500 and a standard
    // deviation of 19.4.
    expect(Math.abs(count - TRIALS / 4)).toBeLessThan(5 * 19.4);
  }
});
