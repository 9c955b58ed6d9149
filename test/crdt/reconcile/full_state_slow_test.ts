/**
 * Tests the full_state strategy.
 *
 * @module
 */
import { expect, test } from "vitest";
import { GSet } from "../../../crdt/types/g_set.ts";
import { seededRandom } from "../../../lib/random.ts";
import { fullState } from "../../../crdt/reconcile/full_state.ts";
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

const CODE = STRATEGY_CODES.full_state;

/** Creates a set of the elements numbered [from, to). */
function setOf(from: number, to: number): Reconcilable {
  const set = new GSet();
  for (let i = from; i < to; i++) set.add(`element ${String(i).padStart(6, "0")}`);
  return new Reconcilable(set);
}

test("detects equal states with one small message", () => {
  expect(idleBytes(fullState, setOf(0, 1000), setOf(0, 1000))).toBe(2 + 2 + 8 + 1 + 1);
  expect(idleBytes(fullState, setOf(0, 0), setOf(0, 0))).toBe(2 + 1 + 8 + 1 + 1);
});

test("syncs both replicas in a single multi-batch exchange", () => {
  for (const limits of [WIDE, NARROW, { messageBytesMax: 512, burstMessagesMax: 2 }]) {
    const a = setOf(0, 2000);
    const b = setOf(1000, 3000);
    const stats = runExchange(...createSessionPair(fullState, a, b, limits));
    expect(areEqual(a, b)).toBe(true);
    expect(a.index.count).toBe(3000);
    // Each replica sends its state once, with little overhead. By the time `b` sends its state, it
    // may already include entries from `a`.
    const all = a.index.bytesTotal;
    expect(stats.bytes).toBeLessThan((5 / 3) * all * 1.15);
  }
});

test("sends all entries to an empty replica", () => {
  const a = setOf(0, 0);
  const b = setOf(0, 500);
  runExchange(...createSessionPair(fullState, a, b, NARROW));
  expect(areEqual(a, b)).toBe(true);
});

test("converges when bursts are limited to one message and both replicas initiate exchanges", () => {
  const a = setOf(0, 100);
  const b = setOf(50, 150);
  const limits = { messageBytesMax: 512, burstMessagesMax: 1 };
  const [left, right] = createSessionPair(fullState, a, b, limits);
  for (let i = 0; i < 5; i++) {
    runExchange(left, right);
    runExchange(right, left);
  }
  expect(areEqual(a, b)).toBe(true);
});

test("transfers 10,000 entries at 50% message loss", () => {
  const pair = [setOf(0, 10_000), setOf(5_000, 12_000)] as const;
  const link = { random: seededRandom("half"), loss: 0.5 };
  const exchanges = syncUntilEqual(pair, createSessionPair(fullState, ...pair, NARROW), link, 1500);
  expect(exchanges).toBeGreaterThan(10);
});

test("converges despite message loss, duplication and reordering", () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = seededRandom(`full ${seed}`);
    const pair = [setOf(0, 300), setOf(200, 450)] as const;
    const link = { random, loss: 0.3, duplicate: 0.3, reorder: 0.3 };
    expect(
      syncUntilEqual(pair, createSessionPair(fullState, ...pair, NARROW), link, 60),
    ).toBeGreaterThan(0);
  }
});

test("duplicated messages do not cause exponential traffic", () => {
  const baseline = runExchange(
    ...createSessionPair(fullState, setOf(0, 2000), setOf(0, 0), NARROW),
  );
  const link = { random: seededRandom("twice"), duplicate: 1 };
  const duplicated = runExchange(
    ...createSessionPair(fullState, setOf(0, 2000), setOf(0, 0), NARROW),
    link,
  );
  expect(duplicated.messages).toBeLessThan(3 * baseline.messages);
});

test("an entry added after the first sync reaches the peer despite message loss", () => {
  const set = new GSet();
  const a = new Reconcilable(set);
  const b = setOf(0, 400);
  const [left, right] = createSessionPair(fullState, a, b, NARROW);
  const random = seededRandom("moving");
  expect(syncUntilEqual([a, b], [left, right], { random, loss: 0.2 }, 40)).toBeGreaterThan(0);
  set.add("late");
  expect(syncUntilEqual([a, b], [left, right], { random, loss: 0.2 }, 40)).toBeGreaterThan(0);
});

test("still syncs the remaining entries when one entry is too large to send", () => {
  const set = new GSet();
  // Use "!" so that the oversized entry sorts before all other entries.
  set.add("!".repeat(600));
  for (let i = 0; i < 100; i++) set.add(`${i}`);
  const a = new Reconcilable(set);
  const b = setOf(0, 0);
  runExchange(...createSessionPair(fullState, a, b, NARROW));
  expect(b.index.count).toBe(100);
});

test("starts from the first entry when a query's cursor is out of range", () => {
  const state = setOf(0, 10);
  const beyond = message(CODE, FIRST_STRATEGY_KIND + 1)
    .number(0)
    .fixed(0)
    .fixed(0)
    .fixed(7, 1);
  const result = fullState
    .createSession(state, NARROW)
    .receive(beyond.number(2 ** 53 - 1).finish(), 0);
  expect(result).toMatchObject({ kind: "accepted", replies: [expect.any(Uint8Array)] });
});

test("handles fuzzed messages without throwing or exceeding its limits", () => {
  const captured: Uint8Array[] = [];
  runExchange(...createSessionPair(fullState, setOf(0, 100), setOf(50, 150), NARROW, captured));
  const fuzzed = fuzzMessages(captured, CODE, seededRandom("hostile"), 300);
  const outcomes = receiveAndCheckAll(fullState, setOf(0, 40), fuzzed, NARROW);
  expect(new Set(outcomes)).toEqual(new Set(["accepted", "refused"]));
});
