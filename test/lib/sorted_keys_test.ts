/** Tests the B+ tree against a sorted array. */
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import { SortedKeys } from "../../lib/sorted_keys.ts";

/** Enough keys for three levels. */
const KEY_COUNT = 8000;

test("each iterator yields the keys that existed at its start, despite later changes", () => {
  const random = seededRandom("1");
  const randomKey = (): string => String(randomBelow(random, KEY_COUNT));
  const model = new Set(Array.from({ length: KEY_COUNT }, randomKey));
  const tree = new SortedKeys([...model]);
  const snapshots: [actual: Iterable<string>, expected: string[]][] = [];
  const toggle = (key: string): void => {
    for (const set of [tree, model]) set[model.has(key) ? "delete" : "add"](key);
    if (random() > 0.002) return;
    const first = random() < 0.5 ? "" : randomKey();
    snapshots.push([tree.from(first), [...model].filter((each) => each >= first).sort()]);
    expect(tree.size).toBe(model.size);
  };
  // Deleting by prefix empties whole subtrees, and then the tree.
  for (const prefix of [/^[0-3]/, /^[5-9]/, /^/, /^4/]) {
    for (let i = 0; i < KEY_COUNT; i++) toggle(randomKey());
    for (const key of model) if (prefix.test(key)) toggle(key);
  }
  expect(snapshots.length).toBeGreaterThan(50);
  for (const [actual, expected] of snapshots) expect([...actual].join()).toBe(expected.join());
});

test("an iteration ends although each step adds a later key", () => {
  const tree = new SortedKeys();
  for (let i = 0; i < 200; i++) tree.add(`a${i}`);
  for (const key of tree.from("").take(1000)) tree.add(`z${key}`);
  expect(tree.size).toBe(400);
});

test.each(["a", "c", "e"])("refuses to delete the absent key %s", (key) => {
  const tree = new SortedKeys(["b", "d"]);
  expect(() => tree.delete(key)).toThrow("cannot delete a key that is not in the set");
  expect([tree.size, ...tree.from("")]).toEqual([2, "b", "d"]);
});
