/**
 * Tests the dot store beyond the scope of the exhaustive check: long histories and large deltas.
 */
import { describe, expect, test } from "vitest";

import { DotStore } from "../../../mesh/dots/dot_store.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { seeds } from "../../support/runs.ts";
import { ClusterState } from "./model/cluster_state.ts";
import { Replica, STAMP } from "./model/replica.ts";

/** Enough entries for a merge to pause. */
const LARGE = 4200;

function pull(to: DotStore, from: DotStore): void {
  from.commit();
  to.merge(from.deltaSince(to.context.versions));
}

function fill(store: DotStore, value: string): void {
  for (let i = 0; i < LARGE; i++) store.set(`k${i}`, value, STAMP);
}

function valuesAt(store: DotStore, key: string) {
  return store.index.get(key).map(({ value }) => value);
}

test.each(seeds(10, 500))("a long random history matches the specification (seed %s)", (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)]!;
  let state = ClusterState.initial(Replica);
  for (let i = 0; i < 120; i++) {
    const steps = state.steps({ keys: ["x", "y"], defersCommits: random() < 0.5 });
    const byAction = Map.groupBy(steps, ({ action }) => action);
    // Favor pulls, so that replicas accumulate history faster than restores discard it.
    const action = random() < 0.4 ? "receive pull reply" : pick([...byAction.keys()]);
    state = state.after(pick(byAction.get(action)!));
    state.checkContexts();
    if (i % 10 === 0) state.checkFullSync();
  }
  expect(() => state.checkFullSync()).not.toThrow();
});

describe("DotStore", () => {
  test("commits only the last of several writes to a key", () => {
    const a = new DotStore("a");
    for (const value of ["1", "2", "3"]) a.set("x", value, STAMP);
    expect(a.commit()).toMatchObject([{ seq: 3, removed: [], entries: [{ value: "3" }] }]);
  });

  test("commits nothing after deleting an absent key", () => {
    const a = new DotStore("a");
    expect([a.delete("x"), a.commit()]).toEqual([false, []]);
  });

  test("lists concurrent writes newest first", () => {
    const a = new DotStore("a");
    const b = new DotStore("b");
    a.set("x", "new", { ...STAMP, wallMs: 2 });
    b.set("x", "old", STAMP);
    pull(a, b);
    pull(b, a);
    for (const store of [a, b]) expect(valuesAt(store, "x")).toEqual(["new", "old"]);
  });

  test("omits earlier writers from a commit once a later write depends on them", () => {
    let store = new DotStore("first");
    for (let i = 0; i < 20; i++) {
      const next = new DotStore(`w${i}`);
      pull(next, store);
      next.set(`k${i}`, "", STAMP);
      store = next;
    }
    expect(store.commit()).toHaveLength(20);
    store.set("x", "", STAMP);
    expect(store.commit()).toHaveLength(1);
  });

  test("bounds its tombstones and still repairs a peer that missed the dropped ones", () => {
    const a = new DotStore("a");
    const b = new DotStore("b");
    a.set("deleted", "", STAMP);
    pull(b, a);
    a.delete("deleted");
    for (let i = 0; i < 10_000; i++) {
      a.set("hot", "", STAMP);
      a.commit();
    }
    expect(a.tombstones.count).toBeLessThanOrEqual(256);
    pull(b, a);
    expect([...b.index.keys()]).toEqual(["hot"]);
  });

  test("leaves the entries of another store in a shared index", () => {
    const a = new DotStore("a");
    const b = new DotStore("b", a.index);
    a.set("x", "kept", STAMP);
    expect(b.delete("x")).toBe(false);
    b.set("x", "discarded", STAMP);
    expect(b.discard()).toMatchObject([{ value: "discarded" }]);
    expect(valuesAt(a, "x")).toEqual(["kept"]);
  });
});

describe("a paused merge", () => {
  test("shows exactly one value for each overwritten key", () => {
    const a = new DotStore("a");
    const b = new DotStore("b");
    fill(a, "old");
    pull(b, a);
    fill(a, "new");
    expect(new Set(Array.from(b.mergeInSteps(a.commit()), () => b.size))).toEqual(new Set([LARGE]));
  });

  test("converges with peers and the journal if writes and deletes are committed meanwhile", () => {
    const a = new Replica("a");
    const b = new Replica("b");
    const restarted = new Replica("c");
    fill(a, "old");
    for (const store of [b, restarted]) pull(store, a);
    fill(a, "new");
    a.delete("k9");
    const delta = a.commit();
    const commits = Array.from(b.mergeInSteps(delta), (_, pause) => {
      for (const key of ["k9", `k${pause}`, `k${LARGE - 1 - pause}`]) b.set(key, "local", STAMP);
      for (const key of [`k${10 + pause}`, `k${LARGE - 10 - pause}`]) b.delete(key);
      return b.commit();
    });
    expect(restarted.canMerge(commits[0]!)).toBe(false);
    for (const record of [delta, ...commits]) restarted.merge(record);
    pull(a, b);
    expect([a.dots(), restarted.dots()]).toEqual([b.dots(), b.dots()]);
    expect(valuesAt(b, "k9")).toEqual(["local"]);
    expect(valuesAt(b, `k${LARGE - 1}`)).toEqual(["local", "new"]);
    expect(valuesAt(b, `k${LARGE - 10}`)).toEqual(["new"]);
  });

  test("keeps an increment made between the arrival of an older and a newer reset", () => {
    const a = new Replica("a");
    const b = new Replica("b");
    const c = new Replica("c");
    a.increment(100);
    pull(b, a);
    b.reset();
    fill(b, "");
    b.commit();
    for (let i = 0; i < 5; i++) a.increment(100);
    pull(c, a);
    c.reset();
    pull(b, c);
    const steps = a.mergeInSteps(b.deltaSince(a.context.versions));
    while (valuesAt(a, "k0").length === 0) expect(steps.next().done).toBe(false);
    a.increment(1);
    Array.from(steps);
    expect(a.values()[0]).toBe("counter/a=1");
  });
});

test("a commit does not make a saved write depend on what was merged after the save", () => {
  const [a, b, restored] = ["a", "b", "restored"].map((name) => new DotStore(name)) as [
    DotStore,
    DotStore,
    DotStore,
  ];
  a.set("x", "a", STAMP);
  b.set("y", "b", STAMP);
  restored.merge(b.save());
  b.merge(a.commit());
  b.commit();
  b.set("z", "after both", STAMP);
  expect(restored.canMerge(b.commit())).toBe(false);
});
