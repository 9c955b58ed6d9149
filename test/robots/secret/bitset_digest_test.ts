/**
 * Tests how `pickMissing` selects items to send under a size limit.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Bitset } from "../../../robots/secret/bitset.ts";
import { pickMissing } from "../../../robots/secret/bitset_digest.ts";

const SIZE = 40;

const anyIndexes = fc.uniqueArray(fc.nat(SIZE - 1));

function bitset(indexes: readonly number[]): Bitset {
  const set = new Bitset(SIZE);
  for (const index of indexes) set.add(index);
  return set;
}

test("selects missing items in order up to the byte limit, but always at least one item", async () => {
  const anyBytes = fc.array(fc.integer({ min: 1, max: 50 }), { minLength: SIZE, maxLength: SIZE });
  await fc.assert(
    fc.property(anyIndexes, anyIndexes, fc.nat(300), anyBytes, (local, remote, bytesMax, bytes) => {
      const missing = local.filter((index) => !remote.includes(index)).sort((a, b) => a - b);
      const picked = pickMissing(bitset(local), bitset(remote), bytesMax, (index) => bytes[index]!);
      expect(picked).toEqual(missing.slice(0, picked.length));
      expect(picked.length === 0).toBe(missing.length === 0);
      const bytesOf = (indexes: number[]) => indexes.reduce((sum, i) => sum + bytes[i]!, 0);
      // The selection must fit the byte budget unless it is a single item. It must also leave no
      // room for the next item.
      expect(picked.length <= 1 || bytesOf(picked) <= bytesMax).toBe(true);
      const more = missing.slice(0, picked.length + 1);
      expect(more.length === picked.length || bytesOf(more) > bytesMax).toBe(true);
    }),
  );
});

test("includes an item that exactly fills the byte budget", () => {
  const local = bitset([1, 2, 3]);
  const remote = bitset([]);
  expect(pickMissing(local, remote, 20, () => 10)).toEqual([1, 2]);
  expect(pickMissing(local, remote, 19, () => 10)).toEqual([1]);
  expect(pickMissing(local, remote, 0, () => 10)).toEqual([1]);
});

test("eventually selects every missing item under any byte budget", async () => {
  await fc.assert(
    fc.property(anyIndexes, anyIndexes, fc.nat(30), (local, remote, bytesMax) => {
      const a = bitset(local);
      const b = bitset(remote);
      for (let round = 0; round < SIZE && a.exceeds(b); round++) {
        for (const index of pickMissing(a, b, bytesMax, () => 10)) b.add(index);
      }
      expect(a.exceeds(b)).toBe(false);
    }),
  );
});
