/**
 * Tests that KvMap collects tombstones without resurrecting deleted values.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { encodeState } from "../../../robots/crdt/entries.ts";
import { KvMap } from "../../../robots/crdt/kv_map.ts";
import { GRACE_PERIOD_PASSES } from "../../../robots/crdt/tombstone_collector.ts";
import { forgedWrite, KEYS, KvWorld, pull, seenBy } from "../../support/kv_world.ts";
import { runs } from "../../support/runs.ts";

const ONE = Uint8Array.of(1);
const TWO = Uint8Array.of(2);

/** Number of simulations per test. */
const SEEDS_PER_TEST = runs(5, 20);

function maps<const Names extends readonly string[]>(
  ...names: Names
): { [I in keyof Names]: KvMap } {
  return names.map((name) => new KvMap(name)) as unknown as { [I in keyof Names]: KvMap };
}

function syncAll(...all: KvMap[]): void {
  for (let round = 0; round < 2; round++) {
    for (const to of all) for (const from of all) if (to !== from) pull(to, from);
  }
}

describe("KvMap.collect", () => {
  test("removes a tombstone once all replicas have seen it", () => {
    const [a, b, c] = maps("a", "b", "c");
    a.set("x", ONE, 10);
    a.set("y", ONE, 10);
    syncAll(a, b, c);
    b.delete("x", 20);
    expect(b.collect(seenBy(a, b, c)), "seen by one replica").toBe(0);
    pull(a, b);
    expect(a.collect(seenBy(a, b, c)), "seen by two replicas").toBe(0);
    pull(c, b);
    expect([a, b, c].map((map) => map.collect(seenBy(a, b, c)))).toEqual([1, 1, 1]);
    expect([a, b, c].map((map) => [...map.keys()])).toEqual([["y"], ["y"], ["y"]]);
    expect(a.history("x")).toBeUndefined();
  });

  test("removes tombstones while other replicas keep writing", () => {
    const [a, b] = maps("a", "b");
    let collected = 0;
    for (let round = 0; round < 20; round++) {
      a.set(`x${round}`, ONE, round);
      a.delete(`x${round}`, round);
      pull(b, a);
      b.set("y", ONE, round);
      collected += a.collect(seenBy(a, b));
      pull(a, b);
    }
    expect(collected).toBeGreaterThan(15);
  });

  test("retains a tombstone while a concurrent write may be in flight", () => {
    const [a, b, c] = maps("a", "b", "c");
    a.set("x", ONE, 10);
    syncAll(a, b, c);
    b.set("x", TWO, 15);
    const late = b.entry("x")!;
    a.delete("x", 20);
    pull(b, a);
    pull(c, a);
    expect([a, c].map((map) => map.collect(seenBy(a, b, c)))).toEqual([0, 0]);
    expect([a, c].map((map) => [map.join(late, 1_000), map.has("x")])).toEqual([
      ["known", false],
      ["known", false],
    ]);
    syncAll(a, b, c);
    expect([a, b, c].map((map) => map.collect(seenBy(a, b, c)))).toEqual([1, 1, 1]);
    for (const map of [a, b, c]) {
      map.join(late, 1_000);
      expect(map.has("x")).toBe(false);
    }
  });

  test("retains a tombstone until all replicas have seen the write it deletes", () => {
    const [a, b, c] = maps("a", "b", "c");
    for (const key of ["u", "v", "x"]) c.set(key, ONE, 10);
    const late = c.entry("x")!;
    a.join(late, 10);
    a.delete("x", 20);
    pull(b, a);
    pull(a, b);
    // Replica c is dead, and no live replica has seen its first two writes.
    expect(a.collect(seenBy(a, b))).toBe(0);
    expect(b.join(late, 30)).toBe("known");
    syncAll(a, b, c);
    expect(a.collect(seenBy(a, b)), "c's writes have now been seen").toBe(1);
  });

  test("tombstone collection waits for new replicas but not for dead replicas", () => {
    const [a, b, c] = maps("a", "b", "c");
    a.set("x", ONE, 10);
    syncAll(a, b);
    a.delete("x", 20);
    b.set("y", ONE, 20);
    expect(a.collect(seenBy(a, b))).toBe(0);
    syncAll(a, b);
    expect(a.collect(seenBy(a, b, c)), "c has seen nothing").toBe(0);
    c.set("z", ONE, 5);
    const seenByAll = seenBy(a, b, c);
    expect(a.collect(new Map(seenByAll).set("c", new Map()))).toBe(0);
    expect(a.collect(seenBy(a, b)), "c is dead").toBe(1);
  });
});

/** Creates replicas a, b and c. Replicas a and b garbage-collect a tombstone while c is offline. */
function collectWithOfflineReplica(): {
  all: [KvMap, KvMap, KvMap];
  old: Uint8Array;
  tombstone: Uint8Array;
} {
  const all = maps("a", "b", "c") as [KvMap, KvMap, KvMap];
  const [a, b, c] = all;
  a.set("x", ONE, 10);
  const old = a.entry("x")!;
  syncAll(a, b);
  b.delete("x", 20);
  const tombstone = b.entry("x")!;
  syncAll(a, b);
  // Replica c has been offline the whole time and is considered dead.
  expect([a, b].map((map) => map.collect(seenBy(a, b)))).toEqual([1, 1]);
  expect(c.size).toBe(0);
  return { all, old, tombstone };
}

describe("KvMap.collected", () => {
  test("does not mark versions as garbage-collected until every replica has seen them", () => {
    const [a, b] = maps("a", "b");
    a.versions.adopt(new Map([["c", 99]]));
    b.set("x", ONE, 10);
    pull(a, b);
    expect(a.collect(seenBy(a, b))).toBe(0);
    expect(a.collected).toEqual(new Map([["b", 1]]));
  });

  test("does not mark a write as garbage-collected before receiving it", () => {
    const [a, b, c] = maps("a", "b", "c");
    b.set("x", ONE, 10);
    syncAll(b, c);
    a.collect(seenBy(b, c));
    expect([a.collected.size, a.join(b.entry("x")!, 20), a.has("x")]).toEqual([0, "added", true]);
  });

  test("the garbage collection watermark does not regress when a lagging replica joins", () => {
    const [a, b, c, d] = maps("a", "b", "c", "d");
    d.set("x", ONE, 10);
    syncAll(a, b, d);
    a.collect(seenBy(a, b));
    a.collect(seenBy(a, b, c));
    expect(a.collected).toEqual(new Map([["d", 1]]));
  });
});

describe("KvMap after tombstone collection", () => {
  test("a late duplicate write does not resurrect a deleted key", () => {
    const { all, old } = collectWithOfflineReplica();
    const [a, b] = all;
    expect(a.check(old, 30)).toBe("added");
    expect(a.join(old, 30)).toBe("added");
    expect([a.has("x"), a.liveCount, a.history("x")?.deleted]).toEqual([false, 0, true]);
    syncAll(a, b);
    expect([a.has("x"), b.has("x")]).toEqual([false, false]);
    for (let i = 0; i <= GRACE_PERIOD_PASSES; i++) a.collect(seenBy(a, b));
    expect([a.size, b.size]).toEqual([0, 0]);
  });

  test("a series of stale writes does not resurrect a deleted key", () => {
    const [a, b] = maps("a", "b");
    a.set("x", ONE, 10);
    const first = a.entry("x")!;
    a.set("x", TWO, 11);
    const second = a.entry("x")!;
    a.delete("x", 12);
    const tombstone = a.entry("x")!;
    syncAll(a, b);
    expect(b.collect(seenBy(a, b))).toBe(1);
    for (const [entry, outcome] of [
      [first, "added"],
      [second, "added"],
      [first, "known"],
      [tombstone, "added"],
      [second, "known"],
    ] as const) {
      expect([b.join(entry, 30), b.has("x")]).toEqual([outcome, false]);
    }
  });

  test("ignores a tombstone that arrives again after it was garbage-collected", () => {
    const { all, tombstone } = collectWithOfflineReplica();
    expect([all[0].join(tombstone, 30), all[0].size]).toEqual(["known", 0]);
  });

  test("does not resurrect a key when an offline replica returns with the old value", () => {
    const { all, old } = collectWithOfflineReplica();
    const [a, b, c] = all;
    c.join(old, 30);
    expect(c.has("x")).toBe(true);
    pull(a, c);
    pull(c, b);
    expect(c.has("x"), "b no longer has the tombstone").toBe(true);
    pull(c, a);
    expect([a, b, c].map((map) => map.has("x"))).toEqual([false, false, false]);
    for (let i = 0; i <= GRACE_PERIOD_PASSES; i++) {
      syncAll(a, b, c);
      for (const map of all) map.collect(seenBy(...all));
    }
    expect([a, b, c].map((map) => map.size)).toEqual([0, 0, 0]);
  });

  test("starts a new vector clock when a garbage-collected key is written again", () => {
    const [a, b] = maps("a", "b");
    a.set("x", ONE, 10);
    syncAll(a, b);
    b.set("x", TWO, 15);
    a.delete("x", 20);
    syncAll(a, b);
    expect(a.collect(seenBy(a, b))).toBe(1);
    a.set("x", ONE, 30);
    expect(a.history("x")).toMatchObject({ clock: new Map([["a", 3]]), contested: false });
  });

  test("lets a reconnected replica write to a deleted key", () => {
    const { all, old } = collectWithOfflineReplica();
    const [a, b, c] = all;
    c.join(old, 30);
    c.set("x", TWO, 30);
    syncAll(a, b, c);
    expect([a, b, c].map((map) => map.get("x"))).toEqual([TWO, TWO, TWO]);
    expect(b.history("x")!.deleted).toBe(false);
  });

  test("does not mistake a delayed write for one that was deleted and garbage-collected", () => {
    const [a, b] = maps("a", "b");
    a.set("y", ONE, 10);
    const late = a.entry("y")!;
    a.set("x", ONE, 10);
    b.join(a.entry("x")!, 10);
    b.delete("x", 20);
    pull(a, b);
    expect([a, b].map((map) => map.collect(seenBy(a, b)))).toEqual([0, 0]);
    expect([b.join(late, 30), b.has("y")]).toEqual(["added", true]);
  });

  test("renews the tombstone's grace period each time the deleted value reappears", () => {
    const { all, old } = collectWithOfflineReplica();
    const [a, b] = all;
    const sizes: number[] = [];
    a.join(old, 30);
    for (let i = 0; i < GRACE_PERIOD_PASSES; i++) {
      a.collect(seenBy(a, b));
      sizes.push(a.size);
    }
    a.join(old, 30);
    a.collect(seenBy(a, b));
    expect([new Set(sizes), a.size]).toEqual([new Set([1]), 1]);
  });

  test("cancels a tombstone's grace period when its key is recreated and deleted again", () => {
    const { all, old } = collectWithOfflineReplica();
    const [a, b] = all;
    a.join(old, 30);
    a.set("x", TWO, 40);
    a.delete("x", 50);
    pull(b, a);
    expect([a.collect(seenBy(a, b)), a.size]).toEqual([1, 0]);
  });
});

describe("KvMap timestamp validation", () => {
  test("rejects a future-dated write to a deleted key and does not advance the clock", () => {
    const [a] = collectWithOfflineReplica().all;
    for (const value of [9, undefined]) {
      expect(a.join(forgedWrite(30, "a", [["a", 1]], value, 4.4e15), 30)).toBe("ahead");
    }
    expect([a.size, a.set("z", ONE, 50).era]).toEqual([0, 0]);
    expect(new KvMap("r").join(a.entry("z")!, 50)).toBe("added");
  });

  test("rejects both remote entries and local writes when nowMs is NaN", () => {
    const [a, b] = maps("a", "b");
    a.set("x", ONE, 10);
    expect(b.join(a.entry("x")!, Number.NaN)).toBe("ahead");
    expect(() => a.set("x", TWO, Number.NaN)).toThrow("nowMs must be a finite number, got NaN");
    expect(a.get("x")).toEqual(ONE);
  });
});

describe("KvMap under random faults", () => {
  let collected = 0;

  test.each(Array.from({ length: 20 }, (_, at) => at * SEEDS_PER_TEST))(
    "converges without losing writes or resurrecting deleted values (starting at seed %d)",
    (from) => {
      for (let seed = from; seed < from + SEEDS_PER_TEST; seed++) {
        const world = new KvWorld(seed);
        world.run();
        const [first] = world.all as [KvMap, ...KvMap[]];
        for (const map of world.all) expect(live(map), `seed ${seed}`).toEqual(live(first));
        for (const key of KEYS) {
          const label = `seed ${seed}, key ${key}`;
          const latest = world.latest(key);
          const alive = world.currentWrite(first, key);
          // A write may survive a concurrent deletion if its writer was considered dead.
          if (alive !== undefined && alive !== latest) {
            const deletions = [...world.writes.values()].filter(({ isDelete }) => isDelete);
            expect(world.isolated, label).toBeDefined();
            expect(
              deletions.some(({ past }) => past.has(alive)),
              label,
            ).toBe(false);
          } else expect(alive, label).toBe(latest?.isDelete === true ? undefined : latest);
        }
        world.collectAll();
        for (const map of world.all) {
          expect(map.size, `seed ${seed}: all tombstones are collected`).toBe(map.liveCount);
          expect(encodeState(map), `seed ${seed}`).toEqual(encodeState(first));
        }
        collected += world.collected;
      }
    },
  );

  test("the randomized runs in this suite exercise tombstone garbage collection", () => {
    expect(collected).toBeGreaterThan(50 * SEEDS_PER_TEST);
  });
});

function live(map: KvMap): object {
  return Object.fromEntries(map.liveKeys().map((key) => [key, map.get(key)]));
}
