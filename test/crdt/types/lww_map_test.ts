/**
 * Tests LwwMap conflict resolution, deletion and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { encodeState, joinState } from "../../../crdt/types/entries.ts";
import {
  compareStamps,
  FUTURE_MS_MAX,
  type HlcTimestamp,
} from "../../../lib/hybrid_logical_clock.ts";
import { LwwMap } from "../../../crdt/types/lww_map.ts";
import { fromHex, hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";
import { lwwEntry } from "../../support/lww_entry.ts";

const entryOf = (stamp: HlcTimestamp, value?: readonly number[], presence?: number) =>
  lwwEntry("k", stamp, value, presence);

const set =
  (key: string, ...value: number[]) =>
  (map: LwwMap, nowMs: number): void =>
    void map.set(key, Uint8Array.from(value), nowMs);

const remove =
  (key: string) =>
  (map: LwwMap, nowMs: number): void =>
    void map.delete(key, nowMs);

const keys = fc.constantFrom("", "a", "b", "é", "\ud83d");

testCrdtLaws<LwwMap>({
  name: "lww_map",
  make: (node) => new LwwMap(node),
  operation: fc.oneof(
    fc.tuple(keys, fc.array(fc.nat(2), { maxLength: 2 })).map(([key, value]) => set(key, ...value)),
    keys.map(remove),
  ),
  sampleOperations: [set("a", 1), set("a", 2), set("b"), remove("a")],
});

test("converges to the last write or deletion of each key", async () => {
  const writes = fc.array(
    fc.record({
      at: fc.nat(2),
      key: keys,
      value: fc.option(fc.nat(255), { nil: undefined }),
      nowMs: fc.nat(50_000),
    }),
  );
  await fc.assert(
    fc.property(writes, (list) => {
      const replicas = ["a", "b", "c"].map((node) => new LwwMap(node));
      const model = new Map<string, { stamp: HlcTimestamp; value: number | undefined }>();
      for (const { at, key: anyKey, value, nowMs } of list) {
        const map = replicas[at]!;
        const key = anyKey.toWellFormed();
        const stamp =
          value === undefined
            ? map.delete(anyKey, nowMs)
            : map.set(anyKey, Uint8Array.of(value), nowMs);
        const last = model.get(key);
        if (last === undefined || compareStamps(stamp, last.stamp) > 0) {
          model.set(key, { stamp, value });
        }
      }
      const live = [...model.keys()].filter((key) => model.get(key)!.value !== undefined);
      for (const to of replicas) {
        for (const from of replicas) joinState(to, encodeState(from), 50_000);
        expect(to.size).toBe(model.size);
        expect([...to.keys()]).toEqual([...model.keys()].sort());
        expect(to.liveKeys()).toEqual(live.sort());
        for (const [key, { stamp, value }] of model) {
          expect(to.has(key)).toBe(value !== undefined);
          expect(to.get(key)).toEqual(value === undefined ? undefined : Uint8Array.of(value));
          expect(to.stamp(key)).toEqual(stamp);
        }
      }
    }),
  );
});

test("does not resurrect a key when merging with a replica that missed the deletion", () => {
  const online = new LwwMap("a");
  const offline = new LwwMap("b");
  online.set("k", Uint8Array.of(1), 1);
  joinState(offline, encodeState(online), 1);
  online.delete("k", 2);
  expect(joinState(online, encodeState(offline), 3)).toBe("known");
  expect(online.has("k")).toBe(false);
  expect(joinState(offline, encodeState(online), 3)).toBe("added");
  expect(offline.has("k")).toBe(false);
});

test("a deletion wins over an older write that arrives later", () => {
  const a = new LwwMap("a");
  const b = new LwwMap("b");
  a.set("k", Uint8Array.of(1), 1);
  b.delete("k", 2);
  expect(joinState(b, encodeState(a), 3)).toBe("known");
  b.set("k", Uint8Array.of(2), 3);
  expect(b.get("k")).toEqual(Uint8Array.of(2));
});

test("on a timestamp tie, a deletion beats a write and a greater value beats a smaller one", () => {
  const stamp = { era: 0, wallMs: 1, counter: 0, node: "a" };
  const ascending = [entryOf(stamp, []), entryOf(stamp, [0]), entryOf(stamp, [9]), entryOf(stamp)];
  for (const [at, lesser] of ascending.entries()) {
    for (const greater of ascending.slice(at + 1)) {
      const map = new LwwMap("x");
      expect(map.join(lesser, 1)).toBe("added");
      expect(map.join(greater, 1)).toBe("added");
      expect(map.join(lesser, 1)).toBe("known");
      expect(map.entry("k")).toEqual(greater);
    }
  }
});

test("rejects a far-future timestamp without changing the state or clock", () => {
  const map = new LwwMap("a");
  map.set("k", Uint8Array.of(1), 100);
  const far = entryOf({ era: FUTURE_MS_MAX + 101, wallMs: 0, counter: 0, node: "b" });
  expect(map.join(far, 100)).toBe("ahead");
  expect(map.has("k")).toBe(true);
  expect(map.set("k", Uint8Array.of(1), 100)).toEqual({
    era: 0,
    wallMs: 100,
    counter: 1,
    node: "a",
  });
});

test("gives a new write a higher timestamp than any received write to any key", () => {
  const map = new LwwMap("a");
  map.join(entryOf({ era: 0, wallMs: 500, counter: 7, node: "b" }, [1]), 100);
  expect(map.set("other", Uint8Array.of(1), 100)).toEqual({
    era: 0,
    wallMs: 500,
    counter: 8,
    node: "a",
  });
});

test("rejects an entry whose tag is neither 'present' nor 'deleted'", () => {
  const stamp = { era: 0, wallMs: 1, counter: 0, node: "a" };
  expect(new LwwMap("a").join(entryOf(stamp, [1], 2), 1)).toBe("malformed");
  expect(new LwwMap("a").join(entryOf(stamp, [1], 0), 1)).toBe("malformed");
  expect(new LwwMap("a").join(entryOf(stamp, undefined, 1), 1)).toBe("malformed");
});

test("matches the golden encoding and digest", () => {
  const map = new LwwMap("a");
  expect(hex(encodeState(map))).toBe("00");
  map.set("x", Uint8Array.of(7), 5);
  map.delete("y", 5);
  // The first entry (10 bytes) sets "x" to a 1-byte value, with a timestamp of era 0, 5 ms, counter
  // 0 and node "a". The second entry (8 bytes) deletes "y", with the same timestamp except for
  // counter 1.
  expect(encodeState(map)).toEqual(
    fromHex("02 0a 0178 00 05 00 0161 01 0107 08 0179 00 05 01 0161 00"),
  );
  expect(stateDigest(map)).toBe("94fa6d404221265a");
});
