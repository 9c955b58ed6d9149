/**
 * Tests IdTrie against a sorted list as the reference model.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type EntryId, entryId } from "../../../lib/entry_id.ts";
import { seededRandom } from "../../../lib/random.ts";
import { ALL, compareIds, END, type IdRange, START } from "../../../crdt/reconcile/id_range.ts";
import { EMPTY_HASH, hashOf, hashOfAll, IdTrie } from "../../../crdt/reconcile/id_trie.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { Highest } from "../../support/highest.ts";
import { runs } from "../../support/runs.ts";

/** Returns the sorted IDs of a state. */
function idsOf(set: Highest): EntryId[] {
  return [...set.keys()].map((key) => entryId(set.entry(key)!)).sort(compareIds);
}

/**
 * Queries the trie for `range` and returns the result in a form that can be compared with the
 * reference model.
 */
function queryTrie(trie: IdTrie, index: Reconcilable["index"], range: IdRange) {
  const within = [...trie.within(range)];
  for (const { id, slot } of within) {
    expect({ high: index.high[slot], low: index.low[slot] }).toEqual(id);
  }
  return { sum: trie.sum(range), ids: within.map(({ id }) => id), rank: trie.rank(range.from) };
}

function queryReferenceModel(ids: readonly EntryId[], { from, to }: IdRange) {
  const inside = ids.filter((id) => compareIds(id, from) >= 0 && compareIds(id, to) < 0);
  const xor = (half: "high" | "low") => inside.reduce((all, id) => all ^ id[half], 0);
  const sum = { count: inside.length, high: xor("high"), low: xor("low") };
  return { sum, ids: inside, rank: ids.filter((id) => compareIds(id, from) < 0).length };
}

/**
 * Generates a range bound, which is a random ID, a trie node boundary, either end of the ID space,
 * or the position of a stored ID.
 */
const anyBound = fc.oneof(
  fc.record({ high: fc.nat(2 ** 32 - 1), low: fc.nat(2 ** 32 - 1) }),
  fc.record({ high: fc.nat(15).map((digit) => digit * 2 ** 28), low: fc.constant(0) }),
  fc.constantFrom(START, END),
  fc.nat(1000),
);

function boundOf(bound: EntryId | number, ids: readonly EntryId[]): EntryId {
  if (typeof bound !== "number") return bound;
  return ids.length === 0 ? START : ids[bound % ids.length]!;
}

test("range queries match a sorted list after random updates and removals", async () => {
  const anyChange = fc.tuple(fc.nat(300), fc.nat(3), fc.boolean());
  const anyRange = fc.tuple(anyBound, anyBound);
  await fc.assert(
    fc.property(
      fc.nat(60),
      fc.array(anyChange, { maxLength: 200 }),
      fc.array(anyRange, { maxLength: 8 }),
      (before, changes, ranges) => {
        const set = new Highest();
        const state = new Reconcilable(set);
        for (let i = 0; i < before; i++) set.raise(`${i}`);
        const { trie } = state;
        for (const [key, value, stays] of changes) {
          if (stays) set.raise(`${key}`, value);
          else set.forget(`${key}`);
        }
        const ids = idsOf(set);
        const rebuilt = new IdTrie(state.index);
        for (const [a, b] of ranges) {
          const bounds = [boundOf(a, ids), boundOf(b, ids)].sort(compareIds);
          const range = { from: bounds[0]!, to: bounds[1]! };
          expect(queryTrie(trie, state.index, range)).toEqual(queryReferenceModel(ids, range));
          expect(queryTrie(rebuilt, state.index, range)).toEqual(queryReferenceModel(ids, range));
        }
        expect(ids.map((_, rank) => trie.at(rank))).toEqual(ids);
        expect(hashOf(trie.sum(ALL))).toEqual(hashOfAll(state.index));
      },
    ),
  );
});

describe("IdTrie depth", () => {
  const ID_COUNT = 10_000;
  const set = new Highest();
  const state = new Reconcilable(set);
  const { trie } = state;
  const random = seededRandom("depth");

  function check(): void {
    const ids = idsOf(set);
    expect(queryTrie(trie, state.index, ALL).ids).toEqual(ids);
    for (let times = 0; times < runs(3, 20); times++) {
      const bounds = [0, 0].map(() => ({ high: Math.floor(random() * 2 ** 32), low: 0 }));
      const [from, to] = bounds.sort(compareIds) as [EntryId, EntryId];
      expect(queryTrie(trie, state.index, { from, to })).toEqual(
        queryReferenceModel(ids, { from, to }),
      );
      const rank = Math.floor(random() * ids.length);
      if (ids.length > 0) expect(trie.at(rank)).toEqual(ids[rank]);
    }
  }

  test("the trie grows one level at a time as IDs are added", () => {
    const depths = [trie.depth];
    for (let i = 0; i < ID_COUNT; i++) {
      set.raise(`${i}`);
      if (trie.depth === depths.at(-1)) continue;
      depths.push(trie.depth);
      check();
    }
    check();
    expect(depths).toEqual([0, 1, 2, 3]);
  });

  test("bulk loading and incremental insertion produce the same depth", () => {
    expect(new IdTrie(state.index).depth).toBe(trie.depth);
  });

  test("shrinks with hysteresis as IDs are removed", () => {
    const sizes = [];
    for (let i = ID_COUNT - 1; i >= 0; i--) {
      const { depth } = trie;
      set.forget(`${i}`);
      if (trie.depth === depth) continue;
      sizes.push(i);
      check();
    }
    check();
    expect(sizes).toEqual([4095, 255, 15]);
    expect(trie.depth).toBe(0);
  });
});

describe("hashOf", () => {
  test("only an empty range hashes to zero", () => {
    expect(hashOf({ count: 0, high: 0, low: 0 })).toEqual(EMPTY_HASH);
    for (let count = 1; count < 1000; count++) {
      expect(hashOf({ count, high: 0, low: 0 })).not.toEqual(EMPTY_HASH);
    }
  });

  test("a range's hash depends on both the number of IDs and their XOR", async () => {
    const anySum = fc.record({
      count: fc.integer({ min: 1, max: 50 }),
      high: fc.oneof(fc.nat(3), fc.integer()),
      low: fc.oneof(fc.nat(3), fc.integer()),
    });
    await fc.assert(
      fc.property(anySum, anySum, (a, b) => {
        const same = a.count === b.count && a.high === b.high && a.low === b.low;
        expect(JSON.stringify(hashOf(a)) === JSON.stringify(hashOf(b))).toBe(same);
      }),
    );
  });

  test("a range's hash differs from the XOR of its subrange hashes", () => {
    const part = { count: 1, high: 12345, low: 678 };
    const a = hashOf(part);
    const b = hashOf({ count: 1, high: 99, low: 1 });
    const combined = hashOf({ count: 2, high: 12345 ^ 99, low: 678 ^ 1 });
    expect((a.high ^ b.high) >>> 0).not.toBe(combined.high);
    expect((a.low ^ b.low) >>> 0).not.toBe(combined.low);
  });
});
