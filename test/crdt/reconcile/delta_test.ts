/**
 * Tests the delta strategy's convergence, pagination, limits and input validation.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { ByteWriter } from "../../../lib/bytes.ts";
import { EventLog } from "../../../crdt/types/event_log.ts";
import { GCounter } from "../../../crdt/types/g_counter.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { KvMap } from "../../../crdt/types/kv_map.ts";
import { seededRandom } from "../../../lib/random.ts";
import { delta } from "../../../crdt/reconcile/delta.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { type Limits, type SyncSession, STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { message, FIRST_STRATEGY_KIND } from "../../../crdt/reconcile/entry_transfer.ts";
import {
  areEqual,
  syncUntilEqual,
  receiveAndCheckAll,
  NARROW,
  createSessionPair,
  fuzzMessages,
  WIDE,
} from "../../support/sync_helpers.ts";
import { runExchange } from "../../support/sync_exchange.ts";
import {
  CONTENT,
  partialLog,
  mapWithGaps,
  mapOf,
  ORIGINS,
  writers,
} from "../../support/version_states.ts";

const CODE = STRATEGY_CODES.delta;
const [QUERY, PART, LAST, COMPLETE] = [1, 2, 3, 4].map((kind) => FIRST_STRATEGY_KIND + kind) as [
  number,
  number,
  number,
  number,
];

test("the delta strategy rejects an unversioned CRDT and explains why", () => {
  const set = new Reconcilable(new GSet());
  expect(delta.unsupportedReason(set)).toBe("the data type has no versioned updates");
  expect(() => delta.createSession(set, WIDE)).toThrow(TypeError);
  expect(delta.unsupportedReason(new Reconcilable(new GCounter("a")))).toBe(undefined);
});

describe("a single delta exchange", () => {
  const limits: Limits[] = [WIDE, NARROW, { messageBytesMax: 512, burstMessagesMax: 2 }];
  test.each(limits)(
    "converges when limited to $messageBytesMax bytes per message and $burstMessagesMax messages per burst",
    (limit) => {
      const logs = writers(300);
      const a = partialLog("a", logs, [300, 0, 250, 0, 300, 10, 0, 299]);
      const b = partialLog("b", logs, [0, 300, 300, 0, 250, 290, 1, 0]);
      runExchange(...createSessionPair(delta, a, b, limit));
      expect(areEqual(a, b)).toBe(true);
    },
  );

  test("syncs in two network hops if one replica lacks entries and in three if both do", () => {
    const logs = writers(9);
    const empty = ORIGINS.map(() => 0);
    const all = ORIGINS.map(() => 9);
    const [a, b] = [partialLog("a", logs, empty), partialLog("b", logs, all)];
    expect(runExchange(...createSessionPair(delta, a, b, WIDE)).hops).toBe(2);
    const [c, d] = [partialLog("c", logs, [9]), partialLog("d", logs, [0, 9])];
    expect(runExchange(...createSessionPair(delta, c, d, WIDE)).hops).toBe(3);
  });

  test("paginates version vectors that do not fit in one message", () => {
    const names = Array.from({ length: 300 }, (_, i) => `origin ${i}`);
    const logs = writers(1, names);
    const a = partialLog(
      "a",
      logs,
      names.map((_, i) => (i % 3 === 0 ? 1 : 0)),
    );
    const b = partialLog(
      "b",
      logs,
      names.map((_, i) => (i % 2 === 0 ? 1 : 0)),
    );
    runExchange(...createSessionPair(delta, a, b, NARROW));
    runExchange(...createSessionPair(delta, b, a, NARROW));
    expect(areEqual(a, b)).toBe(true);
  });
});

test("stays within the message size limit when a single entry nearly fills a message", () => {
  for (let size = 370; size < 520; size++) {
    const map = new KvMap("a node with a long name");
    map.set("small", CONTENT, 1000);
    // This key is overwritten below, which leaves a gap in the version numbers just before the
    // large entry. The message with that entry then needs extra bytes to describe the gap.
    map.set("twice", CONTENT, 1000);
    map.set("large", new Uint8Array(size), 1000);
    map.set("twice", CONTENT, 1000);
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(map)];
    runExchange(...createSessionPair(delta, a, b, NARROW), {}, 1e6);
    expect(a.index.count).toBeGreaterThan(1);
    if (size < 390) expect(areEqual(a, b)).toBe(true);
  }
});

/** Returns the session's replies to the first message. */
function repliesTo(session: SyncSession, [first]: readonly Uint8Array[]): readonly Uint8Array[] {
  const result = session.receive(first!, 0);
  return result.kind === "accepted" ? result.replies : [];
}

/** Extracts the scope and page cursor from a query. */
function pageOf([query]: readonly Uint8Array[]): Uint8Array {
  return query!.slice(3, 20);
}

test("requests the same page again after a response is lost", () => {
  const names = Array.from({ length: 300 }, (_, i) => `origin ${i}`);
  const counts = names.map(() => 1);
  const a = partialLog("a", writers(1, names), counts);
  const b = partialLog("b", writers(1, names), counts);
  const [left, right] = createSessionPair(delta, a, b, NARROW);
  const first = left.begin(0);
  const second = repliesTo(left, repliesTo(right, first));
  // The response to the second query is lost.
  expect(pageOf(left.begin(0))).toEqual(pageOf(second));
  expect(pageOf(second)).not.toEqual(pageOf(first));
});

test("one writer's backlog does not crowd others out of the first response", () => {
  const names = ["busy", "calm", "zeal"];
  const [busy, calm, zeal] = writers(2000, names) as [EventLog, EventLog, EventLog];
  const full = partialLog("b", [busy, calm, zeal], [2000, 3, 3]);
  const empty = partialLog("a", [], []);
  const [query] = delta.createSession(empty, NARROW).begin(0);
  const result = delta.createSession(full, NARROW).receive(query!, 0);
  const replies = result.kind === "accepted" ? result.replies : [];
  const session = delta.createSession(empty, NARROW);
  for (const reply of replies) session.receive(reply, 0);
  const seen = empty.entries.versions!.seen();
  expect(seen.get("calm")).toBe(3);
  expect(seen.get("zeal")).toBe(3);
  expect(seen.get("busy")).toBeGreaterThan(20);
  expect(replies.length).toBeGreaterThan(NARROW.burstMessagesMax / 3);
});

describe("delta strategy with small messages over a faulty link", () => {
  const limits: Limits[] = [
    NARROW,
    { messageBytesMax: 512, burstMessagesMax: 1 },
    { messageBytesMax: 700, burstMessagesMax: 5 },
  ];
  test.each(limits)("converges when limited to $burstMessagesMax messages per burst", (limit) => {
    for (let seed = 0; seed < 4; seed++) {
      const random = seededRandom(`delta ${seed}`);
      const link = { random, loss: 0.3, duplicate: 0.3, reorder: 0.3 };
      const logs = writers(100);
      const pair = [
        partialLog("a", logs, [100, 0, 70, 0, 100, 10, 0, 99]),
        partialLog("b", logs, [0, 100, 100, 0, 50, 90, 1, 0]),
      ] as const;
      expect(
        syncUntilEqual(pair, createSessionPair(delta, ...pair, limit), link, 800),
      ).toBeGreaterThan(0);
      const maps = [new Reconcilable(mapOf("a", 100)), new Reconcilable(mapOf("b", 60))] as const;
      expect(
        syncUntilEqual(maps, createSessionPair(delta, ...maps, limit), link, 800),
      ).toBeGreaterThan(0);
    }
  });

  test("transfers 10,000 entries at 50% message loss", () => {
    const logs = writers(2500, ["r1", "r2", "r3", "r4"]);
    const pair = [
      partialLog("a", logs, [2500, 2500, 0, 0]),
      partialLog("b", logs, [0, 0, 2500, 2500]),
    ] as const;
    const link = { random: seededRandom("half"), loss: 0.5 };
    const exchanges = syncUntilEqual(pair, createSessionPair(delta, ...pair, NARROW), link, 1000);
    expect(exchanges).toBeGreaterThan(10);
  });

  test("syncs a map that has version gaps, despite 50% message loss", () => {
    const pair = [
      new Reconcilable(new KvMap("a")),
      new Reconcilable(mapWithGaps("b", 1500)),
    ] as const;
    const link = { random: seededRandom("holes"), loss: 0.5 };
    expect(
      syncUntilEqual(pair, createSessionPair(delta, ...pair, NARROW), link, 1500),
    ).toBeGreaterThan(0);
  });
});

test("duplicated messages do not cause exponential traffic", () => {
  const logs = writers(1000, ORIGINS.slice(0, 3));
  const [baseline, duplicated] = [0, 1].map((duplicate) => {
    const pair = [partialLog("a", logs, [1000]), partialLog("b", logs, [0, 1000, 1000])] as const;
    const link = { random: seededRandom("twice"), duplicate };
    return runExchange(...createSessionPair(delta, ...pair, NARROW), link).messages;
  });
  expect(duplicated).toBeLessThan(3 * baseline!);
});

function anyLog(): Reconcilable {
  return partialLog("me", writers(20), [20, 10, 5]);
}

describe("delta with a malicious peer", () => {
  test("handles fuzzed messages without throwing or exceeding its limits", () => {
    const captured: Uint8Array[] = [];
    runExchange(
      ...createSessionPair(
        delta,
        anyLog(),
        partialLog("b", writers(60), [60, 60, 60, 60]),
        NARROW,
        captured,
      ),
    );
    runExchange(
      ...createSessionPair(
        delta,
        new Reconcilable(new KvMap("b")),
        new Reconcilable(mapWithGaps("m", 100)),
        NARROW,
        captured,
      ),
      {},
      1e6,
    );
    for (const state of [anyLog(), new Reconcilable(mapWithGaps("m", 100))]) {
      const fuzzed = fuzzMessages(captured, CODE, seededRandom("hostile"), 300);
      const outcomes = receiveAndCheckAll(delta, state, fuzzed, NARROW);
      expect(new Set(outcomes)).toEqual(new Set(["accepted", "refused"]));
    }
  });

  const queryHeader = (): ByteWriter => message(CODE, QUERY).fixed(1, 1);
  const MAX = 2 ** 53 - 1;

  test("sends no entries to a peer that claims to have every version", () => {
    const all = message(CODE, FIRST_STRATEGY_KIND).fixed(1, 1).fixed(0, 1).number(ORIGINS.length);
    for (const origin of ORIGINS) all.text(origin).number(MAX);
    const result = delta.createSession(anyLog(), NARROW).receive(all.number(0).finish(), 0);
    expect(result).toMatchObject({ kind: "accepted", replies: [{ 1: QUERY }] });
  });

  const malformed: [string, ByteWriter][] = [
    ["an empty origin name", queryHeader().fixed(0, 1).number(1).text("").number(1).number(0)],
    [
      "a duplicate origin",
      queryHeader().fixed(0, 1).number(2).raw(encodeDuplicateOrigin("a")).number(0),
    ],
    [
      "an origin name that sorts before the pagination cursor",
      queryHeader().fixed(2, 1).text("m").number(1).text("a").number(1).number(0),
    ],
    ["an empty page", queryHeader().fixed(1, 1).text("m").number(0).number(0)],
    ["an unknown scope", queryHeader().fixed(5, 1).number(0).number(0)],
    [
      "fewer origins than declared",
      queryHeader()
        .fixed(0, 1)
        .number(2 ** 40)
        .number(0),
    ],
    [
      "a version range with an invalid origin index",
      queryHeader().fixed(0, 1).number(0).number(1).number(0).number(1).number(0),
    ],
    [
      "a stored version range that exceeds the largest safe integer",
      queryHeader().fixed(0, 1).number(1).text("a").number(MAX).number(1).raw(run()),
    ],
    [
      "a claimed version range that exceeds the largest safe integer",
      message(CODE, PART).number(1).text("a").number(MAX).number(1).number(0),
    ],
    [
      "a claimed version range that is empty",
      message(CODE, PART).number(1).text("a").number(1).number(0).number(0),
    ],
    [
      "a claimed version range with an empty origin name",
      message(CODE, PART).number(1).text("").number(0).number(1).number(0),
    ],
    [
      "fewer version ranges than declared",
      message(CODE, COMPLETE)
        .fixed(1, 1)
        .number(2 ** 40)
        .number(0),
    ],
    ["a missing entry count", message(CODE, LAST).text("").number(0)],
    ["an unknown kind", message(CODE, 9).number(0)],
  ];
  test.each(malformed)("rejects a message with %s", (_name, writer) => {
    const result = delta.createSession(anyLog(), NARROW).receive(writer.finish(), 0);
    expect(result).toEqual({ kind: "refused", reason: "malformed" });
  });

  test("skips a conflicting entry and merges the rest of the message", () => {
    const forged = new EventLog(ORIGINS[0]!);
    const honest = new EventLog("else");
    honest.append(Uint8Array.of(7));
    forged.append(Uint8Array.of(6, 6, 6));
    const part = message(CODE, PART).number(0).number(2);
    for (const log of [honest, forged]) part.bytes(log.entry([...log.keys()][0]!)!);
    const state = anyLog();
    const session = delta.createSession(state, NARROW);
    expect(session.receive(part.finish(), 0)).toMatchObject({ kind: "accepted", items: 1 });
    const { digest } = state.index;
    expect(session.receive(part.finish(), 0)).toEqual({ kind: "refused", reason: "contradictory" });
    expect(state.index.digest).toEqual(digest);
  });

  test("requests the next page only if the cursor advanced", () => {
    const session = delta.createSession(anyLog(), NARROW);
    session.begin(0);
    const last = message(CODE, LAST).text("").number(0).number(0).finish();
    expect(session.receive(last, 0)).toEqual({ kind: "accepted", replies: [], items: 0 });
    const far = message(CODE, LAST).text("x").number(0).number(0).finish();
    expect(session.receive(far, 0)).toMatchObject({ replies: [{ 1: QUERY }] });
    expect(session.receive(far, 0)).toMatchObject({ replies: [] });
  });
});

function encodeDuplicateOrigin(origin: string): Uint8Array {
  return message(1, origin.charCodeAt(0)).fixed(1, 1).text(origin).fixed(1, 1).finish();
}

function run(): Uint8Array {
  return Uint8Array.of(0, 1, 0);
}
