/** Tests the hash table of the key index and its hash function. */
import { expect, test } from "vitest";

import { KeyHasher } from "../../../mesh/dots/key_hasher.ts";
import { KeyTable } from "../../../mesh/dots/key_table.ts";

interface Item {
  readonly key: string;
  readonly step: number;
}

const SECRET = Uint8Array.of(0, 1, 2, 3, 4, 5, 6, 7);

/** Sends all keys to the last few slots, so that every search wraps around. */
class CollidingHasher extends KeyHasher {
  override hash(key: string): number {
    return super.hash(key) | ~7;
  }
}

/** Fills and drains a table twice, compares it with a Map, and returns the orders of its keys. */
function churn(hasher: KeyHasher): string[] {
  const table = new KeyTable<Item>(hasher);
  const model = new Map<string, Item>();
  const keys = Array.from({ length: 101 }, (_, i) => `k${i}`);
  const orders: string[] = [];
  for (let step = 0; step < 1000; step++) {
    const item = { key: keys[(step * 37) % keys.length]!, step };
    const isFilling = step % 500 < 250;
    if (isFilling === (step % 11 !== 0)) {
      table.set(item);
      model.set(item.key, item);
    } else {
      table.delete(item.key);
      model.delete(item.key);
    }
    expect(keys.filter((key) => table.get(key) !== model.get(key))).toEqual([]);
    expect(table.items).toHaveLength(model.size);
    orders.push(table.items.map(({ key }) => key).join());
  }
  return orders;
}

test("hashes a key as HalfSipHash-1-3 hashes its UTF-16LE encoding", () => {
  const hasher = new KeyHasher(SECRET);
  const hashes = ["", "a", "ab", "né€😀", "x".repeat(131)].map((key) => hasher.hash(key) >>> 0);
  expect(hashes).toEqual([0x5814c896, 0x7b5c068b, 0x2656fa89, 0x49fe4916, 0x50137f32]);
});

test("a table matches a Map as it grows and shrinks, and its order does not depend on the hash", () => {
  expect(churn(new KeyHasher(SECRET))).toEqual(churn(new CollidingHasher()));
});

test("takeAll() returns the items in order of first insertion and empties the table", () => {
  const table = new KeyTable<Item>(new KeyHasher(SECRET));
  for (const length of [100, 100, 1, 3]) {
    const keys = Array.from({ length }, (_, i) => `k${i}`);
    for (const key of keys) table.set({ key, step: 0 });
    for (const key of keys.toReversed()) table.set({ key, step: 1 });
    expect(table.takeAll()).toEqual(keys.map((key) => ({ key, step: 1 })));
    expect(keys.filter((key) => table.get(key) !== undefined)).toEqual([]);
  }
});
