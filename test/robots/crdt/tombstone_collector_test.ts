/**
 * Tests TombstoneCollector in isolation. See kv_map_collection_test.ts for its use in KvMap.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import {
  keysWithin,
  GRACE_PERIOD_PASSES,
  type Tombstone,
  TombstoneCollector,
} from "../../../robots/crdt/tombstone_collector.ts";
import type { VersionVector } from "../../../robots/crdt/version_vector.ts";

type Counts = Record<string, number>;

const vector = (counts: Counts): VersionVector => new Map(Object.entries(counts));

const seenBy = (vectors: Record<string, Counts>): Map<string, VersionVector> =>
  new Map(Object.entries(vectors).map(([node, counts]) => [node, vector(counts)]));

function tombstone(key: string, clock: Counts, concurrent: Counts = {}): Tombstone {
  return { key, clock: vector(clock), known: vector({ ...clock, ...concurrent }) };
}

const progress = (counts: Counts) => ({ cut: vector(counts), collected: vector(counts) });

/** Every replica has seen two writes from node a and one from node b. */
const ALL_SEEN = seenBy({ a: { a: 2, b: 1 }, b: { a: 2, b: 1 } });

describe("TombstoneCollector.collect", () => {
  const x = tombstone("x", { a: 2 });

  test("removes a tombstone immediately when all replicas have seen all writes", () => {
    expect(new TombstoneCollector().collect([x], ALL_SEEN)).toEqual(["x"]);
  });

  test("keeps a tombstone until all replicas have seen any concurrent writes", () => {
    const collector = new TombstoneCollector();
    // Node a has not received node b's two writes, either of which could be to key x.
    const first = seenBy({ a: { a: 2 }, b: { a: 2, b: 2 } });
    expect(collector.collect([x], first)).toEqual([]);
    expect(collector.collect([x], seenBy({ a: { a: 2, b: 1 }, b: { a: 2, b: 3 } }))).toEqual([]);
    // Writes that node b made after seeing the deletion do not delay garbage collection.
    expect(collector.collect([x], seenBy({ a: { a: 2, b: 2 }, b: { a: 2, b: 9 } }))).toEqual(["x"]);
  });

  test("retains a tombstone until concurrent writes are causally stable", () => {
    const collector = new TombstoneCollector();
    const y = tombstone("y", { a: 1 }, { c: 1 });
    expect(collector.collect([x, y], ALL_SEEN)).toEqual(["x"]);
    const later = seenBy({ a: { a: 2, b: 1, c: 1 }, b: { a: 2, b: 1, c: 1 } });
    expect(collector.collect([y], later)).toEqual(["y"]);
  });

  test("keeps a tombstone for a grace period after a peer resends the deleted value", () => {
    const collector = new TombstoneCollector();
    collector.retain("x");
    for (let i = 0; i < GRACE_PERIOD_PASSES; i++) {
      expect(collector.collect([x], ALL_SEEN)).toEqual([]);
    }
    expect(collector.collect([x], ALL_SEEN)).toEqual(["x"]);
    collector.retain("x");
    collector.release("x");
    expect(collector.collect([x], ALL_SEEN)).toEqual(["x"]);
  });

  test("a tombstone is obsolete only once its whole vector clock is stable", () => {
    const collector = new TombstoneCollector();
    collector.collect([], ALL_SEEN);
    const clocks = [{ a: 2 }, { a: 1, b: 1 }, { a: 1, b: 2 }, { c: 1 }];
    expect(clocks.map((clock) => collector.isObsolete(vector(clock)))).toEqual([
      true,
      true,
      false,
      false,
    ]);
    const all = clocks.map((clock, at) => tombstone(`${at}`, clock));
    expect(keysWithin(all, collector.cut)).toEqual(["0", "1"]);
  });
});

test("isDeleted() returns true if and only if all replicas have seen the version", () => {
  const collector = new TombstoneCollector();
  expect(collector.isDeleted("a", 1)).toBe(false);
  collector.collect([], ALL_SEEN);
  const writes = [["a", 2] as const, ["a", 3] as const, ["b", 1] as const, ["c", 1] as const];
  expect(writes.map(([node, version]) => collector.isDeleted(node, version))).toEqual([
    true,
    false,
    true,
    false,
  ]);
});

describe("TombstoneCollector.merge", () => {
  test("removes tombstones that a peer has already garbage-collected", () => {
    const collector = new TombstoneCollector();
    const [x, y] = [tombstone("x", { a: 2 }), tombstone("y", { a: 3 })];
    expect(collector.merge(progress({ a: 2 }), [x, y])).toEqual(["x"]);
    expect([collector.isDeleted("a", 2), collector.isDeleted("a", 3)]).toEqual([true, false]);
    collector.merge(progress({ a: 1, b: 1 }), []);
    expect([collector.cut, collector.collected]).toEqual([
      vector({ a: 2, b: 1 }),
      vector({ a: 2, b: 1 }),
    ]);
  });

  test("merge() skips a stable tombstone unless its key has an unstable concurrent write", () => {
    const collector = new TombstoneCollector();
    collector.collect([], ALL_SEEN);
    collector.retain("x");
    const [x, y] = [tombstone("x", { a: 2 }), tombstone("y", { a: 1 }, { c: 1 })];
    expect(collector.merge(progress({ a: 2 }), [x, y])).toEqual(["y"]);
    expect(collector.collect([x], ALL_SEEN)).toEqual([]);
  });
});
