/** Tests `ttlMs` through the public API, in virtual time. */
import { describe, expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import { InvalidTypeError, InvalidValueError, Mesh } from "../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const DAY_MS = 86_400_000;
const DURABLE = { dir: "/data" };

function storedCount(mesh: Mesh): number {
  return mesh.status().storage.entries;
}

function journalBytes(sim: MeshSimulation): number {
  return sim.host("a").disk.copy().get("/data/journal")!.length;
}

function recordValues(map: { onChange(listener: (change: { value: unknown }) => void): unknown }) {
  const values: unknown[] = [];
  map.onChange(({ value }) => values.push(value));
  return values;
}

function fill(mesh: Mesh, count: number, ttlMs: number, prefix = ""): void {
  for (let i = 0; i < count; i++) mesh.set(prefix + i, "x".repeat(100), { ttlMs });
}

describe("keys", () => {
  test("a key expires at the writer's deadline, also on a node that joined later", () =>
    simulateMesh(async (sim) => {
      const a = await sim.open("a");
      a.set("k", 1, { ttlMs: 10_000 });
      await sim.sleep(5000);
      const b = await sim.open("b", { seeds: ["a"] });
      const values = [a, b].map((mesh) => recordValues(mesh.map("")));
      await sim.sleep(4900);
      expect([a.get("k"), b.get("k")]).toEqual([1, 1]);
      await sim.sleep(200);
      expect(values).toEqual([[undefined], [1, undefined]]);
      await sim.sleep(1200);
      expect([a, b].map(storedCount)).toEqual([0, 0]);
      expect(values).toEqual([[undefined], [1, undefined]]);
    }));

  test("set() clears, extends or shortens the previous deadline", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const ttlsMs = { cleared: undefined, extended: 2 ** 47, shortened: 0.5 };
      for (const [key, ttlMs] of Object.entries(ttlsMs)) {
        mesh.set(key, 1, { ttlMs: 1000 });
        mesh.set(key, 2, { ttlMs });
      }
      const values = recordValues(mesh.map(""));
      await sim.sleep(5);
      expect(values).toEqual([undefined]);
      await sim.sleep(5000);
      expect(Object.fromEntries(mesh.entries())).toEqual({ cleared: 2, extended: 2 });
      expect(mesh.status().keyCount).toBe(2);
    }));

  test("all reads omit an expired value before the timer has fired", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const map = mesh.map("m");
      const merged = (["sum", "max"] as const).map((merge) => mesh.map(merge, { merge }));
      map.set("k", 1, { ttlMs: 100 });
      for (const each of merged) each.add("k", 5, { ttlMs: 100 });
      sim.process("a").pause();
      await sim.sleep(101);
      for (const each of [map, ...merged])
        expect([each.get("k"), each.has("k"), ...each.entries()]).toEqual([undefined, false]);
      expect([map.size, map.siblings("k"), map.delete("k")]).toEqual([0, [], false]);
      for (const each of merged) each.add("k", 1, { ttlMs: 100 });
      expect(merged.map((each) => each.get("k"))).toEqual([1, 1]);
    }));

  test("an overwritten value does not return from a replica that was offline throughout", () =>
    simulateMesh(async (sim) => {
      const [a, offline] = await sim.openAll(["a", "b"], DURABLE);
      a.set("k", "old");
      await sim.until(() => offline.get("k") === "old");
      await offline.close();
      a.set("k", "new", { ttlMs: 100 });
      await sim.sleep(5000);
      const b = await sim.open("b", { ...DURABLE, seeds: ["a"] });
      await sim.sleep(5000);
      expect([a, b].map(storedCount)).toEqual([0, 0]);
    }));

  test("a concurrent write becomes visible when the winner expires", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      sim.partition(["a"]);
      a.set("k", "loser", { ttlMs: 20_000 });
      await sim.sleep(100);
      b.set("k", "winner", { ttlMs: 10_000 });
      sim.heal();
      const values = recordValues(a.map(""));
      await sim.sleep(10_500);
      expect([values, a.map("").size]).toEqual([["winner", "loser"], 1]);
    }));

  test("a node that takes over a closed mesh keeps its deadlines", () =>
    simulateMesh(async (sim) => {
      const previous = await sim.open("a");
      previous.set("k", 1, { ttlMs: 5000 });
      await sim.sleep(3000);
      await previous.close();
      const { platform } = sim.host("b").spawn();
      const mesh = await Mesh.open({ platform, bind: "0.0.0.0:1", insecure: true }, previous);
      expect(mesh.get("k")).toBe(1);
      await sim.sleep(3200);
      expect(storedCount(mesh)).toBe(0);
    }));

  test("nodes that take over the same mesh expire and renew its keys independently", () =>
    simulateMesh(async (sim) => {
      const previous = await sim.open("a");
      fill(previous, 3, 1000);
      previous.touch("0", { ttlMs: 5000 });
      await previous.close();
      const takeOver = (host: string): Promise<Mesh> => {
        const { platform } = sim.host(host).spawn();
        return Mesh.open({ platform, bind: "0.0.0.0:1", insecure: true }, previous);
      };
      const meshes = await Promise.all([takeOver("b"), takeOver("c")]);
      meshes[0].touch("1", { ttlMs: 5000 });
      await sim.sleep(3000);
      expect(meshes.map((mesh) => [...mesh.entries()].length)).toEqual([2, 1]);
      await sim.sleep(5000);
      expect(meshes.map(({ size }) => size)).toEqual([0, 0]);
    }));

  test("500 keys expire and are written again repeatedly, next to one that lives longer", () =>
    simulateMesh(async (sim) => {
      const meshes = await sim.openAll(["a", "b", "c"]);
      const random = seededRandom("1");
      for (let round = 0; round < 4; round++) {
        for (let i = 0; i < 500; i++)
          meshes[0].set(`key${i}`, i, { ttlMs: 5000 + randomBelow(random, 1000) });
        for (let i = 0; i < 10; i++) {
          meshes[0].set("status", i, { ttlMs: 60_000 });
          await sim.sleep(1000);
        }
      }
      for (const mesh of meshes) expect([mesh.size, ...mesh.entries()]).toEqual([1, ["status", 9]]);
    }));
});

describe("wrong clocks", () => {
  test.each([DAY_MS, -DAY_MS])(
    "a node that is off by %i ms uses mesh time once it has joined, even if a datagram is lost",
    async (skewMs) => {
      for (let lostIndex = 0; lostIndex < 16; lostIndex++)
        await simulateMesh(async (sim) => {
          const [a] = await sim.openAll(["a", "b", "c"]);
          await sim.sleep(2000);
          a.set("cached", 1, { ttlMs: 60_000 });
          await sim.sleep(100);
          sim.host("d").clockSkewMs = skewMs;
          let index = 0;
          sim.drop(({ to }) => to === "d" && index++ === lostIndex);
          const d = await sim.open("d", { seeds: ["a"] });
          await d.joined();
          expect(d.get("cached")).toBe(1);
          d.set("written", 2, { ttlMs: 60_000 });
          await sim.until(() => a.get("written") === 2, 5000);
        });
    },
  );

  test("a founder that restarts a day ahead hides keys only until it is outvoted", () =>
    simulateMesh(async (sim) => {
      const first = await sim.open("a", DURABLE);
      first.set("k", 1, { ttlMs: 600_000 });
      first.map("s", { merge: "sum" }).add("k", 2, { ttlMs: 600_000 });
      await first.close();
      sim.host("a").clockSkewMs = DAY_MS;
      await (await sim.open("a", DURABLE)).close();
      const a = await sim.open("a", DURABLE);
      const values = [a.map(""), a.map("s", { merge: "sum" })].map(recordValues);
      await sim.sleep(30_000);
      expect(a.get("k")).toBeUndefined();
      const b = await sim.open("b", { seeds: ["a"] });
      await sim.sleep(30_000);
      const c = await sim.open("c", { seeds: ["a"] });
      await sim.sleep(10_000);
      expect([a, b, c].map((mesh) => mesh.get("k"))).toEqual([1, 1, 1]);
      expect(values).toEqual([[1], [2]]);
    }));

  test("an isolated node with a fast clock removes only the keys that it deletes", () =>
    simulateMesh(async (sim) => {
      const meshes = await sim.openAll(["a", "b", "c"]);
      const [a, b] = meshes;
      for (const key of ["kept", "deleted"]) b.set(key, 1, { ttlMs: 600_000 });
      await sim.sleep(1000);
      sim.partition(["a"]);
      await sim.until(() => a.status().alive === 0);
      sim.host("a").clockSkewMs = DAY_MS;
      expect(a.delete("deleted")).toBe(false);
      await sim.sleep(90_000);
      sim.heal();
      await sim.sleep(30_000);
      for (const mesh of meshes) expect([...mesh.entries()]).toEqual([["kept", 1]]);
    }));

  test("a key that was written with a fast clock still expires after its TTL, permanently", () =>
    simulateMesh(async (sim) => {
      sim.host("a").clockSkewMs = DAY_MS;
      const mesh = await sim.open("a", DURABLE);
      const values = recordValues(mesh.map(""));
      mesh.set("k", 1, { ttlMs: 1000 });
      sim.host("a").clockSkewMs = 0;
      await sim.sleep(2200);
      expect(values).toEqual([1, undefined]);
      await mesh.close();
      expect(storedCount(await sim.open("a", DURABLE))).toBe(0);
    }));

  test("a deleted amount does not return when its baseline is evicted before the deadline", () =>
    simulateMesh(async (sim) => {
      for (const host of ["a", "b"]) sim.host(host).clockSkewMs = DAY_MS;
      const [a, b] = await sim.openAll(["a", "b"], DURABLE);
      const onA = a.map("m", { merge: "sum" });
      const onB = b.map("m", { merge: "sum" });
      onA.add("k", 5, { ttlMs: 60_000 });
      await sim.until(() => onB.has("k"));
      sim.partition(["a"]);
      onB.delete("k");
      onA.add("k", 1, { ttlMs: 60_000 });
      await a.close();
      const values = recordValues(onB);
      for (const host of ["a", "b"]) sim.host(host).clockSkewMs = 0;
      await sim.sleep(20_000);
      sim.heal();
      await sim.open("a", { ...DURABLE, seeds: ["b"] });
      await sim.sleep(70_000);
      expect(values).toEqual([1, undefined]);
    }));
});

describe("merged maps", () => {
  test.each([
    ["sum", [1, 9, 11, 23, 3, 1]],
    ["max", [1, 8, 12, 2, 1]],
    [(x: number, y: number) => x | y, [1, 9, 11, 15, 3, 1]],
  ] as const)("each writer's contribution keeps its first deadline with %s", (merge, expected) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const [onA, onB] = [a, b].map((mesh) =>
        typeof merge === "string" ? mesh.map("m", { merge }) : mesh.map("m", { merge }),
      );
      const values = [onA!, onB!].map(recordValues);
      onA!.add("k", 1);
      for (const [map, value] of [
        [onA, 8],
        [onB, 2],
        [onA, 12],
      ] as const) {
        await sim.sleep(1000);
        map!.add("k", value, { ttlMs: 5000 });
      }
      await sim.sleep(5500);
      expect(values).toEqual([expected, expected]);
      expect([a, b].map(storedCount)).toEqual([1, 1]);
    }),
  );

  test.each([
    [3, [5, 3, undefined]],
    [5, [5, undefined]],
  ])("adding %d before a late expiry timer reports each sum once", (amount, expected) =>
    simulateMesh(async (sim) => {
      const map = (await sim.open("a")).map("m", { merge: "sum" });
      const values = recordValues(map);
      map.add("k", 5, { ttlMs: 100 });
      sim.process("a").pause();
      await sim.sleep(200);
      sim.process("a").resume();
      map.add("k", amount, { ttlMs: 100 });
      await sim.sleep(2000);
      expect(values).toEqual(expected);
    }),
  );

  test("a permanent addition neither absorbs nor yields to a larger expiring one", () =>
    simulateMesh(async (sim) => {
      const map = (await sim.open("a")).map("m", { merge: "max" });
      map.add("k", 9, { ttlMs: 100 });
      map.add("k", 1);
      expect(map.get("k")).toBe(9);
      await sim.sleep(200);
      expect(map.get("k")).toBe(1);
    }));

  test("a late reset of an expired contribution does not affect the next one", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const onA = a.map("m", { merge: "sum" });
      const onB = b.map("m", { merge: "sum" });
      for (let i = 0; i < 5; i++) onA.add("k", 1, { ttlMs: 1000 });
      await sim.sleep(900);
      sim.partition(["a"]);
      expect(onB.delete("k")).toBe(true);
      await sim.sleep(200);
      onA.add("k", 2, { ttlMs: 10_000 });
      sim.heal();
      await sim.sleep(5000);
      expect([onA.get("k"), onB.get("k")]).toEqual([2, 2]);
      onB.delete("k");
      await sim.sleep(7000);
      expect([a, b].map(storedCount)).toEqual([0, 0]);
    }));
});

describe("resources", () => {
  test("many keys share one timer, expire in batches and leave no data on disk", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a", DURABLE);
      await sim.sleep(10_000);
      const { timers } = sim.process("a").usage;
      fill(mesh, 5000, 20_000);
      const batches: number[] = [];
      let count = 0;
      mesh.on("change", () => {
        if (count++ > 0) return;
        sim.cluster.after(0, () => {
          batches.push(count);
          count = 0;
        });
      });
      await sim.sleep(10_000);
      expect(sim.process("a").usage.timers).toBe(timers + 1);
      await sim.sleep(15_000);
      expect(batches).toEqual([1024, 1024, 1024, 1024, 904]);
      // The same timer now waits for the node's roster entry to expire.
      expect(sim.process("a").usage.timers).toBe(timers + 1);
      expect(journalBytes(sim)).toBeLessThan(70_000);
    }));

  test("eviction keeps up with a caller that writes more than a batch per turn", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      for (let turn = 0; turn < 8; turn++) {
        fill(mesh, 2000, 1, `${turn}/`);
        sim.process("a").pause();
        await sim.sleep(1200);
        sim.process("a").resume();
        // Long enough for exactly one turn of the simulated event loop.
        await sim.sleep(0.015);
      }
      // The values of the previous turn wait one more turn for their roll call.
      expect(storedCount(mesh)).toBeLessThanOrEqual(4000);
    }));

  test.each([
    ["closes", 8000],
    ["crashes", 8000],
    ["crashes", 700],
  ])("a node that %s every %i ms evicts after about a TTL of uptime", (how, uptimeMs) =>
    simulateMesh(async (sim) => {
      const ttlMs = 30_000;
      let mesh = await sim.open("a", DURABLE);
      for (let i = 0; i < 100; i++) mesh.set(`permanent/${i}`, true);
      fill(mesh, 10, ttlMs);
      const startMs = sim.nowMs();
      while (storedCount(mesh) > 100 && sim.nowMs() < startMs + 2 * ttlMs) {
        await sim.sleep(uptimeMs);
        if (how === "closes") await mesh.close();
        else sim.kill("a");
        mesh = await sim.open("a", DURABLE);
        if (sim.nowMs() < startMs + ttlMs) expect(mesh.status().keyCount).toBe(110);
      }
      expect(storedCount(mesh)).toBe(100);
      expect(sim.nowMs() - startMs).toBeLessThan(1.3 * ttlMs + uptimeMs + 1000);
    }),
  );

  test("the uptime before a write does not count toward its TTL after a restart", () =>
    simulateMesh(async (sim) => {
      const first = await sim.open("a", DURABLE);
      first.set("early", 1, { ttlMs: DAY_MS });
      await sim.sleep(200_000);
      first.set("late", 1, { ttlMs: 5000 });
      await sim.sleep(100);
      await first.close();
      const mesh = await sim.open("a", DURABLE);
      await sim.sleep(4500);
      expect(mesh.get("late")).toBe(1);
    }));
});

test("an invalid or unsupported ttlMs is rejected without writing", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    for (const write of [
      (ttlMs: number) => mesh.set("k", 1, { ttlMs }),
      (ttlMs: number) => mesh.map("sum", { merge: "sum" }).add("k", 1, { ttlMs }),
      (ttlMs: number) => mesh.map("max", { merge: "max" }).add("k", 1, { ttlMs }),
      (ttlMs: number) => mesh.log("l").append(1, { ttlMs }),
    ]) {
      for (const ttlMs of [0, -1, NaN, Infinity, 2 ** 48])
        expect(() => write(ttlMs)).toThrow(InvalidValueError);
      expect(() => write("1" as never)).toThrow(InvalidTypeError);
    }
    const args = [1, { ttlMs: 1 }] as unknown as [number];
    for (const write of [
      () => mesh.set("k", 1, { ttlMs: 1, ephemeral: true }),
      () => mesh.counter("c").add(...args),
      () => mesh.valueSet("s").add(...args),
    ])
      expect(write).toThrow(
        /^cannot use ttlMs with .*: only durable map entries and log entries expire$/,
      );
    expect(storedCount(mesh)).toBe(0);
  }));
