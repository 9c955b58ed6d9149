/**
 * Tests how KvMap handles malformed writes and duplicate timestamps from faulty nodes.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { KvMap } from "../../../crdt/types/kv_map.ts";
import { forgedWrite as forged } from "../../support/forged_write.ts";

describe("KvMap writes from a faulty node", () => {
  const value = forged(5, "a", [["a", 1]], 1);
  const greater = forged(5, "a", [["a", 1]], 2);
  // The same write as `value`, but tagged as a string instead of bytes.
  const text = forged(5, "a", [["a", 1]], 1).fill(2, -3, -2);
  const tombstone = forged(5, "a", [["a", 1]]);
  const newerClock = forged(5, "a", [["a", 2]], 2);
  const others = forged(
    5,
    "a",
    [
      ["a", 1],
      ["b", 4],
    ],
    2,
  );

  test("resolves timestamp ties identically in any merge order", () => {
    for (const [entries, winner] of [
      [[value, greater], greater],
      [[greater, text], text],
      [[value, greater, tombstone], tombstone],
      [
        [value, newerClock, others],
        forged(
          5,
          "a",
          [
            ["a", 2],
            ["b", 4],
          ],
          2,
        ),
      ],
    ] as const) {
      for (const order of [entries, [...entries].reverse()]) {
        const map = new KvMap("z");
        for (const entry of order) map.join(entry, 5);
        expect(map.entry("x")).toEqual(winner);
        for (const entry of order) expect(map.join(entry, 5)).toBe("known");
        expect([...map.versions.newer(new Map())].length).toBe(1);
      }
    }
  });

  test.each([
    ["a clock that omits the writer", forged(5, "a", [["b", 1]], 1)],
    [
      "an unsorted clock",
      forged(
        5,
        "a",
        [
          ["b", 1],
          ["a", 1],
        ],
        1,
      ),
    ],
    ["an empty writer name", forged(5, "", [["", 1]], 1)],
    ["a string tag but no value", forged(5, "a", [["a", 1]]).fill(2, -1)],
    ["trailing bytes", Uint8Array.of(...tombstone, 0)],
  ])("rejects a write with %s", (_, entry) => {
    expect(new KvMap("z").join(entry, 5)).toBe("malformed");
  });
});

test("reusing the Buffer passed to join() does not corrupt the stored value", () => {
  const [a, b] = [new KvMap("a"), new KvMap("b")];
  a.set("x", Uint8Array.of(1, 2, 3), 0);
  const entry = Buffer.from(a.entry("x")!);
  b.join(entry, 0);
  entry.fill(9);
  expect(b.get("x")).toEqual(Uint8Array.of(1, 2, 3));
});
