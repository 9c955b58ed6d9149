/**
 * Tests the digest strategy and the truncated entry IDs that it exchanges.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { ByteReader, type ByteWriter } from "../../../lib/bytes.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { LwwMap } from "../../../crdt/types/lww_map.ts";
import { TxnRegister } from "../../../crdt/types/txn_register.ts";
import { seededRandom } from "../../../lib/random.ts";
import { digest } from "../../../crdt/reconcile/digest.ts";
import {
  comparePage,
  findRequested,
  shortIdBytes,
  listShortIds,
} from "../../../crdt/reconcile/digest_ids.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { message, FIRST_STRATEGY_KIND } from "../../../crdt/reconcile/entry_transfer.ts";
import {
  areEqual,
  syncUntilEqual,
  idleBytes,
  receiveAndCheckAll,
  NARROW,
  createSessionPair,
  fuzzMessages,
  WIDE,
} from "../../support/sync_helpers.ts";
import { runExchange } from "../../support/sync_exchange.ts";

const CODE = STRATEGY_CODES.digest;

function setOf(from: number, to: number): Reconcilable {
  const set = new GSet();
  for (let i = from; i < to; i++) set.add(`element ${String(i).padStart(6, "0")}`);
  return new Reconcilable(set);
}

const CONTENT = new Uint8Array(20);

/** Creates the given number of transactions, each of which writes its own register. */
function transactionsOf(node: string, count: number): Reconcilable {
  const registers = new TxnRegister(node);
  for (let i = 0; i < count; i++) registers.commit(new Map([[`${node} ${i}`, CONTENT]]), 1000);
  return new Reconcilable(registers);
}

/** Creates a map of the given size and overwrites half of its keys once. */
function mapOf(node: string, keys: number): Reconcilable {
  const map = new LwwMap(node);
  for (let i = 0; i < keys; i++) map.set(`${node} ${i}`, CONTENT, 1000);
  for (let i = 0; i < keys; i += 2) map.set(`${node} ${i}`, CONTENT, 1000);
  return new Reconcilable(map);
}

const PAIRS: readonly [string, (sizeOfB: number) => readonly [Reconcilable, Reconcilable]][] = [
  ["a set", (b) => [setOf(0, 400), setOf(400 - b, 400 + b)]],
  ["transactions", (b) => [transactionsOf("r001", 400), transactionsOf("r002", b)]],
  ["a map", (b) => [mapOf("r001", 400), mapOf("r002", b)]],
];

describe.each(PAIRS)("digest strategy syncing %s", (_name, pairOf) => {
  test("needs only one small message to detect equal states", () => {
    const [a, b] = pairOf(100);
    expect(syncUntilEqual([a, b], createSessionPair(digest, a, b, WIDE), {}, 1)).toBeGreaterThan(0);
    expect(idleBytes(digest, a, b)).toBe(2 + 2 + 8 + 1 + 1 + 1);
  });

  test("syncs both replicas within two round trips", () => {
    for (const size of [0, 3, 100]) {
      const [a, b] = pairOf(size);
      const stats = runExchange(...createSessionPair(digest, a, b, WIDE));
      expect(areEqual(a, b)).toBe(true);
      expect(stats.hops).toBeLessThanOrEqual(4);
    }
  });

  test("converges with small messages despite loss, duplication and reordering", () => {
    for (const limits of [NARROW, { messageBytesMax: 512, burstMessagesMax: 1 }]) {
      for (let seed = 0; seed < 4; seed++) {
        const link = {
          random: seededRandom(`digest ${seed}`),
          loss: 0.3,
          duplicate: 0.3,
          reorder: 0.3,
        };
        const pair = pairOf(150);
        expect(
          syncUntilEqual(pair, createSessionPair(digest, ...pair, limits), link, 600),
        ).toBeGreaterThan(0);
      }
    }
  });

  test("handles fuzzed messages without throwing or exceeding its limits", () => {
    const captured: Uint8Array[] = [];
    const pair = pairOf(100);
    runExchange(...createSessionPair(digest, ...pair, NARROW, captured));
    const fuzzed = fuzzMessages(captured, CODE, seededRandom("hostile"), 200);
    const outcomes = receiveAndCheckAll(digest, pairOf(30)[1], fuzzed, NARROW);
    expect(new Set(outcomes)).toEqual(new Set(["accepted", "refused"]));
  });
});

test("transfers 10,000 entries despite 50% message loss", () => {
  const pair = [setOf(0, 10_000), setOf(5_000, 12_000)] as const;
  const link = { random: seededRandom("half"), loss: 0.5 };
  expect(
    syncUntilEqual(pair, createSessionPair(digest, ...pair, NARROW), link, 2000),
  ).toBeGreaterThan(0);
});

test("chooses an ID length that keeps the collision probability below 1/1000", () => {
  expect(shortIdBytes(0, 0)).toBe(4);
  expect(shortIdBytes(2000, 2000)).toBe(4);
  expect(shortIdBytes(2100, 2100)).toBe(5);
  expect(shortIdBytes(10_000, 10_000)).toBe(5);
  expect(shortIdBytes(1e6, 1e6)).toBe(7);
  expect(shortIdBytes(1e9, 1e9)).toBe(8);
});

test("sends about four bytes per ID to sync a 10,000-entry set", () => {
  const a = setOf(0, 10_000);
  const b = setOf(0, 10_001);
  const { bytes } = runExchange(...createSessionPair(digest, a, b, WIDE));
  expect(areEqual(a, b)).toBe(true);
  expect(bytes / 10_000).toBeLessThan(4.1);
});

test("converges when truncated IDs collide across replicas", () => {
  const [first, second] = findCollision();
  const a = new GSet();
  const b = new GSet();
  a.add(first);
  b.add(second);
  const pair = [new Reconcilable(a), new Reconcilable(b)] as const;
  const sessions = createSessionPair(digest, ...pair, WIDE);
  runExchange(...sessions);
  expect(areEqual(...pair)).toBe(false);
  expect(syncUntilEqual(pair, sessions, {}, 3)).toBeLessThanOrEqual(3);
});

test("converges when two entries on one replica have the same truncated ID", () => {
  const a = new GSet();
  const b = new GSet();
  for (const element of findCollision()) b.add(element);
  const pair = [new Reconcilable(a), new Reconcilable(b)] as const;
  runExchange(...createSessionPair(digest, ...pair, WIDE));
  expect(areEqual(...pair)).toBe(true);
});

test("lists every ID exactly once across pages", () => {
  const state = setOf(0, 300);
  // Tiny pages make the number of IDs per page vary.
  const pageLimits = { bytesMax: 60, pagesMax: 1000 };
  const { pages, next } = listShortIds(state, 0, 0, 0, pageLimits);
  expect(next).toBe(0);
  const found = pages.flatMap((page) => {
    expect(page.length).toBeLessThanOrEqual(pageLimits.bytesMax);
    const { requests } = comparePage(setOf(0, 0), new ByteReader(page), pageLimits)!;
    return requests.flatMap((names) => findRequested(state, new ByteReader(names))!);
  });
  expect(found.sort((x, y) => x - y)).toEqual(Array.from({ length: 300 }, (_, slot) => slot));
});

test("repairs an outdated entry even with a burst limit of 1", () => {
  const b = new LwwMap("b");
  b.set("key", CONTENT, 1000);
  const a = new LwwMap("a");
  a.join(b.entry("key")!, 1000);
  a.set("key", CONTENT, 2000);
  const pair = [new Reconcilable(a), new Reconcilable(b)] as const;
  const sessions = createSessionPair(digest, ...pair, {
    messageBytesMax: 512,
    burstMessagesMax: 1,
  });
  expect(syncUntilEqual(pair, sessions, {}, 20)).toBeGreaterThan(0);
});

/**
 * Finds two set elements whose IDs share their first four bytes. About five such pairs are expected
 * among 200,000 elements.
 */
function findCollision(): [string, string] {
  const set = new GSet();
  const { index } = new Reconcilable(set);
  const seen = new Map<number, number>();
  for (let i = 0; i < 400_000; i++) {
    set.add(`${i}`);
    const high = index.high[i]!;
    const other = seen.get(high);
    if (other !== undefined) return [`${other}`, `${i}`];
    seen.set(high, i);
  }
  throw new Error("cannot find a short ID collision");
}

function pageOf(): ByteWriter {
  return message(CODE, FIRST_STRATEGY_KIND + 1);
}

test.each([
  ["an inverted range", pageOf().fixed(9).fixed(8).fixed(4, 1)],
  ["an ID outside its range", pageOf().fixed(8).fixed(9).fixed(4, 1).number(9)],
  ["an ID length of nine bytes", pageOf().fixed(0).fixed(0).fixed(9, 1)],
  ["duplicate IDs", pageOf().fixed(0).fixed(0).fixed(4, 1).raw(new Uint8Array(2))],
])("rejects a malformed page of entry IDs: %s", (_name, writer) => {
  const result = digest.createSession(setOf(0, 9), NARROW).receive(writer.finish(), 0);
  expect(result).toEqual({ kind: "refused", reason: "malformed" });
});
