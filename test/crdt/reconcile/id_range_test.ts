/**
 * Tests 64-bit ID arithmetic and range encoding against BigInt.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import type { EntryId } from "../../../lib/entry_id.ts";
import {
  byteOf,
  compareIds,
  END,
  type IdRange,
  readIds,
  sharedBytes,
  truncateId,
  withByte,
  writeIds,
} from "../../../crdt/reconcile/id_range.ts";

const valueOf = ({ high, low }: EntryId): bigint => (BigInt(high) << 32n) + BigInt(low);
const idOf = (value: bigint): EntryId => ({
  high: Number(value >> 32n),
  low: Number(value & 0xffffffffn),
});
const hexOf = (id: EntryId): string => valueOf(id).toString(16).padStart(16, "0");

const LAST = 2n ** 64n - 1n;
const anyValue = fc.bigInt({ min: 0n, max: LAST });
const anyId = anyValue.map(idOf);
/** Generates wide and narrow ranges, including some that extend to the end of the ID space. */
const anyRange = fc.tuple(anyValue, fc.nat(64), anyValue).map(([from, bits, more]): IdRange => {
  const to = from + 1n + (more >> BigInt(bits));
  return { from: idOf(from), to: to > LAST ? END : idOf(to) };
});

/** Generates IDs within a range, biased toward its bounds. */
function anyIdsOf(range: IdRange) {
  const from = valueOf(range.from);
  const to = valueOf(range.to);
  const anyInside = fc.oneof(
    fc.constantFrom(from, to - 1n),
    fc.bigInt({ min: from, max: to - 1n }),
  );
  return fc
    .uniqueArray(anyInside, { maxLength: 20 })
    .map((values) => ({ range, ids: values.map(idOf).sort(compareIds) }));
}

test("uses big-endian order for ID comparison and byte access", async () => {
  await fc.assert(
    fc.property(anyId, anyId, fc.nat(8), fc.nat(7), (a, b, bytes, position) => {
      expect(compareIds(a, b) < 0).toBe(valueOf(a) < valueOf(b));
      expect(compareIds(a, b) > 0).toBe(valueOf(a) > valueOf(b));
      expect(byteOf(a, position)).toBe(
        Number.parseInt(hexOf(a).slice(2 * position, 2 * position + 2), 16),
      );
      expect(hexOf(truncateId(a, bytes))).toBe(
        hexOf(a)
          .slice(0, 2 * bytes)
          .padEnd(16, "0"),
      );
      const built = truncateId(a, position);
      expect(withByte(built, position, byteOf(a, position))).toEqual(truncateId(a, position + 1));
      expect(sharedBytes(truncateId(a, bytes), a)).toBeGreaterThanOrEqual(bytes);
      const shared = sharedBytes(a, b);
      expect(hexOf(a).slice(0, 2 * shared)).toBe(hexOf(b).slice(0, 2 * shared));
      expect(shared === 8 || byteOf(a, shared) !== byteOf(b, shared)).toBe(true);
    }),
  );
});

describe("ID list encoding", () => {
  test("round-trips ID lists with any common prefix length", async () => {
    await fc.assert(
      fc.property(anyRange.chain(anyIdsOf), ({ range, ids }) => {
        const writer = new ByteWriter();
        writeIds(writer, range, ids);
        const reader = new ByteReader(writer.finish());
        expect(readIds(reader, range)).toEqual(ids);
        expect(reader.end).toBe(true);
      }),
      { numRuns: 1000 },
    );
  });

  test("omits the range's common prefix when encoding IDs", () => {
    const writer = new ByteWriter();
    const range = { from: { high: 0x12345600, low: 0 }, to: { high: 0x12345700, low: 0 } };
    writeIds(writer, range, [{ high: 0x12345678, low: 9 }]);
    expect([...writer.finish()]).toEqual([1, 9, 0, 0, 0, 0x78]);
  });

  test.each([
    ["duplicated", [5, 5]],
    ["descending", [6, 5]],
    ["below the range", [3]],
    ["above the range", [10]],
  ])("rejects IDs that are %s", (_, lows) => {
    const range = { from: { high: 0, low: 4 }, to: { high: 0, low: 10 } };
    const writer = new ByteWriter().number(lows.length);
    for (const low of lows) writer.fixed(low, 1);
    const reader = new ByteReader(writer.finish());
    readIds(reader, range);
    expect(reader.ok).toBe(false);
  });
});
