/** Tests a map's `sizeBytes` and `trim()`. */
import { expect, test } from "vitest";

import { InvalidTypeError, InvalidValueError, type MeshMap } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

function keysOf(map: MeshMap): string[] {
  return Array.from(map.entries(), ([key]) => key);
}

test("sizeBytes counts keys, two-byte text and concurrent writes, alike on every node", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const map = a.map("m");
    const growthOf = (key: string, value: string): number => {
      const before = map.sizeBytes;
      map.set(key, value);
      return map.sizeBytes - before;
    };
    const overhead = growthOf("1", "");
    expect(growthOf("2", "é".repeat(1000))).toBe(overhead + 1000);
    expect(growthOf("3".repeat(1001), "")).toBe(overhead + 1000);
    expect(growthOf("4", "x".repeat(999) + "€")).toBeGreaterThan(overhead + 2000);
    expect(growthOf("2", "")).toBe(-1000);
    b.map("m").set("5", "");
    const sizeBytes = map.sizeBytes + growthOf("5", "");
    await Promise.all([a.replicated(), b.replicated()]);
    // The second node measures its map only now.
    expect([map.sizeBytes, b.map("m").sizeBytes]).toEqual([
      sizeBytes + overhead,
      sizeBytes + overhead,
    ]);
    b.map("m").clear();
    await b.replicated();
    expect([map.sizeBytes, b.map("m").sizeBytes]).toEqual([0, 0]);
  }));

test.each(["sum", "max"] as const)("sizeBytes of a %s map falls once values are evicted", (merge) =>
  simulateMesh(async (sim) => {
    const map = (await sim.open("a")).map("m", { merge });
    map.add("kept", 1);
    const { sizeBytes } = map;
    map.add("brief", 1, { ttlMs: 100 });
    await sim.sleep(200);
    expect(map.sizeBytes).toBeGreaterThan(sizeBytes);
    await sim.until(() => map.sizeBytes === sizeBytes);
  }),
);

test("trim() deletes expired keys, and then those that were set longest ago", () =>
  simulateMesh(async (sim) => {
    const map = (await sim.open("a")).map("m");
    for (const key of ["d", "c", "b", "a", "d"]) map.set(key, 1);
    const { sizeBytes } = map;
    map.set("expired", 1, { ttlMs: 1 });
    await sim.sleep(10);
    expect(map.trim({ sizeBytesMax: 0, expiredOnly: true })).toEqual([]);
    expect(map.sizeBytes).toBe(sizeBytes);
    map.set("expired", 1, { ttlMs: 1 });
    await sim.sleep(10);
    expect(map.trim({ sizeBytesMax: sizeBytes / 2 })).toEqual(["c", "b"]);
    expect(keysOf(map)).toEqual(["a", "d"]);
  }));

test("trim() passes over the ephemeral keys of other nodes", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    b.map("m").set("online", 1, { ephemeral: true });
    await b.replicated();
    a.map("m").set("newer", 1);
    expect(a.map("m").trim({ sizeBytesMax: 0 })).toEqual(["newer"]);
    expect(keysOf(a.map("m"))).toEqual(["online"]);
  }));

test("trim() rejects a missing or negative size", () =>
  simulateMesh(async (sim) => {
    const map = (await sim.open("a")).map("m");
    expect(() => map.trim(undefined as never)).toThrow(InvalidTypeError);
    for (const sizeBytesMax of [-1, NaN])
      expect(() => map.trim({ sizeBytesMax })).toThrow(InvalidValueError);
  }));
