/**
 * Tests that encoded states are joined atomically.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinAll, joinState } from "../../../crdt/types/entries.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { FUTURE_MS_MAX } from "../../../lib/hybrid_logical_clock.ts";
import { LwwMap } from "../../../crdt/types/lww_map.ts";
import { equalStates } from "../../support/equal_states.ts";
import { lwwEntry } from "../../support/lww_entry.ts";

function entryOf(element: string): Uint8Array {
  return new ByteWriter().text(element).finish();
}

function stateOf(count: number, ...entries: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter().number(count);
  for (const entry of entries) writer.bytes(entry);
  return writer.finish();
}

describe("joinState", () => {
  test("joinState returns 'added' if any entry is new and 'known' otherwise", () => {
    const set = new GSet();
    expect(joinState(set, stateOf(0), 0)).toBe("known");
    expect(joinState(set, stateOf(2, entryOf("a"), entryOf("b")), 0)).toBe("added");
    expect(joinState(set, stateOf(2, entryOf("a"), entryOf("c")), 0)).toBe("added");
    expect(joinState(set, stateOf(2, entryOf("b"), entryOf("c")), 0)).toBe("known");
    expect([...set.elements()]).toEqual(["a", "b", "c"]);
  });

  test.each([
    ["empty input", new Uint8Array(0)],
    ["fewer entries than declared", stateOf(2, entryOf("a"))],
    ["more entries than declared", stateOf(1, entryOf("a"), entryOf("b"))],
    ["an impossible entry count", stateOf(Number.MAX_SAFE_INTEGER, entryOf("a"))],
    ["a malformed entry", stateOf(2, entryOf("a"), Uint8Array.of(9))],
    ["a duplicate entry", stateOf(2, entryOf("a"), entryOf("a"))],
    ["unsorted entries", stateOf(2, entryOf("b"), entryOf("a"))],
  ])("rejects %s and leaves the state unchanged", (_name, encoded) => {
    const set = new GSet();
    expect(joinState(set, encoded, 0)).toBe("malformed");
    expect(set.size).toBe(0);
  });

  test("rejects the whole batch if any timestamp is too far in the future", () => {
    const source = new LwwMap("c");
    source.set("a", Uint8Array.of(1), 0);
    const ahead = { era: FUTURE_MS_MAX + 1, wallMs: 0, counter: 0, node: "b" };
    source.join(lwwEntry("b", ahead), 1);
    const map = new LwwMap("d");
    expect(joinState(map, encodeState(source), 0)).toBe("ahead");
    expect(map.size).toBe(0);
    expect(joinState(map, encodeState(source), 1)).toBe("added");
    expect(equalStates(map, source)).toBe(true);
  });
});

test("joinAll accepts unsorted entries but rejects duplicate keys", () => {
  const set = new GSet();
  expect(joinAll(set, [entryOf("b"), entryOf("a")], 0)).toBe("added");
  expect(joinAll(set, [entryOf("c"), entryOf("c")], 0)).toBe("malformed");
  expect([...set.elements()]).toEqual(["a", "b"]);
});

test("the encoding of a state does not depend on insertion order", () => {
  const a = new GSet();
  const b = new GSet();
  expect(equalStates(a, b)).toBe(true);
  for (const element of ["x", "y"]) a.add(element);
  for (const element of ["y", "x"]) b.add(element);
  expect(equalStates(a, b)).toBe(true);
  b.add("z");
  expect(equalStates(a, b)).toBe(false);
});
