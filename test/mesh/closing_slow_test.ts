/** Tests that `close()` hands over the writes of a node without `dir`, or says that it could not. */
import { expect, test } from "vitest";

import { HandoffError, type Mesh, MeshClosedError } from "../../mesh/mod.ts";
import { byTier } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, durationMs, fill, limitBandwidth } from "./scenarios.ts";

/** Sets consecutive keys from a timer while the node takes writes. Returns a function that counts them. */
function writeFromTimer(
  sim: MeshSimulation,
  mesh: Mesh,
  closed: () => boolean,
  intervalMs = 10,
): () => number {
  let count = 0;
  const write = (): void => {
    if (closed()) return;
    mesh.set(String(count++), true);
    sim.cluster.after(intervalMs, write);
  };
  write();
  return () => count;
}

for (const [counts, tier] of byTier([20_000], [200_000]))
  test.each(counts)(
    "%i writes reach the peer although a fifth of the packets are lost",
    tier,
    (count) =>
      simulateMesh(async (sim) => {
        const faults = { rules: [{ kind: "loss", rate: 0.2 }] } as const;
        const [a, b] = await sim.openAll(["a", "b"], { faults, tcp: false });
        fill(a, count, 50);
        await a.close();
        expect(b.size).toBe(count);
      }),
  );

test.each([900, 3000])("a slow link may take minutes for %i values", (count) =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { tcp: false });
    limitBandwidth(sim, "b", 20_000);
    fill(a, count, 1000);
    expect(await durationMs(sim, a.close())).toBeGreaterThan(40_000);
    expect(b.size).toBe(count);
  }),
);

test.each<[string, (sim: MeshSimulation) => void, object]>([
  ["is frozen", (sim) => sim.process("b").pause(), {}],
  ["is frozen but not declared dead", (sim) => sim.process("b").pause(), { peerTimeoutMs: 60_000 }],
  ["has crashed", (sim) => sim.kill("b"), {}],
  ["cannot store the writes", (sim) => void (sim.host("b").disk.isFailing = true), {}],
])("close() reports the loss within 13 s if the peer %s", (_, breakPeer, options) =>
  simulateMesh(async (sim) => {
    await sim.open("b", { dir: DIR });
    const a = await sim.open("a", { seeds: ["b"], ...options });
    await a.joined();
    breakPeer(sim);
    fill(a, 20_000);
    const startMs = sim.nowMs();
    await expect(a.close()).rejects.toThrow(HandoffError);
    expect(sim.nowMs() - startMs).toBeLessThan(13_000);
    expect(sim.process("a").usage).toMatchObject({ timers: 0, sockets: 0 });
  }),
);

test("writes made before the seed has answered reach it", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const b = await sim.open("b", { seeds: ["a"] });
    b.set("color", "blue");
    await b.close();
    expect(a.get("color")).toBe("blue");
  }));

test("a node whose seed never answers reports the loss", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("b", { seeds: ["a"] });
    mesh.set("color", "blue");
    await mesh.close();
    expect(sim.cluster.warnings).toContainEqual(expect.any(HandoffError));
  }));

test("a node that was always alone closes at once", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    fill(mesh, 1000);
    expect(await durationMs(sim, mesh.close())).toBeLessThan(1);
    expect(sim.cluster.warnings).toEqual([]);
  }));

test("a node passes on what it has taken from one that closed before it", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    fill(a, 20_000, 50);
    await a.close();
    const c = await sim.open("c", { seeds: ["b"] });
    await sim.until(() => b.status().alive === 1);
    await b.close();
    expect(c.size).toBe(20_000);
  }));

test.each([
  ["together", (meshes: Mesh[]) => Promise.all(meshes.map((mesh) => mesh.close()))],
  ["in turn", (meshes: Mesh[]) => Array.fromAsync(meshes, (mesh) => mesh.close())],
])("nodes that have all writes close %s promptly and silently", (_, closeAll) =>
  simulateMesh(async (sim) => {
    const [, ...meshes] = await sim.openAll(["crashed", "a", "b", "c"]);
    await Promise.all(meshes.map((mesh) => mesh.joined()));
    sim.kill("crashed");
    await sim.until(() => meshes.every((mesh) => mesh.status().alive === 2));
    for (const mesh of meshes.slice(1)) mesh.set(mesh.id, true, { ttlMs: 60_000 });
    await sim.sleep(100);
    // A transport waits 250 ms for a peer that has closed too. A search for peers would take a second.
    expect(await durationMs(sim, closeAll(meshes))).toBeLessThan(300);
    expect(sim.cluster.warnings).toEqual([]);
  }),
);

test("writes made after the last peer has left cause an error event", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    await b.close();
    a.set("color", "blue");
    const errors: Error[] = [];
    a.on("error", (error) => errors.push(error));
    await a.close();
    expect(errors).toEqual([expect.any(HandoffError)]);
  }));

test("a node that the program has cut off closes at once, and emits an error", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    a.partition("all");
    a.set("color", "blue");
    expect(await durationMs(sim, a.close())).toBeLessThan(300);
    expect(sim.cluster.warnings).toEqual([expect.any(HandoffError)]);
  }));

test("close() neither waits nor fails for writes on which drain() has given up", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    sim.kill("b");
    a.set("color", "blue");
    expect(await a.drain()).toEqual({ isHandedOff: false });
    expect(await durationMs(sim, a.close())).toBeLessThan(1000);
  }));

test.each([{}, { dir: DIR }])("a timer's writes are kept until close() ends, with %j", (options) =>
  simulateMesh(async (sim) => {
    const b = await sim.open("b");
    const a = await sim.open("a", { seeds: ["b"], ...options });
    await a.joined();
    let isClosed = false;
    const count = writeFromTimer(sim, a, () => isClosed);
    for (let i = 0; i < 20_000; i++) a.map("bulk").set(String(i), new Uint8Array(100));
    await a.close();
    isClosed = true;
    expect(() => a.set("late", true)).toThrow(MeshClosedError);
    const holder = "dir" in options ? await sim.open("a", options) : b;
    expect(count()).toBeGreaterThan(1);
    expect(holder.size).toBe(count());
    expect(sim.cluster.warnings).toEqual([]);
  }),
);

test.each([1, 20])("three peers %i ms away get every write of a timer", (latencyMs) =>
  simulateMesh(
    async (sim) => {
      const [a, ...peers] = await sim.openAll(["a", "b", "c", "d"]);
      let isClosed = false;
      const count = writeFromTimer(sim, a, () => isClosed, 4);
      await sim.sleep(500);
      await a.close();
      isClosed = true;
      await sim.sleep(100);
      expect(peers.map(({ size }) => size)).toEqual(peers.map(count));
      // Only a round trip that is shorter than the interval lets the node know that.
      expect(sim.cluster.warnings).toEqual(latencyMs === 1 ? [] : [expect.any(HandoffError)]);
    },
    { latencyMs },
  ),
);
