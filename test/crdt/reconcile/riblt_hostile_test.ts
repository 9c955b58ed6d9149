/**
 * Tests that RIBLT sessions terminate, bound their memory and preserve their state when a peer is
 * malicious.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { writeId } from "../../../lib/entry_id.ts";
import { SYMBOL_BYTES, SYMBOLS_MAX } from "../../../crdt/reconcile/coded_symbols.ts";
import {
  type Limits,
  MESSAGE_BYTES_MIN,
  type SyncSession,
  STRATEGY_CODES,
} from "../../../crdt/reconcile/strategy.ts";
import { ENTRIES, FIRST_STRATEGY_KIND } from "../../../crdt/reconcile/entry_transfer.ts";
import { numberedStrings, RibltPeer, createPeerPair } from "../../support/riblt_peers.ts";
import { runExchange } from "../../support/sync_exchange.ts";
import { runs } from "../../support/runs.ts";

const SMALL_LIMITS: Limits = { messageBytesMax: MESSAGE_BYTES_MIN, burstMessagesMax: 4 };

const OPEN = FIRST_STRATEGY_KIND;
const MORE = FIRST_STRATEGY_KIND + 1;
const SYMBOLS = FIRST_STRATEGY_KIND + 2;

interface SymbolsFields {
  readonly digest?: { high: number; low: number };
  readonly count?: number;
  readonly from?: number;
  readonly needed?: number;
  readonly following?: number;
  readonly symbols?: number;
}

const DIGEST = { high: 7, low: 9 };

/**
 * Builds a message of forged RIBLT symbols. Symbol 0 matches the state digest, and the rest are
 * garbage.
 */
function symbolsMessage(fields: SymbolsFields = {}): Uint8Array {
  const { digest = DIGEST, count = 5, from = 0, needed = 9, following = 0, symbols = 9 } = fields;
  const writer = new ByteWriter().fixed(STRATEGY_CODES.riblt, 1).fixed(SYMBOLS, 1);
  writeId(writer, digest);
  writer.number(count).number(from).number(needed).number(following);
  for (let i = from; i < from + symbols; i++) {
    if (i === 0) writeId(writer, digest);
    else writer.fixed(i * 0x9e3779b1).fixed(i * 0x85ebca6b);
    writer.fixed(i, SYMBOL_BYTES - 8);
  }
  return writer.finish();
}

function moreMessage(
  peer: RibltPeer,
  count: number,
  needed: number,
  ...ranges: number[]
): Uint8Array {
  const writer = new ByteWriter().fixed(STRATEGY_CODES.riblt, 1).fixed(MORE, 1).number(count);
  writeId(writer, peer.state.index.digest);
  writer.number(needed);
  for (const number of ranges) writer.number(number);
  return writer.finish();
}

test("handles random messages without throwing or changing the state", async () => {
  const peer = new RibltPeer(numberedStrings("x", 40));
  const { digest } = peer.state.index;
  const anyMessage = fc
    .tuple(fc.integer({ min: OPEN, max: 9 }), fc.uint8Array({ maxLength: 200 }))
    .map(([kind, rest]) => Uint8Array.of(STRATEGY_CODES.riblt, kind, ...rest));
  await fc.assert(
    fc.property(fc.oneof(anyMessage, fc.uint8Array()), fc.boolean(), (message, first) => {
      if (first) peer.session.begin(0);
      const result = peer.session.receive(message, 0);
      if (result.kind === "accepted") expect(result.items).toBe(0);
    }),
    { numRuns: runs(300, 2000) },
  );
  expect(peer.state.index.digest).toEqual(digest);
});

test("recovers from a corrupted or truncated message without adding spurious entries", async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.nat(), fc.integer({ min: 1, max: 255 }), (when, where, change) => {
      const [a, b] = createPeerPair(30, 20, 20);
      let messages = 0;
      const withCorruption = (session: SyncSession): SyncSession => ({
        begin: (nowMs) => session.begin(nowMs),
        receive: (message, nowMs) => {
          if (messages++ !== when % 5 || message[1] === ENTRIES)
            return session.receive(message, nowMs);
          const changed = message.slice(0, change < 32 ? message.length - change : undefined);
          if (changed.length > 0) changed[where % changed.length]! ^= change;
          return session.receive(changed, nowMs);
        },
      });
      runExchange(withCorruption(a.session), withCorruption(b.session));
      const known = new Set([
        ...numberedStrings("both", 30),
        ...numberedStrings("a", 20),
        ...numberedStrings("b", 20),
      ]);
      for (const peer of [a, b]) {
        for (const element of peer.set.elements()) expect(known.has(element)).toBe(true);
      }
      for (let round = 0; round < 4; round++) runExchange(a.session, b.session);
      expect(a.hasSameEntries(b)).toBe(true);
    }),
    { numRuns: 200 },
  );
});

test("discards unsolicited symbols", () => {
  const peer = new RibltPeer(["x"]);
  expect(peer.session.receive(symbolsMessage(), 0)).toEqual({
    kind: "accepted",
    replies: [],
    items: 0,
  });
  expect(peer.session.begin(0)[0]![1]).toBe(OPEN);
});

test.each<[string, SymbolsFields]>([
  ["a symbol index more than one burst ahead", { from: 200_000, count: 1e9 }],
  ["a symbol index too high for the entry counts", { from: 1100, symbols: 200 }],
  ["a symbol index above SYMBOLS_MAX", { from: SYMBOLS_MAX, count: 1e12 }],
  ["a symbol index near the safe integer limit", { from: 2 ** 53 - 5, symbols: 1 }],
])("rejects %s", (_, fields) => {
  const peer = new RibltPeer(["x"]);
  peer.session.begin(0);
  const bytes = symbolsMessage({ ...fields, symbols: fields.symbols ?? 2 });
  expect(peer.session.receive(bytes, 0)).toEqual({ kind: "refused", reason: "contradictory" });
});

test("rejects a message that repeats the previous digest with a different entry count", () => {
  const peer = new RibltPeer(["x"]);
  peer.session.begin(0);
  expect(peer.session.receive(symbolsMessage({ following: 1 }), 0).kind).toBe("accepted");
  const bytes = symbolsMessage({ count: 6, from: 9 });
  expect(peer.session.receive(bytes, 0)).toEqual({ kind: "refused", reason: "contradictory" });
});

test("stops requesting symbols once the symbol limit is reached", () => {
  const peer = new RibltPeer(numberedStrings("x", 100));
  const digest = peer.state.index.digest;
  let [request] = peer.session.begin(0);
  const limit = 2 * (100 + 5) + 1024;
  let requested = 0;
  let from = 0;
  for (let round = 0; request !== undefined; round++) {
    expect(from).toBeLessThan(limit);
    const symbols = Math.min(9, limit - from);
    const result = peer.session.receive(symbolsMessage({ from, symbols }), 0);
    from += symbols;
    if (result.kind === "refused") {
      expect(result.reason).toBe("contradictory");
      break;
    }
    request = result.replies[0]!;
    const reader = new ByteReader(request);
    reader.raw(2);
    reader.number();
    reader.raw(8);
    requested = Math.max(requested, reader.number());
  }
  expect([requested, from]).toEqual([limit, limit]);
  expect(peer.state.symbols.end).toBeLessThanOrEqual(1.125 * limit);
  expect(peer.state.index.digest).toEqual(digest);
  // The session has discarded its decoder, so the next exchange starts from scratch.
  expect(peer.session.begin(0)[0]![1]).toBe(OPEN);
});

test("enforces the symbol limit when a peer never stops sending symbols", () => {
  const peer = new RibltPeer(["x"]);
  peer.session.begin(0);
  const limit = 2 * (1 + 5) + 1024;
  const deliver = (from: number, symbols: number) =>
    peer.session.receive(symbolsMessage({ from, symbols, following: 1 }), 0).kind;
  expect(deliver(0, limit)).toBe("accepted");
  expect(peer.session.begin(0)[0]![1]).toBe(OPEN);
  expect([deliver(0, limit), deliver(limit, 1)]).toEqual(["accepted", "refused"]);
});

test("caps the response size regardless of how many symbols are requested", () => {
  const peer = new RibltPeer(numberedStrings("x", 100), SMALL_LIMITS);
  const respond = (bytes: Uint8Array) => peer.session.receive(bytes, 0);
  const far = 2 * (100 + 5) + 1024;
  const good = respond(moreMessage(peer, 5, far, 0, far));
  expect(good.kind === "accepted" && good.replies.length).toBe(SMALL_LIMITS.burstMessagesMax);
  const refusals = [
    moreMessage(peer, 5, far + 1, 0, 1),
    moreMessage(peer, 5, far, far, 1),
    moreMessage(peer, 2 ** 53 - 1, SYMBOLS_MAX + 1, 0, 1),
    moreMessage(peer, 2 ** 53 - 1, 1, 2 ** 53 - 1, 2 ** 53 - 1),
  ];
  for (const bytes of refusals) {
    expect(respond(bytes)).toEqual({ kind: "refused", reason: "contradictory" });
  }
  const malformed = [
    moreMessage(peer, 5, 9),
    moreMessage(peer, 5, 9, 0, 0),
    moreMessage(peer, 5, 9, 0),
    moreMessage(peer, 5, 20, ...Array.from({ length: 17 }, () => [0, 1]).flat()),
  ];
  for (const bytes of malformed) {
    expect(respond(bytes)).toEqual({ kind: "refused", reason: "malformed" });
  }
  expect(peer.state.symbols.end).toBeLessThanOrEqual(far);
  // On a digest mismatch, the response restarts from symbol 0. The symbol limit still applies.
  const other = new RibltPeer(["y"]);
  const restarted = other.session.receive(moreMessage(peer, 5, 2 ** 53 - 1, 0, 1), 0);
  expect(restarted.kind === "accepted" && restarted.replies.length).toBe(1);
  expect(other.state.symbols.end).toBe(2 * (1 + 5) + 1024);
});

test("restarts the exchange if deletions lower the symbol limit below the current symbol index", () => {
  const peer = new RibltPeer(numberedStrings("x", 100));
  peer.session.begin(0);
  const bytes = symbolsMessage({ from: 1200, symbols: 2, following: 1 });
  expect(peer.session.receive(bytes, 0).kind).toBe("accepted");
  expect(peer.session.begin(0)[0]![1]).toBe(MORE);
  for (const element of numberedStrings("x", 100)) peer.set.prune(element);
  expect(peer.session.begin(0)[0]![1]).toBe(OPEN);
});
