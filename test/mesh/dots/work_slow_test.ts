/** Tests that the dot store does a bounded amount of work between pauses, however large it is. */
import { afterEach, describe, expect, test, vi } from "vitest";

import { type Delta, encodeDelta, type Entry } from "../../../mesh/dots/delta.ts";
import { DotStore } from "../../../mesh/dots/dot_store.ts";
import { WriterEntries } from "../../../mesh/dots/writer_entries.ts";
import { STAMP } from "./model/replica.ts";

const KEY_COUNT = 30_000;

/** One step, plus the small merge that completes it. */
const STEP_WORK_MAX = 4096;

afterEach(() => void vi.restoreAllMocks());

/** Returns the index of the `i`th key in a fixed permutation. */
function scattered(i: number): number {
  return (i * 18_541) % KEY_COUNT;
}

function encode(delta: Delta): Buffer {
  return Buffer.concat(Array.from(encodeDelta(delta), ({ bytes }) => bytes));
}

function createPair(): [DotStore, DotStore] {
  const a = new DotStore("a");
  const b = new DotStore("b");
  for (let i = 0; i < KEY_COUNT; i++) a.set(`k${i}`, "", STAMP);
  b.merge(a.commit());
  return [a, b];
}

/** Merges the deltas and returns the most range lookups and key changes between two pauses. */
function longestStep(store: DotStore, deltas: readonly Delta[]): number {
  const lookups = vi.spyOn(WriterEntries.prototype, "within");
  let changeCount = 0;
  let longest = 0;
  store.index.onChange = () => void (changeCount += 1);
  const endStep = (): void => {
    longest = Math.max(longest, changeCount + lookups.mock.calls.length);
    changeCount = 0;
    lookups.mockClear();
  };
  for (const delta of deltas) store.mergeInSteps(delta).forEach(endStep);
  endStep();
  return longest;
}

describe.each([
  ["sequential", (i: number) => i],
  ["scattered", scattered],
])("deleting half of the keys in %s order", (_, indexAt) => {
  test.each([500, KEY_COUNT / 2])("pauses regularly on a peer, at %i per commit", (batchSize) => {
    const [a, b] = createPair();
    const deltas: Delta[] = [];
    for (let i = 1; i <= KEY_COUNT / 2; i++) {
      a.delete(`k${indexAt(i)}`);
      if (i % batchSize === 0) deltas.push(a.commit());
    }
    expect(longestStep(b, deltas)).toBeLessThan(STEP_WORK_MAX);
    expect([...b.index.keys()].sort().join()).toBe([...a.index.keys()].sort().join());
  });
});

test("a series of small merges pauses only between them", () => {
  const a = new DotStore("a");
  const b = new DotStore("b");
  const sizes: number[] = [];
  for (let i = 1; i <= 7000; i++) {
    a.set(`k${i}`, "", STAMP);
    if (i % 1000 === 0) sizes.push(...b.mergeInSteps(a.commit()).map(() => b.size));
  }
  expect(sizes).toEqual([3000, 6000]);
});

test("a snapshot reads its entries only when it is encoded, and ignores later deletes", () => {
  const [a] = createPair();
  for (let i = 0; i < KEY_COUNT; i += 2) a.delete(`k${i}`);
  a.commit();
  a.tombstones.trim(0);
  const expected = encode(a.deltaSince(new Map()));
  let readCount = 0;
  for (const key of a.index.keys()) {
    const entry = a.index.get(key)[0]!;
    const { seq } = entry;
    Object.defineProperty(entry, "seq", { get: () => ((readCount += 1), seq) });
  }
  const snapshot = a.deltaSince(new Map());
  expect(readCount).toBeLessThan(100);
  a.delete("k1");
  expect(encode(snapshot).equals(expected)).toBe(true);
});

test("a writer's entries match an array while their blocks are joined and dropped", () => {
  const index = new WriterEntries();
  const all = Array.from({ length: KEY_COUNT }, (_, i): Entry => ({
    ...STAMP,
    writer: "a",
    seq: i + 1,
    key: "",
    value: "",
  }));
  for (const entry of all) index.append(entry);
  const removed = new Set<Entry>();
  for (let i = 0; i < KEY_COUNT; i++) {
    const entry = all[scattered(i)]!;
    if (index.remove(entry) && !index.remove(entry)) removed.add(entry);
    if (i % 199 !== 0) continue;
    const expected = all.slice(i, i + 300).filter((each) => !removed.has(each));
    expect(index.within([i + 1, i + 300])).toEqual(expected);
  }
  expect([removed.size, index.isEmpty]).toEqual([KEY_COUNT, true]);
});
