/**
 * Tests the conditions under which the delta strategy marks overwritten versions as seen without
 * transferring them.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { KvMap } from "../../../crdt/types/kv_map.ts";
import { exceedsVersions } from "../../../lib/version_vector.ts";
import { delta } from "../../../crdt/reconcile/delta.ts";
import { type VersionClaim, writePart } from "../../../crdt/reconcile/delta_part.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { message, FIRST_STRATEGY_KIND } from "../../../crdt/reconcile/entry_transfer.ts";
import {
  areEqual,
  idleBytes,
  NARROW,
  createSessionPair,
  WIDE,
} from "../../support/sync_helpers.ts";
import { forgedWrite } from "../../support/forged_write.ts";
import { runExchange } from "../../support/sync_exchange.ts";
import { CONTENT, mapWithGaps, mapOf } from "../../support/version_states.ts";

/** Message kind for one part of a multipart response. See delta.ts. */
const PART = FIRST_STRATEGY_KIND + 2;
/** Message kind for a response that fits in a single message. */
const COMPLETE = FIRST_STRATEGY_KIND + 4;

/** Returns whether `a` has seen every version that `b` has. */
function hasSeenAll(a: Reconcilable, b: Reconcilable): boolean {
  return !exceedsVersions(b.entries.versions!.seen(), a.entries.versions!.seen());
}

describe("delta strategy with overwritten versions", () => {
  test("marks the peer's versions as seen after a single-message response", () => {
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(mapOf("b", 50, 3))];
    runExchange(...createSessionPair(delta, a, b, WIDE));
    expect(hasSeenAll(a, b)).toBe(true);
    expect(idleBytes(delta, a, b)).toBe(2 + 2 + 1 + (2 + 2) + 1);
  });

  test("only the initiator adopts its peer's version vector", () => {
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(mapOf("b", 50, 3))];
    const [left, right] = createSessionPair(delta, a, b, WIDE);
    runExchange(right, left);
    expect(areEqual(a, b)).toBe(true);
    expect(hasSeenAll(a, b)).toBe(false);
    expect(runExchange(right, left).messages).toBe(1);
    expect(runExchange(left, right).messages).toBe(2);
    expect(hasSeenAll(a, b)).toBe(true);
  });

  test("needs a second exchange to update the version vector after a multi-message response", () => {
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(mapWithGaps("b", 100))];
    const [left, right] = createSessionPair(delta, a, b, NARROW);
    runExchange(left, right);
    expect(areEqual(a, b)).toBe(true);
    expect(hasSeenAll(a, b)).toBe(false);
    expect(runExchange(left, right).messages).toBe(2);
    expect(hasSeenAll(a, b)).toBe(true);
    expect(runExchange(left, right).messages).toBe(1);
  });

  test("marks an overwritten version as seen only after its replacement arrives", () => {
    // Node c overwrites node b's value.
    const b = new KvMap("b");
    b.set("key", CONTENT, 1000);
    for (let i = 0; i < 40; i++) b.set(`${i}`, CONTENT, 1000);
    const c = new KvMap("c");
    c.join(b.entry("key")!, 1000);
    c.set("key", Uint8Array.of(7), 2000);
    b.join(c.entry("key")!, 2000);
    const [a, full] = [new Reconcilable(new KvMap("a")), new Reconcilable(b)];
    const session = delta.createSession(a, NARROW);
    const result = delta.createSession(full, NARROW).receive(session.begin(0)[0]!, 0);
    const replies = result.kind === "accepted" ? result.replies : [];
    expect(replies.length).toBeGreaterThan(2);
    for (const reply of replies.slice(0, -1)) session.receive(reply, 1e6);
    expect(a.index.count).toBeGreaterThan(10);
    expect(a.entries.versions!.seen().get("b")).toBe(undefined);
  });

  test("does not advance the version vector after rejecting a future-dated entry", () => {
    const b = new KvMap("b");
    b.set("x", CONTENT, 1000);
    b.join(forgedWrite(1000, "b", [["b", 2]], 7, 1e9), 1e9);
    const [a, ahead] = [new Reconcilable(new KvMap("a")), new Reconcilable(b)];
    const [left, right] = createSessionPair(delta, a, ahead, WIDE);
    runExchange(left, right, {}, 1000);
    expect(a.index.count).toBe(0);
    expect(a.entries.versions!.seen().size).toBe(0);
    runExchange(left, right, {}, 1e9);
    expect(areEqual(a, ahead)).toBe(true);
  });

  test("does not advance the version vector past an oversized entry", () => {
    const b = new KvMap("b");
    b.set("first", CONTENT, 1000);
    b.set("large", new Uint8Array(600), 1000);
    for (let i = 0; i < 5; i++) b.set("last", CONTENT, 1000);
    const [a, full] = [new Reconcilable(new KvMap("a")), new Reconcilable(b)];
    const [left, right] = createSessionPair(delta, a, full, NARROW);
    for (let i = 0; i < 3; i++) runExchange(left, right, {}, 1e6);
    expect([...a.entries.keys()]).toEqual(["first", "last"]);
    expect(a.entries.versions!.seen()).toEqual(new Map([["b", 1]]));
  });

  test("does not mark a write as seen if the superseding write is too large to send", () => {
    const c = new KvMap("c");
    c.set("key", CONTENT, 1000);
    const b = new KvMap("b");
    b.join(c.entry("key")!, 1000);
    b.set("key", new Uint8Array(600), 2000);
    const [a, full] = [new Reconcilable(new KvMap("a")), new Reconcilable(b)];
    const [left, right] = createSessionPair(delta, a, full, NARROW);
    for (let i = 0; i < 3; i++) runExchange(left, right, {}, 1e6);
    expect(a.entries.versions!.seen().size).toBe(0);
  });

  test("requests entries again if the response is lost", () => {
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(mapWithGaps("b", 100))];
    const [left, right] = createSessionPair(delta, a, b, NARROW);
    const result = right.receive(left.begin(0)[0]!, 0);
    const replies = result.kind === "accepted" ? result.replies : [];
    for (const reply of replies.slice(1)) left.receive(reply, 1e6);
    expect(areEqual(a, b)).toBe(false);
    runExchange(left, right, {}, 1e6);
    expect(areEqual(a, b)).toBe(true);
  });

  test("a stale response does not advance the version vector", () => {
    const [a, b] = [new Reconcilable(new KvMap("a")), new Reconcilable(mapOf("b", 3, 3))];
    const session = delta.createSession(a, WIDE);
    const result = delta.createSession(b, WIDE).receive(session.begin(0)[0]!, 0);
    const [response] = result.kind === "accepted" ? result.replies : [];
    session.begin(0);
    session.receive(response!, 1e6);
    expect(areEqual(a, b)).toBe(true);
    expect(hasSeenAll(a, b)).toBe(false);
  });
});

describe("delta strategy when a peer falsely claims to have sent updates", () => {
  /** Builds a response to `query` that claims to cover some versions but contains no entries. */
  function forgeClaims(
    kind: number,
    query: Uint8Array,
    claims: readonly VersionClaim[],
  ): Uint8Array {
    const writer = message(STRATEGY_CODES.delta, kind);
    if (kind === COMPLETE) writer.fixed(query[2]!, 1);
    writePart(writer, { claims, entries: [] });
    return writer.finish();
  }

  test.each([PART, COMPLETE])(
    "a forged version range does not block later writes (message kind %i)",
    (kind) => {
      const b = mapOf("b", 2, 1);
      const a = new Reconcilable(new KvMap("a"));
      runExchange(...createSessionPair(delta, a, new Reconcilable(b), WIDE), {}, 1e6);
      expect(a.index.count).toBe(2);
      const session = delta.createSession(a, WIDE);
      const claim = { origin: "b", from: 0, to: Number.MAX_SAFE_INTEGER };
      session.receive(forgeClaims(kind, session.begin(0)[0]!, [claim]), 1e6);
      expect(a.entries.versions!.seen()).toEqual(new Map([["b", 2]]));
      b.set("new", CONTENT, 1e6);
      runExchange(session, delta.createSession(new Reconcilable(b), WIDE), {}, 1e6);
      expect(a.index.count).toBe(3);
    },
  );

  test.each([PART, COMPLETE])(
    "ignores version claims for unknown writers (message kind %i)",
    (kind) => {
      const a = new Reconcilable(mapOf("a", 2, 1));
      const session = delta.createSession(a, WIDE);
      const query = session.begin(0)[0]!;
      const claims = Array.from({ length: 5000 }, (_, i) => ({ origin: `z${i}`, from: 0, to: 9 }));
      const result = session.receive(forgeClaims(kind, query, claims), 1e6);
      expect(result.kind).toBe("accepted");
      expect(a.entries.versions!.seen()).toEqual(new Map([["a", 2]]));
      expect(session.begin(0)[0]!.length).toBe(query.length);
    },
  );
});

test("ends the exchange when the version vectors are equal, even if the entries differ", () => {
  const other = new KvMap("b");
  other.versions.markSeenUpTo("a", 3);
  const [a, b] = [new Reconcilable(mapOf("a", 3, 1)), new Reconcilable(other)];
  expect(runExchange(...createSessionPair(delta, a, b, WIDE), {}, 1e6).messages).toBe(1);
  expect(runExchange(...createSessionPair(delta, b, a, WIDE), {}, 1e6).messages).toBe(1);
});
