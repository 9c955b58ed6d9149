/**
 * Shared tests for the stateless strategies that locate differences by hashing ID ranges.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { equalBytes } from "../../lib/bytes.ts";
import { encodeState } from "../../crdt/types/entries.ts";
import { GSet } from "../../crdt/types/g_set.ts";
import { seededRandom } from "../../lib/random.ts";
import type { IdRange } from "../../crdt/reconcile/id_range.ts";
import { type IdSum, IdTrie } from "../../crdt/reconcile/id_trie.ts";
import { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";
import {
  type ReceiveResult,
  type Limits,
  type SyncSession,
  type Strategy,
  STRATEGY_CODES,
} from "../../crdt/reconcile/strategy.ts";
import { FIRST_STRATEGY_KIND } from "../../crdt/reconcile/entry_transfer.ts";
import { equalStates } from "./equal_states.ts";
import { Highest } from "./highest.ts";
import { type Link, runExchange } from "./sync_exchange.ts";
import { runs } from "./runs.ts";

const WIDE: Limits = { messageBytesMax: 128 * 1024, burstMessagesMax: 64 };
export const NARROW: Limits = { messageBytesMax: 512, burstMessagesMax: 16 };

/** Sizes of two sets: how many elements they share, and how many are unique to each. */
export interface Sizes {
  readonly both: number;
  readonly a: number;
  readonly b: number;
}

export function setOf(...names: readonly (readonly [name: string, count: number])[]): Reconcilable {
  const set = new GSet();
  for (const [name, count] of names) for (let i = 0; i < count; i++) set.add(`${name}${i}`);
  return new Reconcilable(set);
}

export function pairOf({ both, a, b }: Sizes): [Reconcilable, Reconcilable] {
  return [setOf(["both", both], ["a", a]), setOf(["both", both], ["b", b])];
}

const agree = (a: Reconcilable, b: Reconcilable): boolean => equalStates(a.entries, b.entries);

/** A replica that reports incorrect hashes but correct IDs and entries. */
class BadHashReplica extends Reconcilable {
  readonly #badTrie = new BadHashTrie(this.index);

  override get trie(): IdTrie {
    return this.#badTrie;
  }
}

class BadHashTrie extends IdTrie {
  override sum(range: IdRange): IdSum {
    const sum = super.sum(range);
    return { ...sum, high: ~sum.high };
  }
}

/** Wraps a session to report each incoming message and its result. */
function spyOn(
  session: SyncSession,
  onReceive: (message: Uint8Array, result: ReceiveResult) => void,
): SyncSession {
  return {
    begin: (nowMs) => session.begin(nowMs),
    receive: (message, nowMs) => {
      const result = session.receive(message, nowMs);
      onReceive(message, result);
      return result;
    },
  };
}

/** Asserts that the replies are within `limits`. */
function assertWithinLimits(result: ReceiveResult, limits: Limits): void {
  if (result.kind !== "accepted") return;
  expect(result.replies.length).toBeLessThanOrEqual(limits.burstMessagesMax);
  const largest = Math.max(0, ...result.replies.map(({ length }) => length));
  expect(largest).toBeLessThanOrEqual(limits.messageBytesMax);
}

/**
 * Delivers `message` and checks the result. Replies must stay within the limits, and the state must
 * not change unless the session reports new entries.
 */
function receiveAndCheck(
  state: Reconcilable,
  session: SyncSession,
  message: Uint8Array,
): ReceiveResult["kind"] {
  const before = encodeState(state.entries);
  const result = session.receive(message, 0);
  assertWithinLimits(result, NARROW);
  const changes = result.kind === "accepted" && result.items > 0;
  if (!changes) expect(equalBytes(encodeState(state.entries), before)).toBe(true);
  return result.kind;
}

/**
 * Registers the shared tests for `strategy`.
 *
 * @param hopsMax Maximum number of message hops that the strategy may take to reconcile sets of up
 *   to 10,000 IDs, however much they differ.
 */
export function testRangeHashStrategy(strategy: Strategy, hopsMax: number): void {
  /** Creates a sync session that fails the test if a reply exceeds the message limits. */
  function createCheckedSession(state: Reconcilable, limits: Limits): SyncSession {
    return spyOn(strategy.createSession(state, limits), (_, result) =>
      assertWithinLimits(result, limits),
    );
  }

  /**
   * Runs sync exchanges, alternating the initiator, until the states are equal. Returns the number
   * of exchanges, or `limit` if the states do not converge.
   */
  function syncUntilEqual(
    [a, b]: readonly [Reconcilable, Reconcilable],
    limits: Limits,
    limit: number,
    link: Link = {},
  ): number {
    const sessions = [createCheckedSession(a, limits), createCheckedSession(b, limits)] as const;
    for (let times = 0; times < limit; times++) {
      if (agree(a, b)) return times;
      const [initiator, responder] = times % 2 === 0 ? sessions : [sessions[1], sessions[0]];
      const stats = runExchange(initiator, responder, link);
      expect(stats.refusals).toEqual([]);
      expect(stats.hops).toBeLessThanOrEqual(hopsMax);
    }
    return limit;
  }

  /** Captures the messages of one exchange. */
  function captureMessages(sizes: Sizes): Uint8Array[] {
    const messages: Uint8Array[] = [];
    const [a, b] = pairOf(sizes).map((state) =>
      spyOn(strategy.createSession(state, NARROW), (message) => messages.push(message)),
    );
    runExchange(a!, b!);
    return messages;
  }

  describe("with equal states", () => {
    test.each([0, 1, 20, 1000])(
      "sends only one small message if both nodes have the same %i entries",
      (both) => {
        const [a, b] = pairOf({ both, a: 0, b: 0 });
        const idle = runExchange(
          strategy.createSession(a, NARROW),
          strategy.createSession(b, NARROW),
        );
        expect(idle.messages).toBe(1);
        expect(idle.bytes).toBeLessThan(16);
      },
    );
  });

  describe("with different states", () => {
    test("converges in one exchange when the message size and burst limits are high", async () => {
      const few = fc.nat(40);
      const many = fc.nat(500);
      const anySizes = fc.record({ both: fc.oneof(few, fc.nat(3000)), a: many, b: many });
      await fc.assert(
        fc.property(anySizes, fc.boolean(), (sizes, aBegins) => {
          const [a, b] = pairOf(sizes);
          const sessions = [
            strategy.createSession(a, WIDE),
            strategy.createSession(b, WIDE),
          ] as const;
          const stats = aBegins
            ? runExchange(sessions[0], sessions[1])
            : runExchange(sessions[1], sessions[0]);
          expect(agree(a, b)).toBe(true);
          expect(stats.hops).toBeLessThanOrEqual(hopsMax);
          expect(stats.refusals).toEqual([]);
          expect(runExchange(sessions[0], sessions[1]).messages).toBe(1);
        }),
        { numRuns: runs(4, 30) },
      );
    });

    test.each([1, 2, 10, 100, 500])("reconciles %i differences within the hop limit", (d) => {
      const [a, b] = pairOf({ both: 10_000 - d, a: d - Math.floor(d / 2), b: Math.floor(d / 2) });
      const stats = runExchange(strategy.createSession(a, WIDE), strategy.createSession(b, WIDE));
      expect(agree(a, b)).toBe(true);
      expect(stats.hops).toBeLessThanOrEqual(hopsMax);
    });

    test("transfers all entries without comparing ranges when one replica is empty", () => {
      const [nothing, all] = pairOf({ both: 0, a: 0, b: 5000 });
      const given = runExchange(
        createCheckedSession(nothing, WIDE),
        createCheckedSession(all, WIDE),
      );
      expect(given.hops).toBe(2);
      expect(agree(nothing, all)).toBe(true);
      const [everything, none] = pairOf({ both: 0, a: 5000, b: 0 });
      const asked = runExchange(
        createCheckedSession(everything, WIDE),
        createCheckedSession(none, WIDE),
      );
      expect(asked.hops).toBe(3);
      expect(agree(everything, none)).toBe(true);
    });

    test.each([
      ["empty initiator", { both: 0, a: 0, b: 10_000 }],
      ["empty responder", { both: 0, a: 10_000, b: 0 }],
      ["small and large state", { both: 5, a: 3, b: 2000 }],
      ["disjoint states", { both: 0, a: 700, b: 900 }],
    ])("converges over several exchanges when the message size limit is small: %s", (_, sizes) => {
      expect(syncUntilEqual(pairOf(sizes), NARROW, 40)).toBeLessThan(40);
    });

    test("converges despite message loss, duplication and reordering", async () => {
      const anyLink = fc.record({ seed: fc.nat(), loss: fc.nat(30), other: fc.nat(40) });
      const anyLimits = fc.record({
        messageBytesMax: fc.integer({ min: 512, max: 3000 }),
        burstMessagesMax: fc.integer({ min: 1, max: 16 }),
      });
      const anySizes = fc.record({ both: fc.nat(1000), a: fc.nat(100), b: fc.nat(100) });
      await fc.assert(
        fc.property(anyLink, anyLimits, anySizes, ({ seed, loss, other }, limits, sizes) => {
          const random = seededRandom(`${seed}`);
          const rate = other / 100;
          const link = { random, loss: loss / 100, duplicate: rate, reorder: rate };
          expect(syncUntilEqual(pairOf(sizes), limits, 1000, link)).toBeLessThan(1000);
        }),
        { numRuns: runs(2, 15) },
      );
    });

    test("converges when most entries are stale, even with a burst limit of 1", () => {
      // Most values in replica `a` are older than those in `b`, so sending them to `b` has no
      // effect.
      const a = new Highest();
      const b = new Highest();
      const random = seededRandom("superseded");
      for (let i = 0; i < 600; i++) {
        a.raise(`${i}`, 1);
        b.raise(`${i}`, random() < 0.9 ? 2 : 0);
      }
      const limits = { messageBytesMax: 512, burstMessagesMax: 1 };
      const states = [new Reconcilable(a), new Reconcilable(b)] as const;
      expect(syncUntilEqual(states, limits, 3000)).toBeLessThan(3000);
    });

    test("syncs all other entries when one entry is too large for a message", () => {
      const [a, b] = pairOf({ both: 50, a: 100, b: 100 });
      const large = new GSet();
      large.add("x".repeat(NARROW.messageBytesMax));
      a.merge([large.entry([...large.keys()][0]!)!], 0);
      const sessions = [
        strategy.createSession(a, NARROW),
        strategy.createSession(b, NARROW),
      ] as const;
      for (let times = 0; times < 4; times++) runExchange(sessions[0], sessions[1]);
      expect(b.index.count).toBe(250);
      expect(a.index.count).toBe(251);
    });
  });

  describe("with a malicious peer", () => {
    const sizes = { both: 400, a: 40, b: 50 };

    test("random messages cause no exception and no oversized reply", async () => {
      const [a] = pairOf(sizes);
      const session = strategy.createSession(a, NARROW);
      const anyKind = fc.nat({ max: FIRST_STRATEGY_KIND + 4 });
      const anyMessage = fc
        .tuple(anyKind, fc.uint8Array({ maxLength: NARROW.messageBytesMax + 1 }))
        .map(([kind, rest]) => Uint8Array.from([STRATEGY_CODES[strategy.name], kind, ...rest]));
      await fc.assert(
        fc.property(fc.oneof(anyMessage, fc.uint8Array()), (message) => {
          expect(["accepted", "refused"]).toContain(receiveAndCheck(a, session, message));
        }),
        { numRuns: runs(50, 1000) },
      );
    });

    test("rejects or safely handles messages that are truncated or have trailing bytes", () => {
      const messages = captureMessages(sizes);
      expect(messages.length).toBeGreaterThan(8);
      let refusals = 0;
      for (const message of messages) {
        const [a] = pairOf(sizes);
        const session = strategy.createSession(a, NARROW);
        for (let length = 0; length < message.length; length += 1 + (length >> 4)) {
          if (receiveAndCheck(a, session, message.slice(0, length)) === "refused") refusals += 1;
        }
        if (receiveAndCheck(a, session, Uint8Array.from([...message, 0])) === "refused")
          refusals += 1;
      }
      expect(refusals).toBeGreaterThan(messages.length);
    });

    test("handles a bit flip without throwing or sending an oversized reply", async () => {
      const messages = captureMessages(sizes);
      await fc.assert(
        fc.property(fc.nat(messages.length - 1), fc.nat(4095), (which, bit) => {
          const [a] = pairOf(sizes);
          const flipped = Uint8Array.from(messages[which]!);
          flipped[(bit >> 3) % flipped.length]! ^= 1 << (bit & 7);
          expect(["accepted", "refused"]).toContain(
            receiveAndCheck(a, strategy.createSession(a, NARROW), flipped),
          );
        }),
        { numRuns: runs(20, 200) },
      );
    });

    test("rejects an oversized message", () => {
      const [a] = pairOf(sizes);
      const message = new Uint8Array(NARROW.messageBytesMax + 1).fill(
        STRATEGY_CODES[strategy.name],
      );
      const result = strategy.createSession(a, NARROW).receive(message, 0);
      expect(result).toEqual({ kind: "refused", reason: "oversized" });
    });

    test.each([
      [1, 3],
      [500, 500],
      [5000, 5000],
      [0, 3000],
      [3000, 0],
    ])("converges and terminates despite incorrect hashes (%i and %i entries)", (a, b) => {
      const honest = setOf(["both", a]);
      const faulty = new BadHashReplica(setOf(["both", b], ["more", 1]).entries);
      // The faulty replica's hashes never match its peer's, even once both hold the same entries.
      for (const [initiator, responder] of [
        [honest, faulty],
        [faulty, honest],
        [honest, faulty],
      ] as const) {
        const stats = runExchange(
          strategy.createSession(initiator, WIDE),
          strategy.createSession(responder, WIDE),
        );
        expect(stats.hops).toBeLessThanOrEqual(hopsMax);
        expect(stats.refusals).toEqual([]);
        expect(agree(honest, faulty)).toBe(true);
      }
    });
  });
}
