/**
 * Tests the cost, limits and fault tolerance of the riblt strategy.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { seededRandom } from "../../../lib/random.ts";
import { SYMBOL_BYTES } from "../../../crdt/reconcile/coded_symbols.ts";
import { SKETCH_BYTES } from "../../../crdt/reconcile/difference_sketch.ts";
import { symbolsFor } from "../../../crdt/reconcile/riblt.ts";
import {
  type Limits,
  MESSAGE_BYTES_MIN,
  type SyncSession,
} from "../../../crdt/reconcile/strategy.ts";
import { ENTRIES, FIRST_STRATEGY_KIND, REQUEST } from "../../../crdt/reconcile/entry_transfer.ts";
import {
  LIMITS,
  numberedStrings,
  type RibltPeer,
  createPeerPair,
} from "../../support/riblt_peers.ts";
import { runExchange } from "../../support/sync_exchange.ts";

const SMALL_LIMITS: Limits = { messageBytesMax: MESSAGE_BYTES_MIN, burstMessagesMax: 4 };

const OPEN = FIRST_STRATEGY_KIND;
const MORE = FIRST_STRATEGY_KIND + 1;
const SYMBOLS = FIRST_STRATEGY_KIND + 2;

/** Session wrapper that counts outgoing messages and bytes by kind. */
class CountingSession implements SyncSession {
  readonly bytes = new Map<number, number>();
  readonly messages = new Map<number, number>();
  readonly #session: SyncSession;

  constructor(session: SyncSession) {
    this.#session = session;
  }

  begin(nowMs: number): readonly Uint8Array[] {
    return this.#count(this.#session.begin(nowMs));
  }

  receive(message: Uint8Array, nowMs: number) {
    const result = this.#session.receive(message, nowMs);
    if (result.kind === "accepted") this.#count(result.replies);
    return result;
  }

  #count(messages: readonly Uint8Array[]): readonly Uint8Array[] {
    for (const message of messages) {
      const kind = message[1]!;
      this.bytes.set(kind, (this.bytes.get(kind) ?? 0) + message.length);
      this.messages.set(kind, (this.messages.get(kind) ?? 0) + 1);
    }
    return messages;
  }
}

function sum(numbers: (number | undefined)[]): number {
  return numbers.reduce<number>((total, number) => total + (number ?? 0), 0);
}

/** Runs exchanges until both replicas are equal. */
function syncUntilEqual(a: RibltPeer, b: RibltPeer, begin: () => void, roundsMax: number): void {
  for (let round = 0; !a.hasSameEntries(b); round++) {
    expect(round).toBeLessThan(roundsMax);
    begin();
  }
  expect(a.state.index.count).toBe(b.state.index.count);
}

describe("riblt overhead", () => {
  test("needs only one message to confirm that two replicas are in sync", () => {
    const [a, b] = createPeerPair(1000, 0, 0);
    const { messages, bytes } = runExchange(a.session, b.session);
    expect(messages).toBe(1);
    expect(bytes).toBeLessThan(16 + SKETCH_BYTES);
  });

  test.each([
    { differences: 10, times: 6 },
    { differences: 100, times: 2.5 },
    { differences: 1000, times: 2.3 },
  ])(
    "finds $differences differences using at most $times times the optimal number of bytes",
    ({ differences, times }) => {
      const costs: number[] = [];
      let firstTime = 0;
      const rounds = 25;
      for (let seed = 0; seed < rounds; seed++) {
        // Even seeds split the differences between both replicas; odd seeds put them all on one
        // side.
        const half = seed % 2 === 0 ? differences / 2 : 0;
        const [a, b] = createPeerPair(2000, half, differences - half, LIMITS, `${seed}`);
        const sessionA = new CountingSession(a.session);
        const sessionB = new CountingSession(b.session);
        runExchange(sessionA, sessionB);
        expect(a.hasSameEntries(b)).toBe(true);
        costs.push(
          sum(
            [OPEN, MORE]
              .map((kind) => sessionA.bytes.get(kind))
              .concat(sessionB.bytes.get(SYMBOLS)),
          ),
        );
        if (!sessionA.messages.has(MORE)) firstTime += 1;
      }
      const median = costs.toSorted((x, y) => x - y)[Math.floor(rounds / 2)]!;
      expect(median / (8 * differences)).toBeLessThan(times);
      expect(firstTime).toBeGreaterThan(rounds / 2);
    },
  );

  test("requests missing entries by four-byte ID and transfers each entry only once", () => {
    const [a, b] = createPeerPair(500, 40, 60);
    const sessionA = new CountingSession(a.session);
    const sessionB = new CountingSession(b.session);
    runExchange(sessionA, sessionB);
    expect(a.hasSameEntries(b)).toBe(true);
    expect(sessionA.bytes.get(REQUEST)).toBe(3 + 60 * 4);
    expect(sum([sessionA.bytes.get(ENTRIES), sessionB.bytes.get(ENTRIES)])).toBeLessThan(
      2 * 4 + 100 * 8,
    );
  });

  test("symbolsFor(n) approaches 1.35 * n for large n", () => {
    for (const differences of [0, 1, 10, 1e3, 1e6]) {
      expect(symbolsFor(differences)).toBeGreaterThan(differences);
    }
    expect(symbolsFor(1e6)).toBeLessThan(1.36e6);
  });
});

describe("riblt limits", () => {
  test("respects the message size and burst limits", () => {
    const [a, b] = createPeerPair(300, 400, 900, SMALL_LIMITS);
    let largest = 0;
    syncUntilEqual(
      a,
      b,
      () => (largest = Math.max(largest, runExchange(a.session, b.session).largestBytes)),
      100,
    );
    expect(largest).toBeLessThanOrEqual(SMALL_LIMITS.messageBytesMax);
    const [c, d] = createPeerPair(0, 0, 5000, SMALL_LIMITS);
    const result = d.session.receive(c.session.begin(0)[0]!, 0);
    expect(result.kind === "accepted" && result.replies.length).toBe(SMALL_LIMITS.burstMessagesMax);
  });

  test("transfers a large difference in batches without fetching the symbols again", () => {
    const [a, b] = createPeerPair(0, 0, 3000, SMALL_LIMITS);
    const sessionA = new CountingSession(a.session);
    const sessionB = new CountingSession(b.session);
    syncUntilEqual(a, b, () => runExchange(sessionA, sessionB), 50);
    expect(sessionB.bytes.get(SYMBOLS)).toBeLessThan(3000 * 1.8 * SYMBOL_BYTES);
    expect(sessionA.messages.get(OPEN)).toBeLessThanOrEqual(2);
  });

  test.each([0, 20])(
    "restarts the exchange if the peer ignores a request for entries (%i entries already sent)",
    (given) => {
      const [a, b] = createPeerPair(10, given, 50);
      runExchange(a.session, {
        begin: () => [],
        receive: (m, now) => dropRequests(b.session, m, now),
      });
      expect(a.hasSameEntries(b)).toBe(false);
      if (given > 0) a.set.add("b 7");
      const kinds = [1, 2].map(() => a.session.begin(0)[0]![1]);
      expect(kinds).toEqual([OPEN, OPEN]);
    },
  );
});

/** Forwards `message` to the session unless it is a request for entries. */
function dropRequests(session: SyncSession, message: Uint8Array, nowMs: number) {
  if (message[1] === REQUEST) return { kind: "accepted", replies: [], items: 0 } as const;
  return session.receive(message, nowMs);
}

describe("riblt over a faulty link", () => {
  test.each([SMALL_LIMITS, LIMITS])("converges with limits %o", async (limits) => {
    const anyCount = fc.nat(limits === SMALL_LIMITS ? 150 : 600);
    await fc.assert(
      fc.property(anyCount, anyCount, anyCount, fc.nat(), (common, onlyA, onlyB, seed) => {
        const [a, b] = createPeerPair(common, onlyA, onlyB, limits);
        const random = seededRandom(`${seed}`);
        const link = { random, loss: 0.5, duplicate: 0.3, reorder: 0.3 };
        let round = 0;
        syncUntilEqual(
          a,
          b,
          () => {
            const [first, second] = round++ % 2 === 0 ? [a, b] : [b, a];
            expect(runExchange(first.session, second.session, link).refusals).toEqual([]);
          },
          400,
        );
      }),
      { numRuns: 30 },
    );
  });

  test("after a message is lost, requests only the missing symbols", () => {
    const [a, b] = createPeerPair(0, 0, 150, { ...SMALL_LIMITS, burstMessagesMax: 16 });
    const result = b.session.receive(a.session.begin(0)[0]!, 0);
    const symbols = result.kind === "accepted" ? result.replies : [];
    expect(symbols.length).toBeGreaterThan(4);
    const replies = symbols.flatMap((message, i) => {
      const response = i === 1 ? undefined : a.session.receive(message, 0);
      return response?.kind === "accepted" ? response.replies : [];
    });
    expect(replies.map((message) => message[1])).toEqual([MORE]);
    const again = b.session.receive(replies[0]!, 0);
    expect(again.kind === "accepted" && again.replies.map((message) => message.length)).toEqual([
      symbols[1]!.length,
    ]);
  });

  test("replies only once when a batch of symbol messages is delivered twice", () => {
    const [a, b] = createPeerPair(0, 0, 4000, SMALL_LIMITS);
    const result = b.session.receive(a.session.begin(0)[0]!, 0);
    const symbols = result.kind === "accepted" ? result.replies : [];
    const replies = [...symbols, ...symbols].map((message) => {
      const response = a.session.receive(message, 0);
      return response.kind === "accepted" ? response.replies.length : -1;
    });
    expect(replies).toEqual([0, 0, 0, 1, 0, 0, 0, 0]);
  });

  test("converges when the peer adds entries during an exchange", () => {
    const [a, b] = createPeerPair(100, 300, 300, SMALL_LIMITS);
    let changes = 0;
    const changing: SyncSession = {
      begin: (nowMs) => b.session.begin(nowMs),
      receive: (message, nowMs) => {
        if (changes < 20 && message[1] === MORE) b.set.add(`change ${changes++}`);
        return b.session.receive(message, nowMs);
      },
    };
    syncUntilEqual(a, b, () => expect(runExchange(a.session, changing).refusals).toEqual([]), 60);
    expect(changes).toBe(20);
  });

  test("converges when the peer removes entries during an exchange", () => {
    const [a, b] = createPeerPair(0, 0, 3000, SMALL_LIMITS);
    const result = b.session.receive(a.session.begin(0)[0]!, 0);
    if (result.kind === "accepted")
      for (const message of result.replies) a.session.receive(message, 0);
    for (const element of numberedStrings("b", 2990)) b.set.prune(element);
    expect(a.session.begin(0)[0]![1]).toBe(MORE);
    expect(runExchange(a.session, b.session).refusals).toEqual([]);
    expect(a.hasSameEntries(b)).toBe(true);
  });

  test("converges when the initiator removes entries during an exchange", () => {
    const [a, b] = createPeerPair(0, 3000, 3000, SMALL_LIMITS);
    for (let round = 0; round < 3; round++) {
      const result = b.session.receive(a.session.begin(0)[0]!, 0);
      // Drop all but the last message.
      if (result.kind === "accepted") a.session.receive(result.replies.at(-1)!, 0);
    }
    for (const element of a.set.elements()) a.set.prune(element);
    syncUntilEqual(a, b, () => expect(runExchange(a.session, b.session).refusals).toEqual([]), 60);
  });

  test("converges when entries are added between exchanges", () => {
    const [a, b] = createPeerPair(50, 0, 0);
    for (let i = 0; i < 200; i++) {
      (i % 3 === 0 ? a : b).set.add(`later ${i}`);
      if (i % 7 === 0) runExchange(a.session, b.session);
    }
    runExchange(a.session, b.session);
    expect(a.hasSameEntries(b)).toBe(true);
  });
});
