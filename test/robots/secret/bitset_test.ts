/**
 * Tests Bitset against a Set of numbers as the reference model.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Bitset } from "../../../robots/secret/bitset.ts";

/**
 * Generates a bitset size, biased toward byte and word boundaries, together with valid indexes for
 * that size.
 */
const anySizeAndIndexes = fc
  .oneof(fc.nat(70), fc.constantFrom(31, 32, 33, 63, 64, 65, 96, 97, 1000))
  .chain((size) =>
    fc.tuple(fc.constant(size), fc.array(fc.nat(Math.max(0, size - 1)), { maxLength: size })),
  );

function bitset(size: number, indexes: Iterable<number>): Bitset {
  const set = new Bitset(size);
  for (const index of indexes) set.add(index);
  return set;
}

function ascending(indexes: Iterable<number>): number[] {
  return [...new Set(indexes)].sort((a, b) => a - b);
}

/** Reference implementation of `nextBeyond`. */
function referenceNextBeyond(
  local: readonly number[],
  remote: readonly number[],
  from: number,
): number {
  return ascending(local).find((index) => index >= from && !remote.includes(index)) ?? -1;
}

/** Generates a sequence of add, snapshot and clone operations on bitsets. */
const anySteps = fc.constantFrom(33, 64, 65, 100).chain((size) => {
  const anyAction = fc.oneof(fc.constantFrom("snapshot", "snapshot", "clone"), fc.nat(size - 1));
  const steps = fc.array(fc.record({ of: fc.nat(), act: anyAction }), { maxLength: 40 });
  return fc.record({ size: fc.constant(size), steps });
});

test("behaves like a Set of numbers", async () => {
  await fc.assert(
    fc.property(anySizeAndIndexes, ([size, indexes]) => {
      const model = new Set<number>();
      const set = new Bitset(size);
      for (const index of indexes) {
        expect(set.add(index)).toBe(!model.has(index));
        model.add(index);
        expect(set.count).toBe(model.size);
      }
      for (let index = 0; index < size + 40; index++) expect(set.has(index)).toBe(model.has(index));
      expect([...set.values()]).toEqual(ascending(model));
      expect(set.full).toBe(model.size === size);
    }),
  );
});

test("computes the set difference between bitsets of any two sizes", async () => {
  await fc.assert(
    fc.property(anySizeAndIndexes, anySizeAndIndexes, ([size, local], [otherSize, remote]) => {
      const difference = ascending(local).filter((index) => !remote.includes(index));
      const a = bitset(size, local);
      const b = bitset(otherSize, remote);
      expect([...a.minus(b)]).toEqual(difference);
      expect(a.exceeds(b)).toBe(difference.length > 0);
    }),
  );
});

describe("nextBeyond()", () => {
  test.each([0, 1, 31, 32, 33, 64, 65, 96, 97])(
    "nextBeyond() matches a linear search from every index (size %d)",
    async (size) => {
      const below =
        size === 0 ? fc.constant([]) : fc.array(fc.nat(size - 1), { maxLength: 2 * size });
      await fc.assert(
        fc.property(below, anySizeAndIndexes, (local, [otherSize, remote]) => {
          const a = bitset(size, local);
          const b = bitset(otherSize, remote);
          for (let from = 0; from < size + 40; from++) {
            expect(a.nextBeyond(b, from), `from ${from}`).toBe(
              referenceNextBeyond(local, remote, from),
            );
          }
          for (let from = 0; from < otherSize + 40; from++) {
            expect(b.nextBeyond(a, from), `reversed, from ${from}`).toBe(
              referenceNextBeyond(remote, local, from),
            );
          }
        }),
      );
    },
  );

  test("iterating with nextBeyond() yields the same indexes as minus()", async () => {
    await fc.assert(
      fc.property(anySizeAndIndexes, anySizeAndIndexes, ([size, local], [otherSize, remote]) => {
        const a = bitset(size, local);
        const b = bitset(otherSize, remote);
        const steps: number[] = [];
        for (let i = a.nextBeyond(b, 0); i >= 0; i = a.nextBeyond(b, i + 1)) steps.push(i);
        expect(steps).toEqual([...a.minus(b)]);
      }),
    );
  });

  test.each([1, 31, 32, 33, 64, 65, 97])(
    "finds a single set bit at any position in a bitset of size %d",
    (size) => {
      for (let index = 0; index < size; index++) {
        const one = bitset(size, [index]);
        expect(one.nextBeyond(new Bitset(0), 0)).toBe(index);
        expect(one.nextBeyond(new Bitset(0), index)).toBe(index);
        expect(one.nextBeyond(new Bitset(0), index + 1)).toBe(-1);
        expect(one.nextBeyond(one, 0)).toBe(-1);
      }
    },
  );
});

test("is full only when every bit is set or the size is 0", () => {
  expect(
    bitset(
      33,
      Array.from({ length: 32 }, (_, i) => i),
    ).full,
  ).toBe(false);
  expect(
    bitset(
      33,
      Array.from({ length: 33 }, (_, i) => i),
    ).full,
  ).toBe(true);
  expect(new Bitset(0).full).toBe(true);
});

test.each([-1, 33, 1.5, Number.NaN, Infinity, 2 ** 32])(
  "rejects index %d for a set of size 33",
  (index) => {
    const set = new Bitset(33);
    expect(() => set.add(index)).toThrow(
      `index must be a non-negative integer below 33, got ${index}`,
    );
    expect(set.count).toBe(0);
    expect(set.has(index)).toBe(false);
  },
);

test.each([-1, 1.5, Number.NaN])("rejects the invalid size %d", (size) => {
  expect(() => new Bitset(size)).toThrow(RangeError);
});

test("keeps a clone and its original independent", () => {
  const original = bitset(64, [1, 40]);
  const copy = original.clone();
  original.add(2);
  copy.add(3);
  expect([...original.values()]).toEqual([1, 2, 40]);
  expect([...copy.values()]).toEqual([1, 3, 40]);
  expect([original.count, copy.count]).toEqual([3, 3]);
});

describe("snapshot()", () => {
  test("setting bits does not affect earlier snapshots", () => {
    const original = bitset(64, [1, 40]);
    const before = original.snapshot();
    original.add(2);
    original.add(63);
    expect([...before.values()]).toEqual([1, 40]);
    expect([before.size, before.count, before.full]).toEqual([64, 2, false]);
    expect([...original.values()]).toEqual([1, 2, 40, 63]);
    expect([...original.snapshot().values()]).toEqual([1, 2, 40, 63]);
    expect([...before.values()]).toEqual([1, 40]);
  });

  test("a snapshot behaves like the original bitset when compared or encoded", async () => {
    await fc.assert(
      fc.property(anySizeAndIndexes, anySizeAndIndexes, ([size, local], [otherSize, remote]) => {
        const a = bitset(size, local);
        const b = bitset(otherSize, remote);
        const s = a.snapshot();
        const t = b.snapshot();
        expect([...s.minus(t)]).toEqual([...a.minus(b)]);
        expect([s.exceeds(t), s.exceeds(b), a.exceeds(t)]).toEqual(Array(3).fill(a.exceeds(b)));
        expect([s.exceeds(a), a.exceeds(s)]).toEqual([false, false]);
        expect([...s.toBytes()]).toEqual([...a.toBytes()]);
        expect(s.full).toBe(a.full);
      }),
    );
  });

  test.each([
    ["originals and clones", false],
    ["originals, clones and snapshots", true],
  ])("copies stay independent when %s are modified", async (_name, alsoToSnapshots) => {
    await fc.assert(
      fc.property(anySteps, ({ size, steps }) => {
        const sets = [{ set: new Bitset(size), model: new Set<number>(), open: true }];
        for (const { of, act } of steps) {
          const { set, model, open } = sets[of % sets.length]!;
          if (typeof act === "string") {
            const taken = { set: set[act](), model: new Set(model) };
            sets.push({ ...taken, open: alsoToSnapshots || act === "clone" });
          } else if (open) {
            expect(set.add(act)).toBe(!model.has(act));
            model.add(act);
          }
          for (const each of sets) {
            expect([...each.set.values()]).toEqual(ascending(each.model));
            expect(each.set.count).toBe(each.model.size);
          }
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe("Bitset encoding", () => {
  test("stores index i at bit i % 8 of byte i / 8 and omits trailing zero bytes", () => {
    expect([...bitset(100, [0, 9, 34]).toBytes()]).toEqual([0b1, 0b10, 0, 0, 0b100]);
    expect([...new Bitset(100).toBytes()]).toEqual([]);
  });

  test("round-trips any set", async () => {
    await fc.assert(
      fc.property(anySizeAndIndexes, ([size, indexes]) => {
        const decoded = Bitset.fromBytes(size, bitset(size, indexes).toBytes());
        expect([...decoded!.values()]).toEqual(ascending(indexes));
        expect(decoded!.count).toBe(new Set(indexes).size);
      }),
    );
  });

  test.each([1, 8, 31, 32, 33, 96])("encodes and decodes a bitset with all %d bits set", (size) => {
    const full = bitset(
      size,
      Array.from({ length: size }, (_, i) => i),
    );
    const decoded = Bitset.fromBytes(size, full.toBytes());
    expect([decoded!.count, decoded!.full]).toEqual([size, true]);
  });

  test("fromBytes() rejects input that exceeds the bitset's capacity", async () => {
    await fc.assert(
      fc.property(fc.nat(80), fc.uint8Array({ maxLength: 12 }), (size, bytes) => {
        const bits = [...bytes].flatMap((byte, i) =>
          [0, 1, 2, 3, 4, 5, 6, 7].filter((bit) => (byte >> bit) & 1).map((bit) => i * 8 + bit),
        );
        const fits = bytes.length <= Math.ceil(size / 8) && bits.every((bit) => bit < size);
        const set = Bitset.fromBytes(size, bytes);
        expect(set && [...set.values()]).toEqual(fits ? bits : undefined);
      }),
    );
  });

  test("decodes the highest valid bit and rejects an out-of-range bit", () => {
    expect(Bitset.fromBytes(9, Uint8Array.of(0, 0b10))).toBeUndefined();
    expect(Bitset.fromBytes(9, Uint8Array.of(0, 0b01))!.has(8)).toBe(true);
    expect(Bitset.fromBytes(8, Uint8Array.of(0, 0))).toBeUndefined();
  });
});

test("resume() restores the bits saved by suspend() without modifying earlier snapshots", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 100 }), fc.array(fc.nat(99)), (size, indexes) => {
      const set = new Bitset(size);
      const other = new Bitset(size);
      for (const index of indexes) if (index < size) set.add(index);
      other.add(0);
      const before = other.snapshot();
      const words = new Int32Array(8);
      set.suspend(words, 3);
      other.resume(words, 3);
      expect([[...other.values()], other.count]).toEqual([[...set.values()], set.count]);
      expect([...before.values()]).toEqual([0]);
    }),
  );
});

test("fromArray accepts members in any order and with duplicates, and toArray sorts them", async () => {
  await fc.assert(
    fc.property(anySizeAndIndexes, ([size, indexes]) => {
      expect(Bitset.fromArray(size, [...indexes, ...indexes])!.toArray()).toEqual(
        ascending(indexes),
      );
      for (const invalid of [-1, 0.5, NaN, size])
        expect(Bitset.fromArray(size, [...indexes, invalid])).toBeUndefined();
    }),
  );
});
