/** Tests how a mesh reports and recovers from disk errors. */
import { describe, expect, test } from "vitest";

import { StorageCorruptError, StorageVersionError } from "../../mesh/mod.ts";
import { openJournal } from "../../lib/storage/journal.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, expectConvergence, fill, isPendingAfter, writeEverywhere } from "./scenarios.ts";

describe.each([
  ["ENOSPC", { capacityBytes: 0 }],
  ["EIO", { isFailing: true }],
])("while the disk fails with %s", (code, fault) => {
  const HEALTHY = { capacityBytes: Infinity, isFailing: false };

  test("a write emits one error immediately, and is persisted without a flush once the disk recovers", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a", { dir: DIR });
      const errors: Error[] = [];
      mesh.on("error", (error) => errors.push(error));
      Object.assign(sim.host("a").disk, fault);
      writeEverywhere(mesh, 1);
      await sim.until(() => errors.length > 0, 100);
      await sim.sleep(5000);
      Object.assign(sim.host("a").disk, HEALTHY);
      writeEverywhere(mesh, 10);
      await sim.sleep(5000);
      sim.powerCut("a");
      expect(errors).toMatchObject([{ code }]);
      expect(sim.cluster.warnings).toEqual([]);
      await expectConvergence(sim, [await sim.open("a", { dir: DIR })], [1, 10]);
    }));

  test("flush() rejects, and the error becomes a warning if there is no listener", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a", { dir: DIR });
      Object.assign(sim.host("a").disk, fault);
      writeEverywhere(mesh, 1);
      await expect(mesh.flush()).rejects.toMatchObject({ code });
      expect(sim.cluster.warnings).toMatchObject([{ code }]);
      Object.assign(sim.host("a").disk, HEALTHY);
      await mesh.flush();
      sim.powerCut("a");
      await expectConvergence(sim, [await sim.open("a", { dir: DIR })], [1]);
    }));

  test("the node does not confirm a peer's flush()", () =>
    simulateMesh(async (sim) => {
      await sim.open("a", { dir: DIR });
      const b = await sim.open("b", { seeds: ["a"] });
      Object.assign(sim.host("a").disk, fault);
      writeEverywhere(b, 1);
      const flushed = b.flush();
      expect(await isPendingAfter(sim, 10_000, flushed)).toBe(true);
      Object.assign(sim.host("a").disk, HEALTHY);
      await flushed;
      for (const id of ["a", "b"]) sim.powerCut(id);
      await expectConvergence(sim, [await sim.open("a", { dir: DIR })], [1]);
    }));

  test("close() rejects but releases all resources", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a", { dir: DIR });
      Object.assign(sim.host("a").disk, fault);
      mesh.set("x", 1);
      await expect(mesh.close()).rejects.toMatchObject({ code });
      expectNoResources(sim);
    }));
});

test("open() refuses a journal with a flipped bit and leaves it untouched", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    fill(mesh, 1000, 100);
    await mesh.flush();
    await mesh.close();
    const { disk } = sim.host("a");
    const image = disk.copy();
    const journal = image.get(`${DIR}/journal`)!;
    journal[journal.length >> 1]! ^= 1;
    disk.restore(image);
    await expect(sim.open("a", { dir: DIR })).rejects.toThrow(StorageCorruptError);
    expect(Buffer.compare(disk.copy().get(`${DIR}/journal`)!, journal)).toBe(0);
    expectNoResources(sim);
  }));

test.each([
  ["is malformed", [2, 2, 9, 9], StorageCorruptError],
  ["has an unknown version", [99, 3], StorageVersionError],
])("open() releases the lock and the port if a record %s", (_, record, errorClass) =>
  simulateMesh(async (sim) => {
    const { disk } = sim.host("a");
    const journal = await openJournal(DIR, { fileSystem: disk.fileSystem });
    journal.append(Uint8Array.from(record));
    await journal.close();
    const before = disk.copy();
    await expect(sim.open("a", { dir: DIR })).rejects.toThrow(errorClass);
    expect(disk.copy()).toEqual(before);
    expectNoResources(sim);
  }),
);

test("open() releases the lock if the port is in use", () =>
  simulateMesh(async (sim) => {
    await sim.open("a");
    await expect(sim.open("a", { dir: DIR })).rejects.toMatchObject({ code: "EADDRINUSE" });
    expect(sim.host("a").disk.handleCount).toBe(0);
  }));

function expectNoResources(sim: MeshSimulation): void {
  expect(sim.process("a").usage).toMatchObject({ timers: 0, sockets: 0 });
  expect(sim.host("a").disk.handleCount).toBe(0);
}
