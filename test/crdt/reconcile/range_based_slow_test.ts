/**
 * Tests the range_based strategy.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { rangeBased } from "../../../crdt/reconcile/range_based.ts";
import { STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { NARROW, testRangeHashStrategy, pairOf, setOf } from "../../support/narrowing.ts";
import { runExchange } from "../../support/sync_exchange.ts";

/** Tag for an ID range that needs no comparison and carries no data. */
const SKIP = 0;
const HASH = 1;
const IDS = 2;
const hash = [1, 2, 3, 4, 5, 6, 7, 8];

/** Encodes the header byte that precedes each range boundary in a message. */
function headerByte(content: number, shared: number, bytes: number): number {
  return content + 3 * (shared + 9 * bytes);
}

/** Delivers a message with this payload to a new session. */
function deliver(bytes: readonly number[], kind = 3) {
  const writer = new ByteWriter().fixed(STRATEGY_CODES.range_based, 1).fixed(kind, 1);
  const message = writer.raw(Uint8Array.from(bytes)).finish();
  return rangeBased.createSession(setOf(["x", 100]), NARROW).receive(message, 0);
}

/**
 * An exchange takes eight network hops: the root hash, four eight-way splits, the ID lists, the
 * request and the entries. Allow two more hops, because unevenly distributed IDs can require extra
 * splits.
 */
testRangeHashStrategy(rangeBased, 10);

test("batches all differing ranges into one message", () => {
  const [a, b] = pairOf({ both: 3000, a: 30, b: 30 });
  const limits = { messageBytesMax: 128 * 1024, burstMessagesMax: 16 };
  const stats = runExchange(
    rangeBased.createSession(a, limits),
    rangeBased.createSession(b, limits),
  );
  expect(stats.messages).toBeLessThanOrEqual(stats.hops + 1);
});

describe("range_based message validation", () => {
  test.each([
    ["the full range", [headerByte(HASH, 0, 0), ...hash]],
    ["a range at the start", [headerByte(HASH, 0, 1), 0x20, ...hash]],
    [
      "a range in the middle",
      [headerByte(SKIP, 0, 1), 0x20, headerByte(HASH, 0, 2), 0x21, 7, ...hash],
    ],
    ["two ranges", [headerByte(HASH, 0, 1), 0x20, ...hash, headerByte(HASH, 1, 2), 7, ...hash]],
    ["a range at the end", [headerByte(SKIP, 0, 1), 0x20, headerByte(HASH, 0, 0), ...hash]],
    [
      "a single ID",
      [headerByte(SKIP, 0, 8), 1, 2, 3, 4, 5, 6, 7, 8, headerByte(IDS, 7, 8), 9, 1, 8],
    ],
    ["an empty ID list", [headerByte(IDS, 0, 0), 0]],
  ])("accepts a message with %s", (_, bytes) => {
    expect(deliver(bytes).kind).toBe("accepted");
  });

  test.each([
    ["with an unknown kind", [headerByte(HASH, 0, 0), ...hash], 4],
    ["with no ranges", []],
    ["with only a skipped range", [headerByte(SKIP, 0, 1), 0x20]],
    ["that skips the entire ID space", [headerByte(SKIP, 0, 0)]],
    [
      "with consecutive skipped ranges",
      [headerByte(SKIP, 0, 1), 1, headerByte(SKIP, 0, 1), 2, headerByte(HASH, 0, 0), ...hash],
    ],
    [
      "with a trailing skipped range",
      [headerByte(HASH, 0, 1), 1, ...hash, headerByte(SKIP, 0, 1), 2],
    ],
    ["with a missing hash", [headerByte(HASH, 0, 0)]],
    [
      "with descending bounds",
      [headerByte(HASH, 0, 1), 2, ...hash, headerByte(HASH, 0, 1), 1, ...hash],
    ],
    ["with an empty range", [headerByte(HASH, 0, 1), 2, ...hash, headerByte(HASH, 1, 1), ...hash]],
    [
      "with the full range twice",
      [headerByte(HASH, 0, 0), ...hash, headerByte(HASH, 0, 0), ...hash],
    ],
    [
      "with a range past the end of the ID space",
      [headerByte(HASH, 0, 0), ...hash, headerByte(HASH, 0, 8), ...hash, ...hash],
    ],
    ["with a trailing zero in a bound", [headerByte(HASH, 0, 2), 1, 0, ...hash]],
    [
      "with a range bound that understates its shared prefix length",
      [headerByte(HASH, 0, 1), 1, ...hash, headerByte(HASH, 0, 2), 1, 2, ...hash],
    ],
    ["with a shared prefix longer than its bound", [headerByte(HASH, 5, 4), 1, ...hash]],
    ["with a nine-byte bound", [headerByte(HASH, 0, 8) + 27, ...hash, ...hash]],
    ["with a shared prefix on the end marker", [headerByte(HASH, 1, 0), ...hash]],
    ["with duplicate IDs", [headerByte(IDS, 0, 0), 2, ...hash, ...hash]],
    ["with IDs outside their range", [headerByte(IDS, 0, 1), 1, 1, 0, 0, 0, 0, 0, 0, 0, 2]],
    ["with fewer IDs than declared", [headerByte(IDS, 0, 0), 2, ...hash]],
  ])("rejects a message %s", (_, bytes, kind = 3) => {
    expect(deliver(bytes, kind)).toEqual({ kind: "refused", reason: "malformed" });
  });

  test("decodes 8-byte range bounds that differ only in the last byte", () => {
    // The two bounds are consecutive IDs, so the range between them contains exactly one ID.
    const bytes = [headerByte(SKIP, 0, 8), ...hash, headerByte(IDS, 7, 8), 9, 1, 8];
    const result = deliver(bytes);
    // The reply requests the missing entry by the lower half of its ID.
    expect(result).toMatchObject({ kind: "accepted", items: 0 });
    expect(result.kind === "accepted" && [...result.replies[0]!]).toEqual([
      STRATEGY_CODES.range_based,
      2,
      1,
      ...hash.slice(4).reverse(),
    ]);
  });
});
