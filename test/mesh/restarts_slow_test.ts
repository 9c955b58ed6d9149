/** Tests that restarts and restores never lose, resurrect or double-count data. */
import { describe, expect, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, expectConvergence, fill, IDLE_MS, writeEverywhere } from "./scenarios.ts";

const HOUR_MS = 3_600_000;

/** Opens one of the nodes `a`, `b` and `c`. Only `a` has no data directory. */
function open(sim: MeshSimulation, id: string): Promise<Mesh> {
  return sim.open(id, { seeds: ["a", "b", "c"], ...(id !== "a" && { dir: DIR }) });
}

function deleteEverywhere(mesh: Mesh, value: number): void {
  mesh.delete(String(value));
  mesh.valueSet("set").delete(value);
  for (const merge of ["sum", "max"] as const) mesh.map(merge, { merge }).delete("key");
}

function deletableEntries(mesh: Mesh): unknown[] {
  const merged = (["sum", "max"] as const).flatMap((merge) => [
    ...mesh.map(merge, { merge }).entries(),
  ]);
  return [...mesh.entries(), ...mesh.valueSet("set").values(), ...merged];
}

describe.each<"close" | "kill" | "powerCut">(["powerCut", "close", "kill"])(
  "when nodes stop by %s",
  (method) => {
    async function stop(sim: MeshSimulation, ...meshes: Mesh[]): Promise<void> {
      for (const mesh of meshes) {
        if (method === "close") await mesh.close();
        else sim[method](mesh.id);
      }
    }

    test.each(["abc", "cba", "bac", "acb"])(
      "a write that only one disk holds survives the restart order %s",
      (order) =>
        simulateMesh(async (sim) => {
          const a = await open(sim, "a");
          const b = await open(sim, "b");
          const c = await open(sim, "c");
          writeEverywhere(a, 1);
          await sim.sleep(2000);
          await stop(sim, b);
          writeEverywhere(a, 10);
          await a.flush();
          await stop(sim, a, c);
          const restarted = [];
          for (const id of order) {
            restarted.push(await open(sim, id));
            await sim.sleep(8000);
          }
          await expectConvergence(sim, restarted, [1, 10]);
          await stop(sim, ...restarted);
          await expectConvergence(sim, [await open(sim, "c")], [1, 10]);
        }),
    );

    test("increments count once even if the writer's generations never meet the same peers", () =>
      simulateMesh(async (sim) => {
        for (const [ids, amount] of Object.entries({ abc: 100, ab: 10, ac: 1 })) {
          const meshes = await Promise.all(Array.from(ids, (id) => open(sim, id)));
          writeEverywhere(meshes[0]!, amount);
          await meshes[0]!.flush();
          await sim.sleep(7000);
          await stop(sim, ...meshes);
        }
        await expectConvergence(
          sim,
          await Promise.all(["a", "b", "c"].map((id) => open(sim, id))),
          [100, 10, 1],
        );
      }));

    test("a standalone node persists every flushed delete", () =>
      simulateMesh(async (sim) => {
        const b = await open(sim, "b");
        fill(b, 300, 500);
        await b.flush();
        for (const [key] of b.entries()) {
          b.delete(key);
          await sim.sleep(25);
        }
        await b.flush();
        await stop(sim, b);
        expect([...(await open(sim, "b")).entries()]).toEqual([]);
      }));

    test("an absent node does not resurrect deleted values after its peer restarts and compacts", () =>
      simulateMesh(async (sim) => {
        let [b, c] = await sim.openAll(["b", "c"], { dir: DIR });
        writeEverywhere(b, 1);
        await b.drain();
        await stop(sim, c);
        deleteEverywhere(b, 1);
        await b.flush();
        await stop(sim, b);
        b = await open(sim, "b");
        for (let round = 0; round < 50; round++) {
          b.map("padding").set("key", "x".repeat(10_000));
          await b.flush();
        }
        expect(sim.host("b").disk.usedBytes).toBeLessThan(250_000);
        await stop(sim, b);
        c = await open(sim, "c");
        expect(deletableEntries(c)).toHaveLength(4);
        b = await open(sim, "b");
        await sim.sleep(15_000);
        expect([b, c].flatMap(deletableEntries)).toEqual([]);
      }));

    test("an absent node learns of a delete from a peer that never had the value or its tombstone", () =>
      simulateMesh(async (sim) => {
        const [b, c] = await sim.openAll(["b", "c"], { dir: DIR, reapTimeoutMs: 10_000 });
        writeEverywhere(c, 1);
        await Promise.all([c.flush(), c.drain()]);
        await stop(sim, c);
        deleteEverywhere(b, 1);
        await sim.sleep(IDLE_MS);
        expect([b.peers, b.status().storage.tombstones]).toEqual([[], 0]);
        const a = await open(sim, "a");
        await a.joined();
        await stop(sim, b);
        await sim.sleep(IDLE_MS);
        const returned = await open(sim, "c");
        expect(deletableEntries(returned)).toHaveLength(4);
        await returned.joined();
        expect([a, returned].flatMap(deletableEntries)).toEqual([]);
      }));
  },
);

test.each(["b", "copy"])(
  "an old backup that is restored as node %s neither loses nor repeats writes",
  (id) =>
    simulateMesh(async (sim) => {
      const [b, c] = await sim.openAll(["b", "c"], { dir: DIR });
      writeEverywhere(b, 1);
      b.set("deleted", 0);
      await b.flush();
      const backup = sim.host("b").disk.copy();
      writeEverywhere(b, 10);
      b.delete("deleted");
      await sim.sleep(IDLE_MS);
      sim.kill("b");
      sim.host(id).disk.restore(backup);
      const restored = await open(sim, id);
      expect(restored.get("deleted")).toBe(0);
      writeEverywhere(restored, 100);
      await expectConvergence(sim, [restored, c], [1, 10, 100]);
    }),
);

test.each(["a", "b"])(
  "node %s loses no writes if its clock is set back before each restart",
  (id) =>
    simulateMesh(async (sim) => {
      const c = await open(sim, "c");
      for (const value of [1, 10, 100]) {
        const mesh = await open(sim, id);
        writeEverywhere(mesh, value);
        await mesh.flush();
        await sim.sleep(3000);
        sim.kill(id);
        sim.host(id).clockSkewMs -= HOUR_MS;
      }
      await expectConvergence(sim, [await open(sim, id), c], [1, 10, 100]);
    }),
);

test("a write that only an isolated node holds survives restarts of all other nodes", () =>
  simulateMesh(async (sim) => {
    const [a, , c] = await sim.openAll(["a", "b", "c"]);
    writeEverywhere(a, 1);
    await sim.sleep(1000);
    sim.partition(["b"]);
    writeEverywhere(a, 10);
    await a.flush();
    sim.heal();
    sim.partition(["c"]);
    for (const id of ["a", "b"]) sim.kill(id);
    const restarted = await sim.openAll(["a", "b"]);
    writeEverywhere(restarted[0], 100);
    await sim.sleep(IDLE_MS);
    sim.heal();
    await expectConvergence(sim, [...restarted, c], [1, 10, 100]);
  }));

test("flushed writes survive repeated power cuts of the whole cluster", () =>
  simulateMesh(async (sim) => {
    const ids = ["b", "c", "d"];
    const values: number[] = [];
    for (let round = 0; round < runs(10, 100); round++) {
      const meshes = await Promise.all(ids.map((id) => open(sim, id)));
      // In some rounds, the power fails before the nodes have connected.
      await sim.sleep((round % 5) ** 5);
      for (const mesh of meshes) {
        values.push(values.length + 1);
        writeEverywhere(mesh, values.length);
      }
      await Promise.all(meshes.map((mesh) => mesh.flush()));
      for (const id of ids) sim.powerCut(id);
    }
    await expectConvergence(sim, await sim.openAll(ids, { dir: DIR }), values);
  }));

test("a node that reopens under a new ID after a name conflict keeps its writes", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    writeEverywhere(a, 1);
    await sim.sleep(1000);
    const duplicate = await sim.open("b", { id: "a", seeds: ["a"] });
    writeEverywhere(duplicate, 10);
    await new Promise((resolve) => void duplicate.on("nameConflict", resolve));
    await duplicate.close();
    const { platform } = sim.process("b");
    const b = await Mesh.open(
      { id: "b", bind: sim.address("b"), peers: [sim.address("a")], insecure: true, platform },
      duplicate,
    );
    writeEverywhere(b, 100);
    await expectConvergence(sim, [a, b], [1, 10, 100]);
  }));

test("compacts the journal after most keys are deleted", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a", { dir: "/data" });
    for (let i = 0; i < 500; i++) a.set(`key${i}`, "x".repeat(1000));
    await sim.sleep(2000);
    expect(sim.host("a").disk.usedBytes).toBeGreaterThan(500_000);
    for (let i = 1; i < 500; i++) a.delete(`key${i}`);
    await sim.sleep(2000);
    expect(sim.host("a").disk.usedBytes).toBeLessThan(20_000);
  }));
