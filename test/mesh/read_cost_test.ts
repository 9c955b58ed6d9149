/** Tests that small operations on large collections visit only a few keys. */
import { expect, test, vi } from "vitest";

import { KeyIndex } from "../../mesh/dots/key_index.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { SortedKeys } from "../../lib/sorted_keys.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

const SIZE = 1000;
const VISITS_MAX = 30;

/** Returns the number of keys that `operation` lists or looks up. */
function countVisits(operation: () => unknown): number {
  const from = Reflect.get(SortedKeys.prototype, "from");
  let listed = 0;
  const lookups = vi.spyOn(KeyIndex.prototype, "get");
  vi.spyOn(SortedKeys.prototype, "from").mockImplementation(function* (this: SortedKeys, first) {
    for (const key of from.call(this, first)) {
      listed += 1;
      yield key;
    }
  });
  try {
    operation();
    return listed + lookups.mock.calls.length;
  } finally {
    vi.restoreAllMocks();
  }
}

function expectNoScans(operations: readonly (() => unknown)[]): void {
  expect(operations.filter((each) => countVisits(each) > VISITS_MAX).map(String)).toEqual([]);
}

function fillCollections(mesh: Mesh): void {
  for (let i = 0; i < SIZE; i++) {
    mesh.set(`k${i}`, i);
    mesh.map("online").set(`k${i}`, i, { ephemeral: true });
    mesh.map("max", { merge: "max" }).add(`k${i}`, i);
    mesh.map("sum", { merge: "sum" }).add(`k${i}`, i);
    mesh.valueSet("set").add(i);
    mesh.log("log").append(i);
  }
}

test("small reads, writes and their events do not scan a collection", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const changes = mesh.changes();
    fillCollections(mesh);
    const online = mesh.map("online");
    const set = mesh.valueSet("set");
    const log = mesh.log("log");
    const merged = (["max", "sum"] as const).map((merge) => mesh.map(merge, { merge }));
    const after = log.append("previous");
    expect(countVisits(() => [...mesh.entries()])).toBeGreaterThanOrEqual(2 * SIZE);
    for (const map of [mesh.map(""), online, ...merged]) {
      map.onChange(() => {});
      expectNoScans([
        () => [map.get("k5"), map.has("k5")],
        () => map.entries().next(),
        () => [...map.entries({ prefix: "k777" })],
        () => ("add" in map ? map.add("k5", 9) : map.set("k5", 9)),
        () => map.delete("k5"),
      ]);
    }
    expectNoScans([
      () => [online.size, online.siblings("k6"), online.writerOf("k6")],
      () => [set.has(5), set.values().next(), set.delete(5)],
      () => log.append("last"),
      () => [...log.entries({ after })],
      () => log.entries().next(),
      () => [mesh.status(), mesh.metrics(), mesh.peers],
      () => changes.next(),
    ]);
  }));

test("listing a sum map does not visit its deleted keys", () =>
  simulateMesh(async (sim) => {
    const sums = (await sim.open("a")).map("sum", { merge: "sum" });
    for (let i = 0; i < SIZE; i++) {
      sums.add(`k${i}`, 1);
      sums.delete(`k${i}`);
    }
    sums.add("k999", 2);
    expectNoScans([() => expect([...sums.entries()]).toEqual([["k999", 2]])]);
  }));

// V8 keeps a deleted key in its hash bucket until the Map is rehashed, so every real deletion
// lengthens the chain that the next lookup of that key has to walk.
test("a key that is repeatedly written and deleted does not fill a hash bucket", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const sums = mesh.map("sum", { merge: "sum" });
    for (let i = 0; i < 20 * SIZE; i++) sums.add(`k${i}`, 1);
    const deletions = vi.spyOn(Map.prototype, "delete");
    for (let i = 0; i < 100; i++) {
      mesh.set("lock", i);
      mesh.delete("lock");
      sums.add("lock", 1);
      sums.delete("lock");
    }
    const sizes = deletions.mock.calls.map(([key], i) =>
      typeof key === "string" && key.endsWith("lock")
        ? (deletions.mock.contexts[i] as Map<string, unknown>).size
        : 0,
    );
    deletions.mockRestore();
    expect(sizes.filter((size) => size > 100).length).toBeLessThan(10);
    expect([mesh.get("lock"), sums.get("lock"), mesh.status().keyCount]).toEqual([
      undefined,
      undefined,
      0,
    ]);
  }));

test("opening a replicated map, set or log does not scan it", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    fillCollections(a);
    await a.flush();
    expectNoScans([
      () => b.map("online"),
      () => b.map("max", { merge: "max" }),
      () => b.valueSet("set"),
      () => b.log("log").append(SIZE),
    ]);
    const values = Array.from(b.log("log").entries({ after: "" }), ({ value }) => value);
    expect(values).toEqual(Array.from({ length: SIZE + 1 }, (_, i) => i));
  }));

test("a log that is opened late lists an older entry after those that arrived before it", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"]);
    sim.partition(["a"]);
    a.log("log").append("older");
    await sim.sleep(100);
    b.log("log").append("newer");
    await b.flush();
    const log = c.log("log");
    sim.heal();
    await sim.sleep(10_000);
    expect(Array.from(log.entries({ after: "" }), ({ value }) => value)).toEqual([
      "newer",
      "older",
    ]);
  }));
