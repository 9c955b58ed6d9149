/** Tests `writable()`, the reported backlog, and the limits that apply to writers that ignore them. */
import { expect, test, vi } from "vitest";

import { type Mesh, MeshClosedError } from "../../mesh/mod.ts";
import { modelPath } from "../support/bulk_transfer.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, durationMs, isPendingAfter, repeat } from "./scenarios.ts";
import { countTraffic, noise, spreadMs } from "./traffic_helpers.ts";

const VALUE_BYTES = 20_000;

/** The high-water mark, plus the distance between checkpoints and one batch. */
const BACKLOG_BYTES_MAX = 320_000;

/** Delays every disk operation of a host's current process. */
function slowDownDisk(sim: MeshSimulation, host: string, delayMs: number): void {
  const process = sim.process(host);
  const afterIo = process.afterIo.bind(process);
  vi.spyOn(process, "afterIo").mockImplementation((_delayMs, action) => afterIo(delayMs, action));
}

/** Writes 1.2 MB with backpressure, and returns the highest value of `sample` after any batch. */
async function writeBulk(mesh: Mesh, sample: () => number): Promise<number> {
  let peak = 0;
  for (let key = 0; key < 60; key++) {
    mesh.set(String(key), noise(key, VALUE_BYTES));
    await mesh.writable();
    peak = Math.max(peak, sample());
  }
  return peak;
}

function exceedHighWaterMark(mesh: Mesh): void {
  for (let key = 0; key < 20; key++) mesh.set(String(key), noise(key, VALUE_BYTES));
}

test.each([
  { name: "a slow link", roundTripMs: 20, megabitsPerSecond: 1 },
  { name: "a long round trip", roundTripMs: 200 },
  { name: "a busy receiver", roundTripMs: 2, stallMs: 150 },
])("writable() bounds the lag behind $name, and data is sent once", (path) =>
  simulateMesh(async (sim) => {
    modelPath(sim, path);
    const [a, , sink] = await sim.openAll(["a", "b", "sink"]);
    await sim.sleep(3000);
    const traffic = countTraffic(sim);
    const lagKeys = await writeBulk(a, () => a.status().keyCount - sink.status().keyCount);
    expect(lagKeys * VALUE_BYTES).toBeLessThan(BACKLOG_BYTES_MAX);
    await sim.sleep(5000);
    expect([sink.status().keyCount, a.status().backlog.peerBytes]).toEqual([60, 0]);
    expect(traffic() / (2 * 60 * VALUE_BYTES)).toBeLessThan(1.2);
  }),
);

test.each([
  { host: "writer", limits: 1 },
  { host: "peer", limits: 2 },
])("writable() waits for the slow disk of the $host", ({ host, limits }) =>
  simulateMesh(async (sim) => {
    const nodes = await sim.openAll(["writer", "peer"], { dir: DIR });
    const slow = nodes.find(({ id }) => id === host)!;
    slowDownDisk(sim, host, 100);
    const peakBytes = await writeBulk(nodes[0], () => slow.status().backlog.diskBytes);
    expect(peakBytes).toBeGreaterThan(VALUE_BYTES);
    expect(peakBytes).toBeLessThan(limits * BACKLOG_BYTES_MAX);
  }),
);

test("writable() lets the event loop turn even without a backlog", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const onTurn = vi.fn<() => void>();
    sim.process("a").platform.after(0, onTurn);
    await a.writable();
    expect(onTurn).toHaveBeenCalled();
  }));

test.each([
  { state: "has failed", peerTimeoutMs: 1000, limitMs: 8000 },
  { state: "is stalled but still a member", peerTimeoutMs: 600_000, limitMs: 11_500 },
])("writable() stops waiting for a peer that $state", ({ peerTimeoutMs, limitMs }) =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"], { peerTimeoutMs });
    sim.kill("b");
    exceedHighWaterMark(a);
    expect(await isPendingAfter(sim, 100, a.writable())).toBe(true);
    expect(a.metrics()).toMatch(/mesh_peer_backlog_bytes 40\d{4}\n/);
    expect(await durationMs(sim, a.writable())).toBeLessThan(limitMs);
    exceedHighWaterMark(a);
    expect(await durationMs(sim, a.writable())).toBeLessThan(1);
  }),
);

test("writable() does not wait for a failed disk", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a", { dir: DIR });
    sim.host("a").disk.isFailing = true;
    expect(
      await durationMs(
        sim,
        writeBulk(a, () => 0),
      ),
    ).toBeLessThan(100);
  }));

test("writable() waits only once for a peer that still fetches data but whose disk hangs", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"], { dir: DIR });
    slowDownDisk(sim, "b", 600_000);
    const startMs = sim.nowMs();
    for (let key = 0; key < 100; key++) {
      a.set(String(key), noise(key, VALUE_BYTES));
      await a.writable();
      await sim.sleep(20);
    }
    expect(sim.nowMs() - startMs).toBeLessThan(15_000);
  }));

test.each(["link", "disk"])("writable() is not delayed by later writes to a slow %s", (kind) =>
  simulateMesh(async (sim) => {
    if (kind === "link") modelPath(sim, { roundTripMs: 20, megabitsPerSecond: 4 });
    const [a] = await sim.openAll(["a", "sink"], kind === "disk" ? { dir: DIR } : {});
    if (kind === "disk") slowDownDisk(sim, "a", 200);
    let count = 0;
    repeat(sim, 10, () => a.set(`key${count++ % 20}`, noise(count, VALUE_BYTES)));
    await sim.sleep(1000);
    expect(await isPendingAfter(sim, 10, a.writable())).toBe(true);
    expect(await isPendingAfter(sim, 4000, a.writable())).toBe(false);
  }),
);

test("writable() rejects when it is aborted or the mesh closes", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    sim.kill("b");
    exceedHighWaterMark(a);
    const controller = new AbortController();
    const results = Promise.allSettled([a.writable({ signal: controller.signal }), a.writable()]);
    // An aborted drain keeps close() from waiting until the peer is declared dead.
    const drained = a.drain({ signal: controller.signal }).catch(() => {});
    await sim.sleep(10);
    controller.abort("aborted");
    await drained;
    await a.close();
    expect(await results).toMatchObject([
      { reason: "aborted" },
      { reason: new MeshClosedError("write") },
    ]);
    await expect(a.writable()).rejects.toThrow(MeshClosedError);
    expect(sim.process("a").usage.timers).toBe(0);
  }));

test("a slow interior node receives coalesced overwrites and does not delay its child", () =>
  simulateMesh(async (sim) => {
    modelPath(sim, { roundTripMs: 2, megabitsPerSecond: 1 });
    const [a, sink, z] = await sim.openAll(["a", "sink", "z"], { fanout: 1 });
    const onChange = vi.fn<() => void>();
    sink.on("change", onChange);
    for (let index = 0; index < 100; index++) {
      a.set("key", noise(index, VALUE_BYTES));
      await sim.sleep(10);
    }
    const [childMs, sinkMs] = await Promise.all([
      spreadMs(sim, a, [z], "x"),
      spreadMs(sim, a, [sink], "y"),
    ]);
    expect(childMs).toBeLessThan(3000);
    expect(sinkMs).toBeLessThan(4000);
    expect(onChange.mock.calls.length).toBeLessThan(30);
  }));

test("overwrites behind a stalled disk are coalesced, and the last one is persisted", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a", { dir: DIR });
    slowDownDisk(sim, "a", 3000);
    for (let index = 0; index < 250; index++) {
      a.set("key", new Uint8Array(100_000));
      await sim.sleep(10);
    }
    a.set("key", "last");
    expect(a.status().backlog.diskBytes).toBeLessThan(17_000_000);
    vi.restoreAllMocks();
    await sim.sleep(5000);
    sim.powerCut("a");
    expect((await sim.open("a", { dir: DIR })).get("key")).toBe("last");
  }));

test("a bulk writer's overwrites are coalesced, but not for as long as it keeps writing", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const onChange = vi.fn<() => void>();
    b.on("change", onChange);
    for (let index = 0; index < 200; index++) {
      a.set("key", noise(index, 2000));
      await a.writable();
    }
    await sim.sleep(100);
    expect(b.get("key")).toEqual(a.get("key"));
    expect(onChange.mock.calls.length).toBeGreaterThan(2);
    expect(onChange.mock.calls.length).toBeLessThan(10);
  }));

test.each([
  { peer: "fast", path: { roundTripMs: 20 }, isSkipping: false },
  { peer: "slow", path: { roundTripMs: 20, megabitsPerSecond: 1 }, isSkipping: true },
])("a burst of 1.5 MB to a $peer peer skips values: $isSkipping", ({ path, isSkipping }) =>
  simulateMesh(async (sim) => {
    modelPath(sim, path);
    const [a, sink] = await sim.openAll(["a", "sink"]);
    await writeBulk(a, () => 0);
    await a.replicated();
    const onChange = vi.fn<() => void>();
    sink.on("change", onChange);
    for (let index = 0; index < 15; index++) {
      a.set("key", noise(index, 100_000));
      await sim.sleep(1);
    }
    await a.replicated();
    expect(onChange.mock.calls.length < 15).toBe(isSkipping);
  }),
);
