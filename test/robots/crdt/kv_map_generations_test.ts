/** Tests that pruning version metadata for ended generations does not change KvMap's behavior. */
import { describe, expect, test } from "vitest";

import { KvMap } from "../../../robots/crdt/kv_map.ts";
import { pull, seenBy } from "../../support/kv_world.ts";

const ONE = Uint8Array.of(1);

/**
 * Creates a restarted node `a` and a peer `b`. Both have the writes that `a` made before
 * restarting. `old` is the pre-restart entry for key x.
 */
function setUp(): { a: KvMap; b: KvMap; old: Uint8Array } {
  const first = new KvMap("a.1");
  first.set("x", ONE, 10);
  first.set("y", ONE, 10);
  const [a, b] = [new KvMap("a.2"), new KvMap("b.1")];
  pull(b, first);
  pull(a, b);
  return { a, b, old: first.entry("x")! };
}

/** Syncs both maps until garbage collection completes. */
function syncUntilCollected(a: KvMap, b: KvMap): void {
  for (let i = 0; i < 3; i++) {
    for (const [to, from] of [[a, b] as const, [b, a] as const]) {
      pull(to, from);
      to.causalContext.merge(from.causalContext.encode(), "all", 1000);
    }
    for (const map of [a, b]) map.collect(seenBy(a, b));
  }
}

describe("KvMap.forgetGenerations", () => {
  test("both replicas garbage-collect a pruned generation after they sync", () => {
    const { a, b } = setUp();
    expect([a.forgetGenerations("a", 1), a.forgetGenerations("a", 1)]).toEqual([true, false]);
    expect([a.isCollected, b.isCollected]).toEqual([false, true]);
    syncUntilCollected(a, b);
    for (const map of [a, b]) {
      expect(map.isCollected).toBe(true);
      expect([map.versions.seen(), map.collected]).toEqual([
        new Map([["a.", 1]]),
        new Map([["a.", 1]]),
      ]);
    }
  });

  test("a redelivered pre-restart write does not resurrect a garbage-collected key", () => {
    const { a, b, old } = setUp();
    a.delete("x", 20);
    a.forgetGenerations("a", 1);
    syncUntilCollected(a, b);
    expect([a.size, b.size]).toEqual([1, 1]);
    b.join(old, 30);
    expect([b.has("x"), b.has("y")]).toEqual([false, true]);
  });

  test("pruning old generations from vector clocks causes no false conflicts", () => {
    const { a, b } = setUp();
    a.set("x", ONE, 20);
    expect([...a.history("x")!.clock.keys()]).toEqual(["a.1", "a.2"]);
    a.forgetGenerations("a", 1);
    a.set("x", ONE, 20);
    expect(a.history("x")!.clock.size, "b may not have seen all of a.1's writes").toBe(2);
    syncUntilCollected(a, b);
    b.set("x", ONE, 30);
    b.set("y", ONE, 30);
    expect([...b.history("y")!.clock.keys()]).toEqual(["b.1"]);
    pull(a, b);
    const history = a.history("x")!;
    expect([[...history.clock.keys()], history.contested]).toEqual([["a.2", "b.1"], false]);
    expect(a.history("y")!.contested).toBe(false);
  });
});

test("takeOver() moves writes to the new generation without affecting conflict resolution", () => {
  const [first, other] = [new KvMap("a.1"), new KvMap("b.1")];
  for (const key of ["x", "y", "z"]) first.set(key, ONE, 10);
  first.delete("z", 11);
  other.set("x", Uint8Array.of(2), 20);
  const next = new KvMap("a.2");
  pull(next, first);
  next.takeOver("a.1");
  pull(next, other);
  expect([next.get("x"), next.get("y"), next.has("z")]).toEqual([Uint8Array.of(2), ONE, false]);
  for (const key of ["y", "z"]) expect(next.history(key)!.stamp.node).toBe("a.2");
  // After syncing, a replica that has the original writes attributes them to the restarted node.
  pull(first, next);
  expect(first.history("y")!.stamp.node).toBe("a.2");
});
