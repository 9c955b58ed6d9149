/**
 * Tests that seeded randomness is reproducible and uniform.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { randomBelow, seededRandom, shuffle } from "../../lib/random.ts";

const BINS = { length: 16 };

test("produces the same numbers for the same seed, all in [0, 1)", async () => {
  await fc.assert(
    fc.property(fc.string(), (seed) => {
      const one = seededRandom(seed);
      const two = seededRandom(seed);
      for (let i = 0; i < 20; i++) {
        const number = one();
        expect(number).toBe(two());
        expect(number).toBeGreaterThanOrEqual(0);
        expect(number).toBeLessThan(1);
      }
    }),
  );
});

test("matches the golden values that replay files depend on", () => {
  const random = seededRandom("7:r1");
  expect([random(), random(), random()]).toMatchInlineSnapshot(`
    [
      0.6605660576754211,
      0.23685968455987072,
      0.2389859362094422,
    ]
  `);
});

test("similar seeds produce uncorrelated outputs", () => {
  const firsts = Array.from({ length: 1000 }, (_, i) => seededRandom(`seed:${i}`)());
  expect(new Set(firsts).size).toBe(1000);
  const mean = firsts.reduce((sum, number) => sum + number, 0) / 1000;
  // The tolerance is five standard deviations of the mean of 1,000 samples.
  expect(Math.abs(mean - 0.5)).toBeLessThan(0.046);
  const rising = firsts.filter((number, i) => i > 0 && number > firsts[i - 1]!).length;
  // Half of the 999 consecutive pairs should be increasing. The variance of that count is (n + 1) /
  // 12.
  expect(Math.abs(rising - 499.5)).toBeLessThan(5 * Math.sqrt(1001 / 12));
});

test("distributes high and low bits uniformly over 16 bins", () => {
  const random = seededRandom("bins");
  const high = Array.from(BINS, () => 0);
  const low = Array.from(BINS, () => 0);
  const draws = 64_000;
  for (let i = 0; i < draws; i++) {
    const number = random();
    high[Math.floor(number * BINS.length)]! += 1;
    low[(number * 2 ** 53) % BINS.length]! += 1;
  }
  const chiSquare = (bins: number[]) =>
    bins.reduce(
      (sum, count) => sum + (count - draws / BINS.length) ** 2 / (draws / BINS.length),
      0,
    );
  // 44.3 is the chi-square critical value for 15 degrees of freedom at p = 0.0001.
  expect(chiSquare(high)).toBeLessThan(44.3);
  expect(chiSquare(low)).toBeLessThan(44.3);
});

test("randomBelow() returns every integer in [0, bound) and no others", () => {
  const random = seededRandom("below");
  const seen = new Set(Array.from({ length: 500 }, () => randomBelow(random, 7)));
  expect([...seen].sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6]);
  expect(randomBelow(() => 1 - 2 ** -53, 7)).toBe(6);
});

test("shuffle() permutes the array in place", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(9)), fc.string(), (items, seed) => {
      const before = [...items].sort((a, b) => a - b);
      expect(shuffle(items, seededRandom(seed))).toBe(items);
      expect([...items].sort((a, b) => a - b)).toEqual(before);
    }),
  );
});

test("shuffle() produces each permutation with equal probability", () => {
  const random = seededRandom("orders");
  const times = new Map<string, number>();
  for (let i = 0; i < 6000; i++) {
    const order = shuffle([1, 2, 3], random).join("");
    times.set(order, (times.get(order) ?? 0) + 1);
  }
  expect(times.size).toBe(6);
  // Allow each count to deviate by 144, which is five standard deviations.
  for (const count of times.values()) expect(Math.abs(count - 1000)).toBeLessThan(145);
});
