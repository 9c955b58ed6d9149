/** Tests that each metric changes when its cause occurs. */
import { expect, test } from "vitest";

import type { Mesh } from "../../../mesh/mod.ts";
import { parseMeshMetrics } from "../../support/metrics.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { DIR } from "../scenarios.ts";

function metric(mesh: Mesh, name: string): number {
  return parseMeshMetrics(mesh.metrics())[name]!;
}

test("counts members as they leave, become suspect and die", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b", "c"]);
    const counts = (): number[] =>
      ["alive", "suspect", "dead", "left"].map((state) => metric(a, `members{state="${state}"}`));
    expect(counts()).toEqual([3, 0, 0, 0]);
    await b.close();
    sim.kill("c");
    await sim.until(() => counts().join() === "1,1,0,1");
    await sim.sleep(60_000);
    expect(counts()).toEqual([1, 0, 1, 1]);
  }));

test("counts the keys of all collections, and tombstones until they are dropped", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    a.set("x", 1);
    a.map("other").set("y", 1);
    await sim.sleep(1000);
    expect(parseMeshMetrics(b.metrics())).toMatchObject({ keys: 2, tombstones: 0 });
    a.delete("x");
    await sim.sleep(1000);
    expect(parseMeshMetrics(b.metrics())).toMatchObject({ keys: 1, tombstones: 1 });
    await sim.sleep(70_000);
    expect(metric(b, "tombstones")).toBe(0);
  }));

test("replication lag includes a partition, but not the initial sync or a skewed clock", () =>
  simulateMesh(async (sim) => {
    sim.host("a").clockSkewMs = -3_600_000;
    const [a] = await sim.openAll(["a", "c", "d"]);
    a.set("old", 1);
    await sim.sleep(30_000);
    const b = await sim.open("b", { seeds: ["a"] });
    await sim.sleep(30_000);
    expect(metric(b, "replication_lag_seconds_count")).toBe(0);
    a.set("prompt", 1);
    await sim.sleep(5000);
    expect(metric(b, "replication_lag_seconds_sum")).toBeLessThan(0.2);
    sim.partition(["b"]);
    a.set("late", 1);
    const writtenAtMs = sim.nowMs();
    await sim.sleep(3000);
    sim.heal();
    await sim.until(() => b.get("late") === 1);
    const lagS = (sim.nowMs() - writtenAtMs) / 1000;
    await sim.sleep(10_000);
    expect(metric(b, "replication_lag_seconds_sum")).toBeCloseTo(lagS, 0);
    expect([a, b].map((mesh) => metric(mesh, "replication_lag_seconds_count"))).toEqual([0, 2]);
  }));

/** Changes a mesh in which b has joined a, and returns the running nodes. */
type Change = (sim: MeshSimulation, a: Mesh, b: Mesh) => Promise<Mesh[]>;

/** Opens a and b, and lets them run for long enough that their uptime cannot hide a false lag. */
async function openPair(sim: MeshSimulation): Promise<[Mesh, Mesh]> {
  const a = await sim.open("a");
  const b = await sim.open("b", { seeds: ["a"], dir: DIR, reapTimeoutMs: 60_000 });
  await sim.sleep(10_000);
  return [a, b];
}

function restartOfA(options: { readonly seeds?: readonly string[] }): Change {
  return async (sim, a, b) => {
    b.set("key", 1);
    await sim.sleep(30_000);
    await a.close();
    return [await sim.open("a", options), b];
  };
}

function restartOfBWithUnsentWrite(id: string): Change {
  return async (sim, a, b) => {
    sim.partition(["b"]);
    b.set("key", 1);
    await b.flush();
    sim.kill("b");
    sim.heal();
    await sim.sleep(30_000);
    return [a, await sim.open("b", { id, seeds: ["a"], dir: DIR })];
  };
}

function mergeWithOtherMesh(clockSkewMs: number): Change {
  return async (sim, a, b) => {
    sim.host("c").clockSkewMs = clockSkewMs;
    const c = await sim.open("c");
    c.set("key", 1);
    a.set("other", 1);
    await sim.sleep(30_000);
    await c.join([sim.address("b")]);
    return [a, b, c];
  };
}

test.for<[string, Change]>([
  ["a restart without peers", restartOfA({})],
  ["a restart with peers", restartOfA({ seeds: ["b"] })],
  ["a restart with a write that only the journal has", restartOfBWithUnsentWrite("b")],
  ["a new node that opens the journal of a former member", restartOfBWithUnsentWrite("b2")],
  ["a merge with another mesh", mergeWithOtherMesh(0)],
  ["a merge with a mesh whose clock is behind", mergeWithOtherMesh(-3_600_000)],
  ["a merge with a mesh whose clock is ahead", mergeWithOtherMesh(3_600_000)],
])("old data is no replication lag after %s, but later writes are measured", ([, change]) =>
  simulateMesh(async (sim) => {
    const meshes = await change(sim, ...(await openPair(sim)));
    await sim.until(() => meshes.every((mesh) => mesh.get("key") === 1));
    await sim.sleep(10_000);
    const read = (name: string): number[] =>
      meshes.map((mesh) => metric(mesh, `replication_lag_seconds_${name}`));
    expect(Math.max(...read("sum"))).toBeLessThan(0.2);
    const counts = read("count");
    for (const mesh of meshes) mesh.set(mesh.id, 1);
    await sim.sleep(1000);
    expect(read("count")).toEqual(counts.map((count) => count + meshes.length - 1));
  }),
);

test.for<[string, "partition" | "pause" | "suspend", "member" | "visitor"]>([
  ["a partition that outlasts the member list", "partition", "member"],
  ["a partition during which the writer came and went", "partition", "visitor"],
  ["a pause", "pause", "member"],
  ["a suspension of the machine", "suspend", "member"],
])("replication lag includes %s", ([, fault, writer]) =>
  simulateMesh(async (sim) => {
    const [a, b] = await openPair(sim);
    if (fault === "partition") sim.partition(["b"]);
    else sim.process("b")[fault]();
    await sim.sleep(20_000);
    const source = writer === "member" ? a : await sim.open("c", { seeds: ["a"] });
    await source.joined();
    source.set("key", 1);
    const writtenAtMs = sim.nowMs();
    await sim.sleep(1000);
    if (source !== a) await source.close();
    await sim.sleep(120_000);
    if (fault === "partition") sim.heal();
    else sim.process("b").resume();
    await sim.until(() => b.get("key") === 1);
    const lagS = (sim.nowMs() - writtenAtMs) / 1000;
    expect(metric(b, "replication_lag_seconds_sum")).toBeCloseTo(lagS, 0);
  }),
);

test("counts the bytes on the wire, and retransmissions after packet loss", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    await sim.sleep(5000);
    expect(metric(a, "retransmissions_total")).toBe(0);
    a.set("x", sim.process("a").platform.randomBytes(50_000));
    await sim.sleep(1000);
    expect(metric(b, "received_bytes_total")).toBeGreaterThan(50_000);
    expect(metric(a, "sent_bytes_total") / sim.process("a").usage.bytesSent).toBeCloseTo(1, 1);
    const before = metric(a, "retransmissions_total");
    sim.partition(["b"]);
    a.set("x", 1);
    await sim.sleep(1000);
    expect(metric(a, "retransmissions_total")).toBeGreaterThan(before);
  }));

test("counts rejected datagrams from a node with the wrong key, and none in a healthy mesh", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"], { keys: [new Uint8Array(32).fill(1)] });
    await sim.sleep(5000);
    expect(metric(a, "rejected_datagrams_total")).toBe(0);
    await sim.open("c", { seeds: ["a"], keys: [new Uint8Array(32).fill(2)] });
    await sim.sleep(1000);
    expect(metric(a, "rejected_datagrams_total")).toBeGreaterThan(0);
  }));

test("disk errors increase for as long as the disk fails, and are omitted without a disk", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a", { dir: DIR });
    expect(metric(a, "disk_errors_total")).toBe(0);
    sim.host("a").disk.isFailing = true;
    a.set("x", 1);
    await sim.sleep(2500);
    sim.host("a").disk.isFailing = false;
    await sim.sleep(5000);
    expect(metric(a, "disk_errors_total")).toBe(3);
    expect((await sim.open("b")).metrics()).not.toContain("disk_errors");
  }));
