/**
 * Tests per-key joins and change notifications in EntryMap.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { type ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { encodeState } from "../../../crdt/types/entries.ts";
import { EntryMap, type JoinResult } from "../../../crdt/types/entry_map.ts";
import { hex, Mirror } from "../../support/crdt_histories.ts";

/**
 * Test CRDT in which the greater number wins. Merging an odd number with an even one is a conflict,
 * numbers above `nowMs` are rejected as `ahead`, and an absent key has the value 0.
 */
class MaxMap extends EntryMap<{ readonly number: number }> {
  numberAt(key: string): number | undefined {
    return this.valueAt(key)?.number;
  }

  raise(key: string, number: number): void {
    this.put(key, { number });
  }

  forget(key: string): void {
    this.drop(key);
  }

  protected override joinValues(
    local: { readonly number: number } | undefined,
    remote: { readonly number: number },
    nowMs: number,
  ): JoinResult<{ readonly number: number }> {
    if (remote.number > nowMs) return { refused: "ahead" };
    if (local === undefined) return { value: remote.number > 0 ? remote : undefined };
    if (local.number % 2 !== remote.number % 2) return { refused: "conflict" };
    return { value: remote.number > local.number ? remote : local };
  }

  protected override writeValue(writer: ByteWriter, { number }: { readonly number: number }): void {
    writer.number(number);
  }

  protected override readValue(reader: ByteReader): { readonly number: number } {
    return { number: reader.number() };
  }
}

function entryOf(key: string, number: number): Uint8Array {
  return new ByteWriter().text(key).number(number).finish();
}

/** Creates a map and records its watcher calls as [key, before, after]. */
function createWatchedMap(): { map: MaxMap; changes: (string | undefined)[][] } {
  const map = new MaxMap();
  const changes: (string | undefined)[][] = [];
  map.watch({
    changed: (key, before, after) =>
      changes.push([key, before && hex(before), after && hex(after)]),
  });
  return { map, changes };
}

test("encodes an entry as its key followed by its value, and looks up entries by key", () => {
  const map = new MaxMap();
  map.raise("k", 300);
  expect(map.entry("k")).toEqual(entryOf("k", 300));
  expect(map.keyOf(entryOf("k", 300))).toBe("k");
  expect(map.keyOf(Uint8Array.of(1))).toBeUndefined();
  expect(map.keyOf(Uint8Array.of(...entryOf("k", 300), 0))).toBeUndefined();
  expect(map.entry("l")).toBeUndefined();
});

test("sorts keys by UTF-16 code units regardless of insertion order", () => {
  const map = new MaxMap();
  // The last two keys would sort in the opposite order if they were compared as UTF-8 bytes.
  const ascending = ["", "B", "a", "aa", "b", "é", "\ud83d\ude00", "\uffff"];
  for (const key of ascending.toReversed()) map.raise(key, 0);
  expect([...map.keys()]).toEqual(ascending);
  expect(map.size).toBe(ascending.length);
});

test("treats keys with the same UTF-8 encoding as one key", () => {
  const { map, changes } = createWatchedMap();
  map.raise("\ud800", 2);
  map.raise("\udc00", 4);
  expect([...map.keys()]).toEqual(["\ufffd"]);
  expect(map.numberAt("\ud800")).toBe(4);
  expect(map.join(entryOf("\ufffd", 4), 9)).toBe("known");
  expect(changes.map(([key]) => key)).toEqual(["\ufffd", "\ufffd"]);
});

describe("EntryMap.join", () => {
  test("join() and check() return the same outcome for an entry", () => {
    const map = new MaxMap();
    map.raise("k", 4);
    const before = hex(encodeState(map));
    const cases = [
      [entryOf("k", 4), "known"],
      [entryOf("k", 2), "known"],
      [entryOf("k", 5), "conflict"],
      [entryOf("k", 102), "ahead"],
      [entryOf("new", 102), "ahead"],
      [Uint8Array.of(), "malformed"],
      [Uint8Array.of(...entryOf("k", 6), 0), "malformed"],
    ] as const;
    for (const [entry, outcome] of cases) {
      expect(map.check(entry, 100)).toBe(outcome);
      expect(map.join(entry, 100)).toBe(outcome);
      expect(hex(encodeState(map))).toBe(before);
    }
    expect(map.check(entryOf("k", 6), 100)).toBe("added");
    expect(map.numberAt("k")).toBe(4);
    expect(map.join(entryOf("k", 6), 100)).toBe("added");
    expect(map.numberAt("k")).toBe(6);
  });
});

test("returns 'known' for an obsolete entry and does not store it", () => {
  const { map, changes } = createWatchedMap();
  expect(map.check(entryOf("k", 0), 9)).toBe("known");
  expect(map.join(entryOf("k", 0), 9)).toBe("known");
  expect([map.size, map.entry("k"), changes]).toEqual([0, undefined, []]);
});

describe("EntryMap.watch", () => {
  test("notifies the watcher only when an entry changes", () => {
    const { map, changes } = createWatchedMap();
    map.join(entryOf("k", 2), 9);
    map.join(entryOf("k", 2), 9);
    map.join(entryOf("k", 3), 9);
    map.join(entryOf("k", 4), 9);
    map.raise("k", 4);
    map.raise("k", 6);
    map.forget("k");
    map.forget("k");
    expect(changes).toEqual([
      ["k", undefined, "016b02"],
      ["k", "016b02", "016b04"],
      ["k", "016b04", "016b06"],
      ["k", "016b06", undefined],
    ]);
    expect(map.size).toBe(0);
  });

  test("does not replay earlier changes to a new watcher", () => {
    const map = new MaxMap();
    map.raise("k", 2);
    const mirror = new Mirror(map);
    expect(mirror.allEntries).toEqual([entryOf("k", 2)]);
    map.forget("k");
    expect(mirror.encoded()).toEqual(Uint8Array.of(0));
  });

  test("a new watcher replaces the previous one", () => {
    const { map, changes } = createWatchedMap();
    const mirror = new Mirror(map);
    map.raise("k", 2);
    expect(changes).toEqual([]);
    expect(mirror.encoded()).toEqual(encodeState(map));
  });
});
