/** Tests that each metric changes when its cause occurs. */
import { expect, test } from "vitest";

import type { Mesh } from "../../../mesh/mod.ts";
import { parseMeshMetrics } from "../../support/metrics.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";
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
