/**
 * Tests the construction and incremental maintenance of RIBLT coded symbols.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { CodedSymbols, SYMBOL_BYTES, SYMBOLS_MAX } from "../../../crdt/reconcile/coded_symbols.ts";
import { EntryIndex } from "../../../crdt/reconcile/entry_index.ts";
import { checksum, isMapped } from "../../../crdt/reconcile/symbol_mapping.ts";

/** Builds an index with one entry per number. */
function buildIndex(numbers: Iterable<number>): EntryIndex {
  const index = new EntryIndex(new GSet());
  for (const number of numbers) index.changed(`${number}`, undefined, entryOf(number));
  return index;
}

function entryOf(number: number): Uint8Array {
  return new ByteWriter().text(`entry ${number}`).finish();
}

function bytesOf(symbols: CodedSymbols, to: number): Uint8Array {
  const writer = new ByteWriter();
  symbols.write(writer, 0, to);
  return writer.finish();
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

/** Returns the symbol indexes below 3000 that an ID maps to. */
function indexes(high: number, low: number): number[] {
  return upTo(3000).filter((index) => isMapped(high, low, index));
}

test("symbol i is the XOR of the IDs mapped to index i", () => {
  const index = buildIndex(upTo(50));
  const { high, low, check } = new CodedSymbols(index).below(200);
  for (let i = 0; i < 200; i++) {
    const sum = [0, 0, 0] as [number, number, number];
    for (let slot = 0; slot < index.slotsEnd; slot++) {
      const idHigh = index.high[slot]!;
      const idLow = index.low[slot]!;
      if (!isMapped(idHigh, idLow, i)) continue;
      sum[0] ^= idHigh;
      sum[1] ^= idLow;
      sum[2] ^= checksum(idHigh, idLow);
    }
    expect([high[i], low[i], check[i]]).toEqual(sum);
  }
});

test("incremental updates produce the same symbols as a rebuild", async () => {
  const anyChange = fc.record({ number: fc.nat(60), more: fc.nat(40) });
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(60)), fc.array(anyChange), (first, changes) => {
      const held = new Set(first);
      const index = buildIndex(held);
      const symbols = new CodedSymbols(index);
      let end = 0;
      for (const { number, more } of changes) {
        const before = held.delete(number) ? entryOf(number) : undefined;
        if (before === undefined) held.add(number);
        index.changed(`${number}`, before, before === undefined ? entryOf(number) : undefined);
        end += more;
        symbols.below(end);
      }
      expect(bytesOf(symbols, end)).toEqual(bytesOf(new CodedSymbols(buildIndex(held)), end));
    }),
  );
});

test("grows the symbol list by at least an eighth without changing existing symbols", () => {
  const symbols = new CodedSymbols(buildIndex(upTo(300)));
  const few = bytesOf(symbols, 1000);
  expect(few.length).toBe(1000 * SYMBOL_BYTES);
  const more = bytesOf(symbols, 1001);
  expect(more.subarray(0, few.length)).toEqual(few);
  expect(symbols.end).toBe(1125);
  expect(more).toEqual(bytesOf(new CodedSymbols(buildIndex(upTo(300))), 1001));
});

test("computes symbols lazily and never exceeds SYMBOLS_MAX", () => {
  const index = buildIndex([1]);
  const symbols = new CodedSymbols(index);
  index.changed("2", undefined, entryOf(2));
  expect(symbols.end).toBe(0);
  symbols.below(SYMBOLS_MAX - 1);
  symbols.below(SYMBOLS_MAX);
  expect(symbols.end).toBe(SYMBOLS_MAX);
});

test("maps an ID to index i with probability about 1 / (1 + i / 2)", () => {
  const index = buildIndex(upTo(20_000));
  const share = (i: number): number => {
    let mapped = 0;
    for (let slot = 0; slot < index.slotsEnd; slot++) {
      if (isMapped(index.high[slot]!, index.low[slot]!, i)) mapped += 1;
    }
    return mapped / index.count;
  };
  expect(share(0)).toBe(1);
  for (const i of [1, 2, 5, 20, 100]) {
    const expected = 1 / (1 + i / 2);
    expect(share(i)).toBeGreaterThan(expected * 0.9 - 0.005);
    expect(share(i)).toBeLessThan(expected * 1.1 + 0.005);
  }
});

test("the mapping from IDs to symbol indexes matches the snapshot", () => {
  expect(indexes(0x01234567, 0x89abcdef)).toMatchInlineSnapshot(`
    [
      0,
      1,
      2,
      4,
      6,
      19,
      20,
      23,
      42,
      66,
      167,
      218,
      281,
      296,
      718,
      979,
      1137,
      1902,
      2054,
    ]
  `);
  expect(indexes(0, 0)).toMatchInlineSnapshot(`
    [
      0,
      2,
      7,
      11,
      32,
      37,
      63,
      206,
      387,
      445,
      467,
      616,
      884,
      1157,
      1337,
      1498,
      2599,
      2825,
    ]
  `);
});

test("gives ID 0 a nonzero checksum so that it cannot be mistaken for an empty symbol", () => {
  expect(checksum(0, 0)).not.toBe(0);
});
