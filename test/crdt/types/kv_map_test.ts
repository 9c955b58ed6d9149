/**
 * Tests KvMap conflict resolution, deletion, clocks and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { encodeState, joinState, stateDigest } from "../../../crdt/types/entries.ts";
import { KvMap } from "../../../crdt/types/kv_map.ts";
import { hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws } from "../../support/crdt_laws.ts";
import { forgedWrite as forged } from "../../support/forged_write.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const set = (key: string, value: number) => (map: KvMap, nowMs: number) =>
  void map.set(key, Uint8Array.of(value), nowMs);

const remove = (key: string) => (map: KvMap, nowMs: number) => void map.delete(key, nowMs);

const someKey = fc.constantFrom("", "x", "y");

testCrdtLaws<KvMap>({
  name: "kv_map",
  make: (node) => new KvMap(node),
  operation: fc.oneof(
    fc.tuple(someKey, fc.nat(2)).map(([key, value]) => set(key, value)),
    someKey.map(remove),
  ),
  sampleOperations: [set("x", 1), set("x", 2), remove("x"), set("y", 1)],
});

function push(from: KvMap, to: KvMap, nowMs: number): void {
  joinState(to, encodeState(from), nowMs);
}

function sync(a: KvMap, b: KvMap, nowMs: number): void {
  push(a, b, nowMs);
  push(b, a, nowMs);
  expect(encodeState(a)).toEqual(encodeState(b));
}

function createPair(): [KvMap, KvMap] {
  return [new KvMap("a"), new KvMap("b")];
}

describe("KvMap set and delete", () => {
  test("stores a value on set and leaves a tombstone on delete", () => {
    const map = new KvMap("a");
    map.set("x", Uint8Array.of(1), 5);
    map.set("y", Uint8Array.of(2), 5);
    map.delete("y", 5);
    expect([map.get("x"), map.has("x"), map.has("y"), map.get("z")]).toEqual([
      Uint8Array.of(1),
      true,
      false,
      undefined,
    ]);
    expect([map.liveKeys(), map.liveCount, map.size]).toEqual([["x"], 1, 2]);
    expect([map.history("y")?.deleted, map.history("z")]).toEqual([true, undefined]);
  });

  test("writes nothing when deleting an absent key", () => {
    const map = new KvMap("a");
    expect([map.delete("x", 5), map.size]).toEqual([undefined, 0]);
    map.set("x", Uint8Array.of(1), 5);
    expect(map.delete("x", 5)).toMatchObject({ wallMs: 5, counter: 1 });
    expect([map.delete("x", 5), map.versions.seen()]).toEqual([undefined, new Map([["a", 2]])]);
  });

  test("set() copies the value, so later changes to the caller's buffer have no effect", () => {
    const map = new KvMap("a");
    const value = Uint8Array.of(1);
    map.set("x", value, 5);
    value[0] = 2;
    expect(map.get("x")).toEqual(Uint8Array.of(1));
  });

  test("replicates string values and replaces unpaired UTF-16 surrogates with U+FFFD", () => {
    const [a, b] = createPair();
    for (const text of ["[1,2]", "é", "", "x".repeat(1000)]) {
      a.set("x", text, 5);
      push(a, b, 5);
      expect(b.get("x")).toBe(text);
    }
    a.set("x", "\ud800", 5);
    expect(a.get("x")).toBe("\ufffd");
  });
});

describe("KvMap tombstones", () => {
  test("does not resurrect a deleted key when a duplicate of the old write arrives late", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), 10);
    const late = a.entry("x")!;
    push(a, b, 10);
    b.delete("x", 20);
    sync(a, b, 20);
    expect([a.join(late, 30), b.join(late, 30)]).toEqual(["known", "known"]);
    expect([a.has("x"), b.has("x")]).toEqual([false, false]);
  });

  test("lets a node with a slow clock delete a write from a node with a fast clock", () => {
    const [fast, slow] = createPair();
    fast.set("x", Uint8Array.of(1), 50_000);
    push(fast, slow, 1_000);
    slow.delete("x", 1_000);
    sync(fast, slow, 50_000);
    expect(fast.has("x")).toBe(false);
  });

  test("resolves a concurrent write and delete by timestamp and marks the key as contested", () => {
    for (const [deletedMs, wroteMs, survives] of [
      [20, 30, true],
      [30, 20, false],
    ] as const) {
      const [a, b] = createPair();
      a.set("x", Uint8Array.of(1), 10);
      sync(a, b, 10);
      a.delete("x", deletedMs);
      b.set("x", Uint8Array.of(2), wroteMs);
      const [deletion, write] = [a.entry("x")!, b.entry("x")!];
      a.join(write, 40);
      b.join(deletion, 40);
      expect([a.has("x"), b.has("x")]).toEqual([survives, survives]);
      expect([a.history("x")!.contested, b.history("x")!.contested]).toEqual([true, true]);
      b.set("x", Uint8Array.of(3), 50);
      sync(a, b, 50);
      expect([a.history("x")!.contested, b.history("x")!.contested]).toEqual([false, false]);
    }
  });
});

describe("KvMap with clock skew", () => {
  test("a node whose clock is an hour behind can still overwrite a value", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), HOUR_MS);
    push(a, b, 0);
    expect(b.get("x")).toEqual(Uint8Array.of(1));
    b.set("x", Uint8Array.of(2), 10);
    expect(b.history("x")!.stamp).toEqual({ era: 1, wallMs: 10, counter: 0, node: "b" });
    sync(a, b, HOUR_MS);
    expect(a.get("x")).toEqual(Uint8Array.of(2));
    a.set("x", Uint8Array.of(3), HOUR_MS);
    sync(a, b, 20);
    expect(b.get("x")).toEqual(Uint8Array.of(3));
  });

  test("keeps accepting writes from a node whose clock was briefly a day ahead", () => {
    const [a, b] = createPair();
    b.set("once", Uint8Array.of(1), DAY_MS);
    for (const nowMs of [10, 20]) {
      b.set(`at ${nowMs}`, Uint8Array.of(1), nowMs);
      sync(a, b, nowMs);
      expect(a.history(`at ${nowMs}`)!.stamp.wallMs).toBe(nowMs);
    }
    expect(a.liveKeys()).toEqual(["at 10", "at 20", "once"]);
    expect(a.set("x", Uint8Array.of(1), 30).wallMs, "the peer's clock does not jump").toBe(30);
  });

  test("rejects both remote entries and local writes when nowMs is NaN", () => {
    const [a, b] = createPair();
    a.set("x", "old", 10);
    expect(b.join(a.entry("x")!, Number.NaN)).toBe("ahead");
    expect(() => a.set("x", "new", Number.NaN)).toThrow("nowMs must be a finite number, got NaN");
    expect(a.get("x")).toBe("old");
  });

  test("lets later writes win after the wall clock moves backward", () => {
    const map = new KvMap("a");
    map.set("x", Uint8Array.of(1), HOUR_MS);
    const old = map.entry("x")!;
    map.set("x", Uint8Array.of(2), 10);
    expect(map.join(old, HOUR_MS)).toBe("known");
    expect(map.get("x")).toEqual(Uint8Array.of(2));
    const other = new KvMap("b");
    other.join(map.entry("x")!, HOUR_MS);
    other.join(old, HOUR_MS);
    expect(other.get("x")).toEqual(Uint8Array.of(2));
  });

  test("breaks same-millisecond ties by node name on every replica", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(9), 10);
    b.set("x", Uint8Array.of(1), 10);
    sync(a, b, 10);
    expect([a.get("x"), b.get("x")]).toEqual([Uint8Array.of(1), Uint8Array.of(1)]);
  });

  test("a write overrides its causal predecessors regardless of clock skew", () => {
    const step = fc.record({
      at: fc.nat(2),
      from: fc.option(fc.nat(2), { nil: undefined }),
      isDelete: fc.boolean(),
      nowMs: fc.oneof(fc.nat(3), fc.constantFrom(HOUR_MS, DAY_MS)),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
        const maps = ["a", "b", "c"].map((node) => new KvMap(node));
        for (const { at, from, isDelete, nowMs } of steps) {
          const map = maps[at]!;
          if (from !== undefined) {
            for (const key of maps[from]!.keys()) map.join(maps[from]!.entry(key)!, nowMs);
            continue;
          }
          const before = map.entry("x");
          const previous = map.history("x");
          const stamp = isDelete ? map.delete("x", nowMs) : map.set("x", Uint8Array.of(1), nowMs);
          if (before === undefined || stamp === undefined) continue;
          expect(map.history("x")).toMatchObject({ stamp, contested: false });
          for (const [node, number] of previous!.clock) {
            expect(map.history("x")!.clock.get(node)).toBeGreaterThanOrEqual(number);
          }
          const reader = new KvMap("z");
          for (const entry of [map.entry("x")!, before]) reader.join(entry, 0);
          expect(reader.history("x")!.stamp).toEqual(stamp);
        }
      }),
    );
  });
});

describe("KvMap vector clocks", () => {
  test("a write's vector clock includes the remote write it replaces", () => {
    const [a, b] = createPair();
    a.set("y", Uint8Array.of(1), 10);
    a.set("x", Uint8Array.of(1), 10);
    push(a, b, 10);
    b.set("x", Uint8Array.of(2), 10);
    expect(b.history("x")!.clock).toEqual(new Map(Object.entries({ a: 2, b: 1 })));
  });

  test("distinguishes concurrent writes from causal overwrites", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), 10);
    b.set("x", Uint8Array.of(2), 20);
    push(b, a, 20);
    expect([a.history("x")!.contested, b.history("x")!.contested]).toEqual([true, false]);
    a.set("x", Uint8Array.of(3), 30);
    expect(a.history("x")).toMatchObject({
      clock: new Map(Object.entries({ a: 2, b: 1 })),
      contested: false,
    });
    push(a, b, 30);
    expect(b.history("x")!.contested).toBe(false);
  });

  test("after a conflict, the next write's vector clock dominates both conflicting writes", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), 10);
    b.set("x", Uint8Array.of(2), 20);
    push(a, b, 20);
    expect(b.history("x")).toMatchObject({ clock: new Map([["b", 1]]), contested: true });
    b.delete("x", 20);
    expect(b.history("x")!.clock).toEqual(new Map(Object.entries({ a: 1, b: 2 })));
  });
});

describe("KvMap.versions", () => {
  test("ignores a peer's claim to have seen writes that this node has not made yet", () => {
    const map = new KvMap("a");
    map.set("x", Uint8Array.of(1), 10);
    map.versions.markReferenced("b", 9);
    map.versions.adopt(new Map(Object.entries({ a: 9, b: 9 })));
    expect(map.versions.seen()).toEqual(new Map(Object.entries({ a: 1, b: 9 })));
    map.set("x", Uint8Array.of(2), 10);
    expect(map.versions.seen()).toEqual(new Map(Object.entries({ a: 2, b: 9 })));
    map.versions.adopt(new Map([["b", 3]]));
    expect(map.versions.seen().get("b")).toBe(9);
  });

  test("a restarted node does not reuse version numbers after restoring state from a peer", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), 10);
    a.set("x", Uint8Array.of(2), 10);
    push(a, b, 10);
    const restarted = new KvMap("a");
    push(b, restarted, 10);
    expect(restarted.versions.seen(), "the first write may be missing").toEqual(new Map());
    restarted.set("x", Uint8Array.of(3), 10);
    expect(restarted.history("x")!.clock).toEqual(new Map([["a", 3]]));
    restarted.versions.adopt(b.versions.seen());
    restarted.versions.adopt(new Map([["a", 2]]));
    expect(restarted.versions.seen()).toEqual(new Map([["a", 3]]));
  });

  test("adopting the writer's version vector fills gaps left by overwritten writes", () => {
    const [a, b] = createPair();
    for (const key of ["x", "y", "x", "z"]) a.set(key, Uint8Array.of(1), 10);
    push(a, b, 10);
    expect([b.versions.seen(), b.versions.beyond()]).toEqual([
      new Map(),
      [{ origin: "a", from: 2, to: 4 }],
    ]);
    b.versions.adopt(a.versions.seen());
    expect([b.versions.seen(), b.versions.beyond()]).toEqual([new Map([["a", 4]]), []]);
    expect([...a.versions.newer(new Map([["a", 2]]))]).toEqual([
      { origin: "a", version: 3, key: "x" },
      { origin: "a", version: 4, key: "z" },
    ]);
  });

  test("marks a write as seen even if it arrives after the write that superseded it", () => {
    const [a, b] = createPair();
    a.set("x", Uint8Array.of(1), 10);
    const late = a.entry("x")!;
    a.set("x", Uint8Array.of(2), 10);
    push(a, b, 10);
    expect([b.join(late, 10), b.versions.seen()]).toEqual(["known", new Map([["a", 2]])]);
  });

  test("set() throws only if the local version counter overflows", () => {
    const last = Number.MAX_SAFE_INTEGER;
    const map = new KvMap("a");
    map.join(forged(5, "b", [["b", last]], 1), 5);
    expect([...map.versions.newer(new Map())].length).toBe(1);
    expect(map.versions.beyond()).toEqual([{ origin: "b", from: last, to: last }]);
    map.set("x", Uint8Array.of(1), 10);
    map.join(forged(20, "a", [["a", last]], 1), 20);
    expect(() => map.set("x", Uint8Array.of(1), 30)).toThrow(RangeError);
    expect(map.history("x")!.stamp.wallMs).toBe(20);
  });
});

test("matches the golden encoding and digest", () => {
  const [a, b] = createPair();
  a.set("k", Uint8Array.of(7, 8), 300);
  push(a, b, 300);
  b.delete("k", 300);
  b.set("l", Uint8Array.of(9), 301);
  // The state has two entries, each encoded as a length, a key, a timestamp, a vector clock and an
  // optional value.
  expect(hex(encodeState(b))).toBe(
    ["02", "10016b00ac020101620201610101620100", "0f016c00ad0200016201016202010109"].join(""),
  );
  expect(stateDigest(b)).toBe("42e2f5e9d70ee65c");
});
