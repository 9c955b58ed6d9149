/** Tests `touch()`, `ttlMs()` and `Change.kind` through the public API, in virtual time. */
import { describe, expect, test } from "vitest";

import {
  type Change,
  InvalidTypeError,
  InvalidValueError,
  type Mesh,
  MeshClosedError,
} from "../../mesh/mod.ts";
import { byTier, runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const DAY_MS = 86_400_000;
const NAMES = ["a", "b", "c"] as const;
const DURABLE = { dir: "/data", seeds: NAMES };
const SHORT = { ttlMs: 5000 };
const LONG = { ttlMs: 30 * DAY_MS };

function storedCount(mesh: Mesh): number {
  return mesh.status().storage.entries;
}

function recordKinds(map: { onChange(listener: (change: Change) => void): unknown }): string[] {
  const kinds: string[] = [];
  map.onChange(({ kind }) => kinds.push(kind));
  return kinds;
}

/** Opens three nodes that all have the key `k`. */
async function openWithKey(sim: MeshSimulation, options = SHORT): Promise<[Mesh, Mesh, Mesh]> {
  const meshes = await sim.openAll(NAMES, DURABLE);
  await Promise.all(meshes.map((mesh) => mesh.joined()));
  meshes[0].set("k", 1, options);
  await sim.sleep(100);
  return meshes;
}

/** Touches `k` every second, and fails if it is absent. */
async function keepAlive(sim: MeshSimulation, mesh: Mesh, durationMs: number): Promise<void> {
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 1000) {
    expect(mesh.touch("k", SHORT)).toBe(true);
    await sim.sleep(1000);
  }
}

describe("touch", () => {
  test("extends a deadline on every node, invisibly, and leaves nothing after the expiry", () =>
    simulateMesh(async (sim) => {
      const meshes = await openWithKey(sim);
      const kinds = meshes.map((mesh) => recordKinds(mesh.map("")));
      expect(meshes[1].touch("k", { ttlMs: 20_000 })).toBe(true);
      expect(meshes[1].touch("k", SHORT)).toBe(true);
      await sim.sleep(19_900);
      for (const mesh of meshes) {
        expect([[...mesh.entries()], mesh.status().keyCount]).toEqual([[["k", 1]], 1]);
        expect(mesh.ttlMs("k")).toBeCloseTo(100, -1.5);
        expect(mesh.metrics()).toMatch(/_keys(\{.*\})? 1\n/);
      }
      await sim.sleep(1300);
      expect(kinds).toEqual([["expire"], ["expire"], ["expire"]]);
      expect(meshes.map(storedCount)).toEqual([0, 0, 0]);
    }));

  test("writes nothing for an absent, expired, permanent or ephemeral key", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      mesh.set("expired", 1, { ttlMs: 10 });
      mesh.set("permanent", 1);
      mesh.set("ephemeral", 1, { ephemeral: true });
      await sim.sleep(20);
      const keys = ["absent", "expired", "permanent", "ephemeral"];
      expect(keys.map((key) => mesh.touch(key, SHORT))).toEqual([false, false, true, true]);
      expect(keys.map((key) => mesh.ttlMs(key))).toEqual([
        undefined,
        undefined,
        Infinity,
        Infinity,
      ]);
      expect(storedCount(mesh)).toBe(3);
    }));

  test("validates its options, accepts the longest key and fails after close()", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      for (const options of [undefined, {}, 5, { ttlMs: "1" }])
        expect(() => mesh.touch("absent", options as never)).toThrow(InvalidTypeError);
      for (const ttlMs of [0, -1, NaN, Infinity, 2 ** 48])
        expect(() => mesh.touch("absent", { ttlMs })).toThrow(InvalidValueError);
      expect(() => mesh.touch("absent", { ...SHORT, ttl: 1 } as never)).toThrow(InvalidValueError);
      const key = "k".repeat(7998);
      mesh.set(key, 1, SHORT);
      mesh.touch(key, LONG);
      expect(mesh.ttlMs(key)).toBeGreaterThan(DAY_MS);
      await mesh.close();
      expect(() => mesh.touch(key, LONG)).toThrow(MeshClosedError);
    }));

  test.each([
    ["delete", undefined, undefined],
    ["update with a shorter TTL", 2, 6000],
    ["update with a longer TTL", 2, 40 * DAY_MS],
    ["update without a TTL", 2, undefined],
  ])("does not undo or extend a concurrent %s, and is then freed", (_, value, ttlMs) =>
    simulateMesh(async (sim) => {
      const meshes = await openWithKey(sim);
      const [a, b] = meshes;
      const kinds = meshes.map((mesh) => recordKinds(mesh.map("")));
      if (value === undefined) a.delete("k");
      else a.set("k", value, { ttlMs });
      expect(b.touch("k", LONG)).toBe(true);
      await sim.sleep(5000);
      for (const [index, mesh] of meshes.entries()) {
        expect([mesh.get("k"), storedCount(mesh)]).toEqual([value, value ? 1 : 0]);
        expect(kinds[index]).toEqual([value ? "set" : "delete"]);
        if (value) expect(mesh.ttlMs("k")).toBeCloseTo((ttlMs ?? Infinity) - 5000, -2);
      }
    }),
  );

  test("stores at most one renewal per node, and clear() frees them at once", () =>
    simulateMesh(async (sim) => {
      const meshes = await openWithKey(sim);
      for (let round = 0; round < runs(300, 30_000); round++) {
        for (const mesh of meshes) mesh.touch("k", LONG);
        await sim.sleep(1);
        expect(Math.max(...meshes.map(storedCount))).toBeLessThanOrEqual(4);
      }
      await sim.sleep(100);
      meshes[2].map("").clear();
      await sim.sleep(100);
      expect(meshes.map(storedCount)).toEqual([0, 0, 0]);
    }));

  test("makes a key reappear on a peer that it reaches after the deadline", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await openWithKey(sim);
      const kinds = [a, b].map((mesh) => recordKinds(mesh.map("")));
      await sim.sleep(a.ttlMs("k")! - 50);
      sim.partition(["a"]);
      a.touch("k", SHORT);
      await sim.sleep(100);
      expect(b.touch("k", SHORT)).toBe(false);
      sim.heal();
      await sim.sleep(3000);
      expect([kinds, b.map("").size]).toEqual([[[], ["expire", "set"]], 1]);
    }));

  test("with a fast clock, keeps a key for its TTL and no longer", () =>
    simulateMesh(async (sim) => {
      sim.host("a").clockSkewMs = DAY_MS;
      const mesh = await sim.open("a");
      mesh.set("k", 1, SHORT);
      sim.host("a").clockSkewMs = 0;
      const kinds = recordKinds(mesh.map(""));
      await keepAlive(sim, mesh, 20_000);
      expect(mesh.ttlMs("k")).toBeLessThanOrEqual(5001);
      await sim.sleep(5200);
      expect([kinds, storedCount(mesh)]).toEqual([["expire"], 0]);
    }));
});

describe("a renewed key", () => {
  test("survives restarts, compaction and a sync in steps after the renewing node has gone", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"], { dir: "/data" });
      const keys = Array.from({ length: 2500 }, (_, index) => String(index));
      for (const key of keys) a.set(key, 1, SHORT);
      await sim.until(() => b.status().keyCount === keys.length);
      for (const ttlMs of [10_000, 20_000, 60_000]) {
        for (const key of keys) b.touch(key, { ttlMs });
        await sim.sleep(500);
      }
      await b.close();
      await sim.sleep(10_000);
      sim.kill("a");
      const restarted = await sim.open("a", { dir: "/data" });
      const c = await sim.open("c", { seeds: ["a"] });
      const kinds = recordKinds(c.map(""));
      await sim.sleep(45_000);
      expect([restarted.status().keyCount, kinds]).toEqual([2500, keys.map(() => "set")]);
      await sim.open("b", { dir: "/data", seeds: ["a"] });
      await sim.sleep(20_000);
      expect([restarted, c].map(storedCount)).toEqual([0, 0]);
    }));

  for (const [rows, tier] of byTier<[string, number]>(
    [
      ["is cut off", 30_000],
      ["is paused", 30_000],
      ["restarts while cut off", 30_000],
      ["restarts without seeds while cut off", 30_000],
    ],
    [["is cut off", 1_800_000]],
  ))
    test.each(rows)("survives on all nodes if one %s for %i ms", tier, (fault, durationMs) =>
      simulateMesh(async (sim) => {
        const meshes = await openWithKey(sim);
        if (fault === "is paused") sim.process("c").pause();
        else sim.partition(["c"]);
        if (fault.startsWith("restarts")) {
          await meshes[2].flush();
          sim.kill("c");
          meshes[2] = await sim.open("c", fault.includes("seeds") ? { dir: "/data" } : DURABLE);
        }
        await keepAlive(sim, meshes[0], durationMs);
        if (fault === "is paused") sim.process("c").resume();
        expect([meshes[2].get("k"), meshes[2].map("").size]).toEqual([undefined, 0]);
        sim.heal();
        await keepAlive(sim, meshes[0], runs(20_000, 70_000));
        expect(meshes.map((mesh) => mesh.get("k"))).toEqual([1, 1, 1]);
        await sim.sleep(5200);
        expect(meshes.map(storedCount)).toEqual([0, 0, 0]);
      }),
    );

  test("survives a partition of a node whose peers have crashed and been replaced", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(NAMES);
      a.set("session", 1, LONG);
      let newest = b;
      for (const [crashed, replacement] of Object.entries({ b: "d", c: "e", d: "f" })) {
        sim.kill(crashed);
        newest = await sim.open(replacement, { seeds: ["a"] });
        await sim.sleep(15_000);
      }
      // The first roll call after the crashes holds what is stored then, but later values are freed.
      for (const key of ["held", "freed"]) {
        a.set(key, 1, SHORT);
        await sim.sleep(10_000);
        expect.soft(storedCount(a)).toBe(2);
      }
      newest.set("k", 1, SHORT);
      await sim.sleep(100);
      sim.partition(["a"]);
      await keepAlive(sim, newest, 15_000);
      sim.heal();
      await keepAlive(sim, newest, 20_000);
      expect(a.get("k")).toBe(1);
    }));

  test("survives a peer that is restored from a backup made just before the deadline", () =>
    simulateMesh(async (sim) => {
      const [a, b, c] = await openWithKey(sim);
      await sim.sleep(4700);
      await c.close();
      const backup = sim.host("c").disk.copy();
      await keepAlive(sim, a, 10_000);
      for (let restore = 0; restore < 2; restore++) {
        sim.host("c").disk.restore(backup);
        const restored = await sim.open("c", DURABLE);
        await keepAlive(sim, b, 5000);
        expect([a, b, restored].map((mesh) => mesh.get("k"))).toEqual([1, 1, 1]);
        await restored.close();
      }
    }));

  test("expires on all nodes if only a node that was cut off for over a day has renewed it", () =>
    simulateMesh(
      async (sim) => {
        const meshes = await openWithKey(sim);
        const kinds = meshes.map((mesh) => recordKinds(mesh.map("")));
        sim.partition(["c"]);
        await keepAlive(sim, meshes[2], 20_000);
        meshes[2].touch("k", LONG);
        for (const name of NAMES) sim.process(name).pause();
        await sim.sleep(DAY_MS);
        for (const name of NAMES) sim.process(name).resume();
        await sim.sleep(5000);
        sim.heal();
        await sim.sleep(30_000);
        expect(kinds).toEqual([["expire"], ["expire"], ["expire"]]);
        expect(meshes.map(storedCount)).toEqual([0, 0, 0]);
      },
      { timeLimitMs: 2 * DAY_MS },
    ));

  test("a node that stays cut off holds only the keys that it had, for at most a day", () =>
    simulateMesh(
      async (sim) => {
        const [a] = await openWithKey(sim);
        a.touch("k", { ttlMs: 30_000 });
        for (const name of ["b", "c"]) sim.kill(name);
        await sim.sleep(35_000);
        a.set("later", 1, SHORT);
        await sim.sleep(10_000);
        expect(a.status().storage.heldEntries).toBe(1);
        sim.process("a").pause();
        await sim.sleep(DAY_MS);
        sim.process("a").resume();
        await sim.sleep(2000);
        expect(storedCount(a)).toBe(0);
      },
      { timeLimitMs: 2 * DAY_MS },
    ));
});

describe("Change.kind", () => {
  test("is set while the key has a value, and delete if an ephemeral key loses its owner", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const changes = a.changes();
      b.set("k", "older", { ephemeral: true });
      await sim.sleep(100);
      const kinds = recordKinds(a.map(""));
      a.set("k", 1, { ttlMs: 100 });
      await sim.sleep(200);
      a.set("k", 2);
      a.delete("k");
      await b.close();
      await sim.sleep(100);
      expect(kinds).toEqual(["set", "set", "set", "set", "delete"]);
      expect((await changes.next()).value).toEqual({ kind: "delete", key: "k", origin: "b" });
    }));

  test.each(["sum", "max"] as const)("tells a delete from an expiry in a %s map", (merge) =>
    simulateMesh(async (sim) => {
      const maps = (await sim.openAll(["a", "b"])).map((mesh) => mesh.map("m", { merge }));
      const kinds = maps.map(recordKinds);
      maps[0]!.add("k", 1, SHORT);
      await sim.sleep(100);
      maps[1]!.delete("k");
      await sim.sleep(100);
      maps[0]!.add("k", 1, SHORT);
      await sim.sleep(7000);
      for (const each of kinds) expect(each).toEqual(["set", "delete", "set", "expire"]);
    }),
  );

  test("is expire if an update has expired before it arrives", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await openWithKey(sim, LONG);
      const kinds = recordKinds(b.map(""));
      sim.partition(["a"]);
      a.set("k", 2, { ttlMs: 10 });
      await sim.sleep(50);
      sim.heal();
      await sim.sleep(2000);
      expect(kinds).toEqual(["expire"]);
    }));
});
