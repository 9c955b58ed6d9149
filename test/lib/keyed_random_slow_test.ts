/**
 * Tests that KeyedRandom streams are stable, independent and uniformly distributed.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { hash32, KeyedRandom } from "../../lib/random.ts";

type Key = readonly [number, number, number, number];

const BIN_COUNT = 16;

/** Chi-square critical values for p = 0.0001, by degrees of freedom. */
const CHI_SQUARE_MAX = { 15: 44.3, 255: 346.7 };

const int32 = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
const anyKey = fc.tuple(int32, int32, int32, int32);

/** Returns the first `count` numbers of the stream for `key`. */
function drawNumbers(draws: KeyedRandom, key: Key, count: number): number[] {
  draws.select(...key);
  return Array.from({ length: count }, draws.next);
}

/** Returns the chi-square statistic of `bins` against a uniform distribution. */
function chiSquare(bins: readonly number[]): number {
  const mean = bins.reduce((sum, count) => sum + count, 0) / bins.length;
  return bins.reduce((sum, count) => sum + (count - mean) ** 2 / mean, 0);
}

function histogram(bins: number, binOf: (draw: number) => number, draws: number): number[] {
  const counts = Array.from({ length: bins }, () => 0);
  for (let draw = 0; draw < draws; draw++) counts[binOf(draw)]! += 1;
  return counts;
}

/** Maps a pair of random numbers to a bin of a two-dimensional histogram. */
function binOfPair(a: number, b: number): number {
  return Math.floor(a * BIN_COUNT) * BIN_COUNT + Math.floor(b * BIN_COUNT);
}

test("gives each key an independent random sequence", async () => {
  const anyOtherDraws = fc.array(fc.tuple(anyKey, fc.nat(3)), { maxLength: 10 });
  await fc.assert(
    fc.property(fc.string(), anyKey, anyOtherDraws, (seed, key, otherDraws) => {
      const expected = drawNumbers(new KeyedRandom(seed), key, 5);
      const draws = new KeyedRandom(seed);
      for (const [other, count] of otherDraws) drawNumbers(draws, other, count);
      expect(drawNumbers(draws, key, 5)).toEqual(expected);
      expect(drawNumbers(draws, key, 2)).toEqual(expected.slice(0, 2));
    }),
  );
});

test("matches the golden values that replay files depend on", () => {
  const draws = new KeyedRandom("7");
  const numbers = [
    drawNumbers(draws, [0, 0, 0, 0], 2),
    drawNumbers(draws, [hash32("r1"), 3, 0, 0], 2),
    drawNumbers(draws, [1, 2, 3, 4], 2),
    drawNumbers(draws, [-1, 0x7fff_ffff, -(2 ** 31), 0xffff_ffff], 2),
    drawNumbers(new KeyedRandom(""), [0, 0, 0, 0], 2),
  ];
  expect(numbers).toMatchInlineSnapshot(`
    [
      [
        0.6150068854913116,
        0.36372982198372483,
      ],
      [
        0.7334197761956602,
        0.19956962927244604,
      ],
      [
        0.20451580150984228,
        0.7677648570388556,
      ],
      [
        0.37337696040049195,
        0.7839481919072568,
      ],
      [
        0.9793868181295693,
        0.04856292624026537,
      ],
    ]
  `);
});

test("omitted key parts default to zero", () => {
  const draws = new KeyedRandom("7");
  const firsts = [[5], [5, 0], [5, 0, 0], [5, 0, 0, 0]].map((parts) => {
    draws.select(...(parts as [number]));
    return draws.next();
  });
  expect(new Set(firsts).size).toBe(1);
});

test("returns different numbers when the seed or any part of the key changes", async () => {
  await fc.assert(
    fc.property(fc.string(), anyKey, fc.nat(3), int32, (seed, key, position, other) => {
      fc.pre(key[position] !== other);
      const draws = new KeyedRandom(seed);
      const changed = key.with(position, other) as unknown as Key;
      const one = drawNumbers(draws, key, 2);
      const two = drawNumbers(draws, changed, 2);
      expect(one).not.toEqual(two);
      expect(drawNumbers(new KeyedRandom(`${seed}.`), key, 2)).not.toEqual(one);
    }),
    { seed: 1 },
  );
  const draws = new KeyedRandom("7");
  const orders: Key[] = [
    [1, 2, 3, 4],
    [2, 1, 3, 4],
    [1, 3, 2, 4],
    [1, 2, 4, 3],
    [4, 3, 2, 1],
  ];
  expect(new Set(orders.map((key) => drawNumbers(draws, key, 1)[0])).size).toBe(orders.length);
});

test("returns numbers in [0, 1) with 32-bit resolution", async () => {
  await fc.assert(
    fc.property(fc.string(), anyKey, (seed, key) => {
      for (const number of drawNumbers(new KeyedRandom(seed), key, 20)) {
        expect(number).toBeGreaterThanOrEqual(0);
        expect(number).toBeLessThan(1);
        expect(Number.isInteger(number * 2 ** 32)).toBe(true);
      }
    }),
  );
});

test("next() works as an unbound function", () => {
  const draws = new KeyedRandom("7");
  const { next } = draws;
  draws.select(3);
  const number = next();
  draws.select(3);
  expect(draws.next()).toBe(number);
});

const POSITIONS = ["first", "second", "third", "fourth"].map((name, position) => ({
  name,
  position,
}));

/**
 * Values for the fixed parts of a key. Each test varies one of the key's four integers and holds
 * the other three constant.
 */
const FIXED_KEY_PARTS = [0, 1, -7, hash32("r1")];

describe.each(POSITIONS)(
  "KeyedRandom with keys that differ only in their $name component",
  ({ position }) => {
    const DRAWS = 16_000;

    /** Yields key sequences that increment one component and hold the others fixed. */
    function* streams(): Generator<{ others: number; keyOf: (count: number) => Key }> {
      for (const others of FIXED_KEY_PARTS) {
        const key = [others, others, others, others] as const;
        yield { others, keyOf: (count) => key.with(position, count) as unknown as Key };
      }
    }

    test("distributes the high and low bits of each draw uniformly", () => {
      for (const { others, keyOf } of streams()) {
        const draws = new KeyedRandom(`bins of ${others}`);
        for (const nth of [0, 1, 2]) {
          const at = (count: number) => drawNumbers(draws, keyOf(count), nth + 1)[nth]!;
          const high = histogram(BIN_COUNT, (i) => Math.floor(at(i) * BIN_COUNT), DRAWS);
          const low = histogram(BIN_COUNT, (i) => (at(i) * 2 ** 32) % BIN_COUNT, DRAWS);
          expect(chiSquare(high), `number ${nth}, others ${others}`).toBeLessThan(
            CHI_SQUARE_MAX[15],
          );
          expect(chiSquare(low), `low, ${nth}, others ${others}`).toBeLessThan(CHI_SQUARE_MAX[15]);
        }
      }
    });

    test("shows no correlation between nearby keys or consecutive draws", () => {
      for (const { others, keyOf } of streams()) {
        const draws = new KeyedRandom(`pairs of ${others}`);
        const first = (count: number) => drawNumbers(draws, keyOf(count), 1)[0]!;
        for (const step of [1, 2, 256]) {
          const pairs = histogram(
            BIN_COUNT ** 2,
            (i) => binOfPair(first(i), first(i + step)),
            DRAWS,
          );
          expect(chiSquare(pairs), `step ${step}, others ${others}`).toBeLessThan(
            CHI_SQUARE_MAX[255],
          );
        }
        const within = histogram(
          BIN_COUNT ** 2,
          (i) => binOfPair(drawNumbers(draws, keyOf(i), 1)[0]!, draws.next()),
          DRAWS,
        );
        expect(chiSquare(within), `within, others ${others}`).toBeLessThan(CHI_SQUARE_MAX[255]);
      }
    });

    test("produces non-overlapping number sequences for adjacent keys", () => {
      for (const { others, keyOf } of streams()) {
        const draws = new KeyedRandom(`shared by ${others}`);
        const numbers = Array.from({ length: 300 }, (_, i) =>
          drawNumbers(draws, keyOf(i), 10),
        ).flat();
        // Even with an ideal generator, about one seed in a thousand would produce a duplicate here.
        expect(new Set(numbers).size, `others ${others}`).toBe(numbers.length);
      }
    });
  },
);

test("adjacent seeds produce uncorrelated numbers for the same key", () => {
  const firsts = Array.from({ length: 16_001 }, (_, seed) => {
    return drawNumbers(new KeyedRandom(`${seed}`), [1, 2, 3, 4], 1)[0]!;
  });
  const pairs = histogram(BIN_COUNT ** 2, (i) => binOfPair(firsts[i]!, firsts[i + 1]!), 16_000);
  expect(chiSquare(pairs)).toBeLessThan(CHI_SQUARE_MAX[255]);
});

describe("hash32()", () => {
  test("matches the golden hashes", () => {
    const hashes = [hash32(""), hash32("r1"), hash32("r1", 1), hash32("r1", -1), hash32("é€")];
    expect(hashes).toMatchInlineSnapshot(`
      [
        -1421968373,
        1842209694,
        2050504425,
        -558156475,
        -1843221185,
      ]
    `);
  });

  test("every nibble of hash32(name, salt) is uniformly distributed", () => {
    for (const salt of [0, 1, 0x9e37_79b9]) {
      for (let shift = 0; shift < 32; shift += 4) {
        const binOf = (i: number) => (hash32(`r${i}`, salt) >>> shift) & (BIN_COUNT - 1);
        const bins = histogram(BIN_COUNT, binOf, 16_000);
        expect(chiSquare(bins), `salt ${salt}, shift ${shift}`).toBeLessThan(CHI_SQUARE_MAX[15]);
      }
    }
  });

  test("returns distinct 32-bit integers for 2,000 robot names", () => {
    const hashes = Array.from({ length: 2000 }, (_, i) => hash32(`r${i}`));
    expect(hashes.every((hash) => hash === (hash | 0))).toBe(true);
    expect(new Set(hashes).size).toBe(2000);
  });
});
