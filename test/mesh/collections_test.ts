/** Tests the semantics of maps, sets and counters, especially under concurrent writes. */
import { describe, expect, expectTypeOf, test } from "vitest";

import { MergeRuleConflictError, Mesh } from "../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const MERGED_MAPS = {
  max: (mesh: Mesh) => mesh.map("scores", { merge: "max" }),
  sum: (mesh: Mesh) => mesh.map("scores", { merge: "sum" }),
  custom: (mesh: Mesh) => mesh.map<number>("scores", { merge: (a, b) => a | b }),
};

/** Runs the actions in order while nodes `a` and `b` are partitioned, and then lets them sync. */
async function concurrently(sim: MeshSimulation, ...actions: (() => unknown)[]): Promise<void> {
  await sim.sleep(100);
  sim.partition(["a"], ["b"]);
  for (const action of actions) {
    action();
    await sim.sleep(500);
  }
  sim.heal();
  await sim.sleep(10_000);
}

describe("a map", () => {
  test("replicates JSON, bytes and deletes, and filters entries by prefix", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const values = { "x/1": { deep: [1, null, "é"] }, "x/2": Uint8Array.of(0, 255), y: false };
      for (const [key, value] of Object.entries(values)) a.set(key, value);
      await a.flush();
      expect(Object.fromEntries(b.entries())).toEqual(values);
      expect([...b.entries({ prefix: "x/" })].map(([key]) => key)).toEqual(["x/1", "x/2"]);
      expect([b.delete("x/1"), b.delete("x/1")]).toEqual([true, false]);
      await b.flush();
      expect([a.get("x/1"), a.map("other").has("y")]).toEqual([undefined, false]);
    }));

  test("rejects an invalid key or value and keeps the previous value", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      mesh.set("x", 1);
      expect(() => mesh.set("x", new Uint8Array(102_401))).toThrow("at most 102400 bytes");
      expect(() => mesh.set("x", () => 1)).toThrow("JSON or a Uint8Array");
      expect(() => mesh.set("x", { toJSON() {} })).toThrow("got an object with toJSON()");
      expect(() => mesh.set("\ud800", 2)).toThrow("key must be valid Unicode");
      expect(mesh.get("x")).toBe(1);
    }));

  test("never shares stored bytes with a caller", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      b.on("change", ({ value }) => (value as Uint8Array).fill(7));
      const written = Buffer.of(1, 2, 3);
      a.set("blob", written);
      written.fill(8);
      await a.flush();
      for (const value of [a.get("blob"), b.get("blob"), ...new Map(b.entries()).values()])
        (value as Uint8Array).fill(9);
      const c = await sim.open("c", { seeds: ["b"] });
      await c.joined();
      for (const mesh of [a, b, c]) expect(mesh.get("blob")).toEqual(Uint8Array.of(1, 2, 3));
    }));

  test("replaces an observed value despite clock skew", () =>
    simulateMesh(async (sim) => {
      sim.host("a").clockSkewMs = 3_600_000;
      const a = await sim.open("a");
      a.set("x", "ahead");
      const b = await sim.open("b", { seeds: ["a"] });
      await b.joined();
      b.set("x", "later");
      await b.flush();
      expect([a.get("x"), b.get("x")]).toEqual(["later", "later"]);
    }));

  test("reads the newest concurrent write, and keeps the other as a sibling until the next write", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const local = a.map("m");
      const remote = b.map("m");
      await concurrently(
        sim,
        () => remote.set("x", 1),
        () => local.set("x", 2),
      );
      expect([local.get("x"), remote.get("x")]).toEqual([2, 2]);
      expect(remote.siblings("x")).toEqual([
        { value: 2, origin: "a" },
        { value: 1, origin: "b" },
      ]);
      remote.set("x", 3);
      await b.flush();
      expect(local.siblings("x")).toEqual([{ value: 3, origin: "b" }]);
    }));

  test("emits a conflict event with the winner only for concurrent writes", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const conflicts: unknown[] = [];
      a.on("conflict", (change) => conflicts.push(change));
      await concurrently(
        sim,
        () => a.set("x", 1),
        () => b.set("x", 2),
      );
      b.set("x", 3);
      await b.flush();
      expect(conflicts).toEqual([{ kind: "set", key: "x", value: 2, origin: "b" }]);
    }));
});

test("a set ignores the order of fields at any depth, but not the order of array items", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const local = a.valueSet("bans");
    const remote = b.valueSet("bans");
    const reordered = { rooms: [{ floor: 2, id: 1 }, 3], user: 1 };
    await concurrently(
      sim,
      () => local.add({ user: 1, rooms: [{ id: 1, floor: 2 }, 3] }),
      () => remote.add(reordered),
    );
    expect([...local.values()]).toEqual([reordered]);
    expect(local.has({ ...reordered, rooms: reordered.rooms.toReversed() })).toBe(false);
    expect(local.delete(reordered)).toBe(true);
    await a.flush();
    expect([...remote.values()]).toEqual([]);
  }));

describe.each(["earlier", "later"])("a concurrent delete that is %s", (order) => {
  const race = (sim: MeshSimulation, remove: () => unknown, write: () => void): Promise<void> =>
    order === "earlier" ? concurrently(sim, remove, write) : concurrently(sim, write, remove);

  test("does not remove a map write", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      a.set("x", 1);
      await race(
        sim,
        () => a.delete("x"),
        () => b.set("x", 2),
      );
      expect([a.get("x"), b.get("x")]).toEqual([2, 2]);
    }));

  test("does not remove a set value that was added again", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const local = a.valueSet("tags");
      const remote = b.valueSet("tags");
      local.add("x");
      await race(
        sim,
        () => local.delete("x"),
        () => remote.add("x"),
      );
      expect([local.has("x"), remote.has("x")]).toEqual([true, true]);
    }));

  test.each([
    ["sum", 1, 1],
    ["max", 2000, 2000],
    ["max", 1, undefined],
    ["custom", 1, 1001],
  ] as const)("turns a %s value of 1000 with an addition of %i into %s", (rule, added, expected) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const local = MERGED_MAPS[rule](a);
      const remote = MERGED_MAPS[rule](b);
      remote.add("ann", 1000);
      await race(
        sim,
        () => local.delete("ann"),
        () => remote.add("ann", added),
      );
      expect([local.get("ann"), remote.get("ann")]).toEqual([expected, expected]);
    }),
  );
});

describe("a merged map", () => {
  test.each([
    ["max", 9],
    ["sum", 19],
    ["custom", 15],
  ] as const)("with the %s rule merges 7, 3 and 9 into %i", (rule, expected) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const local = MERGED_MAPS[rule](a);
      const remote = MERGED_MAPS[rule](b);
      remote.add("bob", 1);
      await concurrently(
        sim,
        () => local.add("ann", 7),
        () => local.add("ann", 3),
        () => remote.add("ann", 9),
      );
      for (const map of [local, remote])
        expect(Object.fromEntries(map.entries())).toEqual({ ann: expected, bob: 1 });
      expect([...local.entries({ prefix: "b" })]).toEqual([["bob", 1]]);
    }),
  );

  test("subtracts a sum only once if two nodes delete it", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const local = MERGED_MAPS.sum(a);
      const remote = MERGED_MAPS.sum(b);
      const seen: unknown[] = [];
      local.onChange(({ value }) => seen.push(value));
      local.add("ann", 7);
      remote.add("ann", 9);
      await concurrently(
        sim,
        () => local.delete("ann"),
        () => remote.delete("ann"),
      );
      expect([remote.has("ann"), remote.delete("ann"), [...remote.entries()]]).toEqual([
        false,
        false,
        [],
      ]);
      remote.add("ann", -2);
      await b.flush();
      expect(seen).toEqual([7, 16, undefined, -2]);
      expect(() => local.add("ann", Number.NaN)).toThrow("value must be a finite number, got NaN");
    }));

  test("is unaffected if a caller or the merge function mutates a value", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const map = mesh.map<Record<string, true>>("visited", {
        merge: (a, b) => Object.assign(a, b),
      });
      map.add("ann", { paris: true });
      map.get("ann")!["rome"] = true;
      map.add("ann", { oslo: true });
      expect(map.get("ann")).toEqual({ paris: true, oslo: true });
    }));

  test("is separate from the counter of the same name", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      mesh.counter("scores").add(1);
      MERGED_MAPS.sum(mesh).add("", 10);
      expect([mesh.counter("scores").value, MERGED_MAPS.sum(mesh).get("")]).toEqual([1, 10]);
    }));
});

describe("conflicting merge rules", () => {
  test.each(Object.entries(MERGED_MAPS))(
    "throw if the map is already open with the %s rule",
    (_, open) =>
      simulateMesh(async (sim) => {
        const mesh = await sim.open("a");
        const map = open(mesh);
        for (const other of Object.values(MERGED_MAPS).filter((each) => each !== open))
          expect(() => other(mesh)).toThrow(MergeRuleConflictError);
        expect(() => mesh.map("scores")).toThrow(MergeRuleConflictError);
        expect(() => mesh.map<number>("scores", { merge: Math.min })).toThrow(
          MergeRuleConflictError,
        );
        expect(open(mesh)).toBe(map);
      }),
  );

  test("are reported once on each node, and do not affect its values", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const errors: Error[] = [];
      a.on("error", (error) => errors.push(error));
      for (const key of ["ann", "bob"]) {
        MERGED_MAPS.max(a).add(key, 5);
        await a.flush();
        MERGED_MAPS.custom(b).add(key, 8);
        await b.flush();
      }
      expect([MERGED_MAPS.max(a).get("ann"), MERGED_MAPS.custom(b).get("ann")]).toEqual([5, 8]);
      for (const reports of [errors, sim.cluster.warnings])
        expect(reports).toEqual([expect.any(MergeRuleConflictError)]);
    }));
});

test("reports a merge function that throws on a remote write, and keeps replicating", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const cause = new Error("cannot merge");
    const merge = (): number => {
      throw cause;
    };
    const local = a.map<number>("scores", { merge });
    const remote = b.map<number>("scores", { merge });
    const errors: Error[] = [];
    a.on("error", (error) => errors.push(error));
    local.onChange(() => {});
    await concurrently(
      sim,
      () => local.add("ann", 1),
      () => remote.add("ann", 2),
      () => remote.add("bob", 3),
    );
    expect(errors).toEqual([expect.any(MergeRuleConflictError)]);
    expect(errors[0]!.cause).toBe(cause);
    expect(local.get("bob")).toBe(3);
  }));

test("every collection accepts an interface as its value type", () =>
  simulateMesh(async (sim) => {
    interface User {
      readonly name: string;
      readonly roles?: string[];
    }
    const ann: User = { name: "Ann", roles: ["admin"] };
    const mesh = await sim.open("a");
    const map = mesh.map<User>("m");
    const set = mesh.valueSet<User>("s");
    const log = mesh.log<User>("l");
    const merged = mesh.map("first", { merge: (a: User, b: User) => (a.name < b.name ? a : b) });
    mesh.set("ann", ann);
    mesh.map("untyped").set("ann", ann);
    mesh.valueSet("untyped").add(ann);
    mesh.log("untyped").append(ann);
    map.set("ann", ann);
    merged.add("ann", ann);
    set.add(ann);
    log.append(ann);
    const read = [
      map.get("ann")!,
      merged.get("ann")!,
      ...set.values(),
      [...log.entries()][0]!.value,
    ];
    expectTypeOf(read).toEqualTypeOf<User[]>();
    expect([mesh.get("ann"), ...read]).toEqual([ann, ann, ann, ann, ann]);
  }));

function openClearable(mesh: Mesh) {
  const merged = [mesh.map("sum", { merge: "sum" }), mesh.map("max", { merge: "max" })];
  return [mesh, mesh.map("last"), ...merged, mesh.valueSet("set")];
}

function writeToEach(mesh: Mesh, key: string): void {
  for (const each of openClearable(mesh))
    if ("set" in each) each.set(key, 1);
    else if ("values" in each) each.add(key);
    else each.add(key, 1);
}

function sizesOf(mesh: Mesh): number[] {
  return openClearable(mesh).map(({ size }) => size);
}

test("clear() empties one collection on every node, and a concurrent write survives", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    for (const key of ["x", "y", "z"]) writeToEach(a, key);
    await a.replicated();
    b.clear();
    expect(sizesOf(b)).toEqual([0, 3, 3, 3, 3]);
    for (const each of openClearable(b)) each.clear();
    writeToEach(a, "concurrent");
    await Promise.all([a.replicated(), b.replicated()]);
    for (const mesh of [a, b]) expect(sizesOf(mesh)).toEqual([1, 1, 1, 1, 1]);
  }));

test("listeners run after clear() has deleted every key, so their writes remain", () =>
  simulateMesh(async (sim) => {
    const map = (await sim.open("a")).map("m");
    for (const key of ["x", "y"]) map.set(key, 1);
    map.onChange(({ key }) => key === "x" && map.set("y", 2));
    map.clear();
    expect([...map.entries()]).toEqual([["y", 2]]);
  }));

test("the size of a sum map omits a key as soon as its last contribution expires", async () => {
  await using mesh = await Mesh.open();
  const sums = mesh.map("m", { merge: "sum" });
  sums.add("permanent", 1);
  for (const key of ["permanent", "expiring"]) sums.add(key, 1, { ttlMs: 1 });
  // Block the event loop, so that no timer can report the expiry.
  while (sums.has("expiring"));
  expect(sums.size).toBe(1);
});
