/**
 * Tests how KvMap encodes and merges causal contexts. See ../reconcile/context_exchange_test.ts for
 * the exchange protocol.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { KvMap, NODES_MAX } from "../../../robots/crdt/kv_map.ts";
import {
  decodeCausalContext,
  encodeCausalContext,
} from "../../../robots/crdt/kv_causal_context.ts";

const ONE = Uint8Array.of(1);
const TWO = Uint8Array.of(2);

const stampOf = (node: string) => ({ era: 0, wallMs: 5, counter: 1, node });

describe("KvMap.causalContext", () => {
  test("records each peer's version vector and ignores stale contexts", () => {
    const [a, b] = [new KvMap("a"), new KvMap("b")];
    const early = b.causalContext.encode();
    b.set("x", ONE, 10);
    b.set("x", ONE, 10);
    a.join(b.entry("x")!, 20);
    for (const context of [b.causalContext.encode(), early]) {
      expect(a.causalContext.merge(context, "unknown", 100)).toBe(true);
    }
    expect(a.seenBy.get("b")).toEqual(new Map([["b", 2]]));
    expect(a.seenBy.get("a"), "the first write may still be missing").toEqual(new Map());
    a.causalContext.merge(b.causalContext.encode(), "all", 100);
    expect(a.seenBy.get("a")).toEqual(new Map([["b", 2]]));
  });

  test("evicts the oldest version vectors when the peer count exceeds NODES_MAX", () => {
    const a = new KvMap("a");
    for (let i = 0; i < NODES_MAX + 9; i++) {
      a.causalContext.merge(new KvMap(`n${i}`).causalContext.encode(), "unknown", 100);
    }
    expect([a.seenBy.size, a.seenBy.has("n0"), a.seenBy.has("n9")]).toEqual([
      NODES_MAX + 1,
      false,
      true,
    ]);
  });

  test("ignores a peer's version claims unless received entries confirm them", () => {
    const [a, b] = [new KvMap("a"), new KvMap("b")];
    b.set("x", ONE, 10);
    a.join(b.entry("x")!, 20);
    const seen = new Map(Object.entries({ b: Number.MAX_SAFE_INTEGER, z: 9 }));
    const forged = encodeCausalContext({ stamp: stampOf("c"), seen, collected: seen, cut: seen });
    expect(a.causalContext.merge(forged, "all", 100)).toBe(true);
    expect([a.versions.seen(), a.collected]).toEqual([new Map([["b", 1]]), new Map()]);
    b.set("x", TWO, 10);
    expect([a.join(b.entry("x")!, 20), a.get("x")]).toEqual(["added", TWO]);
  });

  test("accepts peer-reported versions that appear in a stored vector clock", () => {
    const [a, b, c] = [new KvMap("a"), new KvMap("b"), new KvMap("c")];
    b.set("x", ONE, 10);
    c.join(b.entry("x")!, 20);
    c.set("x", TWO, 20);
    a.join(c.entry("x")!, 20);
    a.causalContext.merge(c.causalContext.encode(), "all", 100);
    expect(a.versions.seen()).toEqual(new Map(Object.entries({ b: 1, c: 1 })));
  });

  test("drops a tombstone that a peer has garbage-collected, even if a dead node wrote the key concurrently", () => {
    const [a, b, c] = [new KvMap("a"), new KvMap("b"), new KvMap("c")];
    c.set("x", ONE, 5);
    const late = c.entry("x")!;
    b.set("x", ONE, 10);
    b.delete("x", 20);
    for (const entry of [late, b.entry("x")!]) a.join(entry, 30);
    expect([a.size, a.history("x")!.contested, b.collect(new Map())]).toEqual([1, true, 1]);
    a.causalContext.merge(b.causalContext.encode(), "more", 100);
    expect([a.size, a.collected]).toEqual([0, new Map([["b", 2]])]);
    expect(
      [a, b].map((map) => map.join(late, 30)),
      "both replicas treat the late write as new",
    ).toEqual(["added", "added"]);
  });

  test("merging a causal context keeps a tombstone that was recreated to suppress a stale write", () => {
    const [a, b] = [new KvMap("a"), new KvMap("b")];
    a.set("x", ONE, 10);
    const old = a.entry("x")!;
    b.join(old, 10);
    b.delete("x", 20);
    a.join(b.entry("x")!, 20);
    for (const map of [a, b]) {
      map.collect(
        new Map([
          ["a", a.versions.seen()],
          ["b", b.versions.seen()],
        ]),
      );
    }
    a.join(old, 30);
    a.causalContext.merge(b.causalContext.encode(), "more", 100);
    expect([a.size, a.has("x"), b.size]).toEqual([1, false, 0]);
  });

  test("accepts a tombstone that is not yet causally stable", () => {
    const [a, b] = [new KvMap("a"), new KvMap("b")];
    b.set("x", ONE, 10);
    b.delete("x", 20);
    const seen = b.versions.seen();
    a.causalContext.merge(
      encodeCausalContext({ stamp: stampOf("b"), seen, collected: seen, cut: new Map() }),
      "all",
      100,
    );
    expect(a.collected).toEqual(seen);
    expect([a.join(b.entry("x")!, 30), a.size, a.has("x")]).toEqual(["added", 1, false]);
  });

  test("rejects a malformed context without changing the state", () => {
    const [a, b] = [new KvMap("a"), new KvMap("b")];
    b.set("x", ONE, 10);
    const context = b.causalContext.encode();
    const bad = [
      context.subarray(0, -1),
      Uint8Array.of(...context, 0),
      Uint8Array.of(0, 0, 0, 0, 0),
      // In the first context, the `collected` version is out of range. In the second, the `seen`
      // version is 0.
      Uint8Array.of(0, 0, 0, 1, 98, 1, 1, 98, 1, 2, 0),
      Uint8Array.of(0, 0, 0, 1, 98, 1, 1, 98, 0, 0, 0),
    ];
    for (const bytes of bad) {
      expect(a.causalContext.merge(bytes, "all", 100)).toBe(false);
      expect(a.causalContext.outdatedFor(bytes)).toEqual([]);
    }
    expect([a.seenBy.size, a.seenBy.get("a")!.size]).toEqual([1, 0]);
  });

  test("matches the golden encoding", () => {
    const [seen, collected, cut] = [
      new Map(Object.entries({ b: 9, a: 5 })),
      new Map([["b", 7]]),
      new Map([["b", 4]]),
    ];
    const bytes = encodeCausalContext({ stamp: stampOf("n"), seen, collected, cut });
    expect(Buffer.from(bytes).toString("hex")).toBe("000501016e0201610505000162090203");
    expect(decodeCausalContext(bytes)).toEqual({ stamp: stampOf("n"), seen, collected, cut });
  });
});
