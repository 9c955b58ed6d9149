/** Tests what `flush()` and `drain()` wait for, and how they and `joined()` end. */
import { describe, expect, test } from "vitest";

import { InvalidTypeError, InvalidValueError, type Mesh, MeshClosedError } from "../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import {
  DIR,
  durationMs,
  expectConvergence,
  fill,
  isPendingAfter,
  repeat,
  writeEverywhere,
} from "./scenarios.ts";

/** Opens a node on which all three methods have to wait, because its only peer is unreachable. */
async function openBlocked(sim: MeshSimulation, options = {}): Promise<Mesh> {
  await sim.open("peer");
  const mesh = await sim.open("a", { seeds: ["peer", "dead"], ...options });
  await sim.until(() => mesh.status().alive === 1);
  sim.partition(["a"]);
  mesh.set("x", 1);
  return mesh;
}

describe.each(["joined", "flush", "drain"] as const)("%s()", (method) => {
  test("rejects with the reason when aborted, without affecting other calls", () =>
    simulateMesh(async (sim) => {
      const mesh = await openBlocked(sim);
      const controller = new AbortController();
      const reason = new Error("canceled");
      const other = mesh[method]();
      sim.cluster.after(500, () => controller.abort(reason));
      await expect(mesh[method]({ signal: controller.signal })).rejects.toBe(reason);
      expect(await isPendingAfter(sim, 100, other)).toBe(true);
      sim.heal();
      expect(await isPendingAfter(sim, 10_000, other)).toBe(false);
    }));

  test("rejects if the signal is already aborted, even with nothing to wait for", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a", { dir: DIR });
      await mesh.joined();
      await expect(mesh[method]({ signal: AbortSignal.abort("early") })).rejects.toBe("early");
    }));

  test("rejects with MeshClosedError during and after close()", () =>
    simulateMesh(async (sim) => {
      // The calls go on during the handoff, so they must outlast it.
      const mesh = await openBlocked(sim, { peerTimeoutMs: 60_000, seedTimeoutMs: 60_000 });
      sim.cluster.after(100, () => void mesh.close().catch(() => {}));
      await expect(mesh[method]()).rejects.toThrow(MeshClosedError);
      await expect(mesh[method]()).rejects.toThrow(MeshClosedError);
    }));

  test("rejects an unknown option or an invalid signal", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      await expect(mesh[method]({ timeoutMs: 1 } as never)).rejects.toThrow(InvalidValueError);
      await expect(mesh[method]({ signal: {} } as never)).rejects.toThrow(InvalidTypeError);
      await expect(mesh[method](1000 as never)).rejects.toThrow(InvalidTypeError);
    }));

  test.each([{}, { dir: DIR }])(
    "resolves promptly while all nodes write every millisecond, with the options %j",
    (options) =>
      simulateMesh(async (sim) => {
        const peers = await sim.openAll(["b", "c"], options);
        fill(peers[0], 200, 1000);
        await sim.sleep(1000);
        const mesh = await sim.open("a", { seeds: ["b"], ...options });
        for (const each of [mesh, ...peers]) repeat(sim, 1, () => each.counter("hits").add());
        for (let round = 0; round < 4; round++) {
          expect(await isPendingAfter(sim, 500, mesh[method]())).toBe(false);
          await sim.sleep(100);
        }
      }),
  );

  test("resolves promptly after writers have left or been killed", () =>
    simulateMesh(async (sim) => {
      const [left, killed] = await sim.openAll(["left", "killed", "stays"]);
      for (const writer of [left, killed]) {
        writer.set("overwritten", writer.id);
        writer.set(writer.id, true, { ephemeral: true });
        await sim.sleep(1000);
      }
      await left.close();
      sim.kill("killed");
      const mesh = await sim.open("a", { seeds: ["left", "killed", "stays"] });
      mesh.set("x", 1);
      await sim.until(() => mesh.status().alive > 0);
      // Only joined() needs an answer from every live member, and so waits for the failure detector.
      await sim.until(() => mesh.get("overwritten") !== undefined, 1000);
      expect(await durationMs(sim, mesh[method]())).toBeLessThan(method === "joined" ? 7000 : 1000);
    }));
});

test("flush() without dir waits for a peer, and for that peer's disk", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    writeEverywhere(a, 1);
    const flushed = a.flush();
    expect(await isPendingAfter(sim, 4000, flushed)).toBe(true);
    await sim.open("b", { seeds: ["a"], dir: DIR });
    await flushed;
    for (const id of ["a", "b"]) sim.powerCut(id);
    await expectConvergence(sim, [await sim.open("b", { dir: DIR })], [1]);
  }));

test("flush() with dir also persists the writes received from peers", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    writeEverywhere(a, 1);
    await new Promise((resolve) => void b.on("change", () => resolve(b.flush())));
    for (const id of ["a", "b"]) sim.powerCut(id);
    await expectConvergence(sim, [await sim.open("b", { dir: DIR })], [1]);
  }));

test("flush() finds the only reachable peer before the others are declared dead", () =>
  simulateMesh(async (sim) => {
    const [a, , , , e] = await sim.openAll(["a", "b", "c", "d", "e"]);
    sim.partition(["a", "e"]);
    a.set("x", 1);
    expect(await durationMs(sim, a.flush())).toBeLessThan(3000);
    expect(e.get("x")).toBe(1);
  }));

test.each([
  ["flush", {}],
  ["drain", {}],
  ["drain", { dir: DIR }],
] as const)("%s() with the options %j passes on a dead node's writes", (method, options) =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"], options);
    sim.partition(["c"]);
    a.set("x", 1);
    await sim.until(() => b.get("x") === 1);
    sim.kill("a");
    sim.heal();
    await b[method]();
    expect(c.get("x")).toBe(1);
  }),
);

test("drain() resolves once no live peer remains", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    sim.kill("b");
    a.set("x", 1);
    await a.drain();
    expect(a.status().alive).toBe(0);
    // Each call searches for a second, in case the peer has restarted.
    expect(await durationMs(sim, a.drain())).toBeCloseTo(1000, -1);
  }));

test("close() persists and pushes unflushed writes, and completes a pending flush() to disk", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    writeEverywhere(a, 1);
    const flushed = a.flush();
    writeEverywhere(a, 10);
    await Promise.all([a.close(), flushed]);
    sim.powerCut("a");
    sim.partition(["a"]);
    await expectConvergence(sim, [await sim.open("a", { dir: DIR }), b], [1, 10]);
  }));

test("drain() right after open() waits for the seed to respond", () =>
  simulateMesh(async (sim) => {
    const seed = await sim.open("seed");
    const a = await sim.open("a", { seeds: ["seed"] });
    a.set("x", 1);
    await a.drain();
    expect(seed.get("x")).toBe(1);
  }));

test("drain() right after open() gives up on a silent seed", () =>
  simulateMesh(async (sim) => {
    sim.partition(["a"]);
    const a = await sim.open("a", { seeds: ["seed"], seedTimeoutMs: 1000 });
    a.set("x", 1);
    expect(await isPendingAfter(sim, 1100, a.drain())).toBe(false);
  }));
