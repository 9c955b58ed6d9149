/** Tests that small updates neither pile up in a journal nor cause frequent snapshots. */
import { expect, test } from "vitest";

import type { Mesh } from "../../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { DIR, fill } from "../scenarios.ts";

/** Commits small updates on `mesh`, and returns how often host "a" replaced its journal. */
async function countCompactions(
  sim: MeshSimulation,
  mesh: Mesh,
  commitCount: number,
  keysPerCommit = 1,
): Promise<number> {
  const journal = (): object => sim.host("a").disk.directories.file(`${DIR}/journal`);
  let count = 0;
  for (let commit = 0; commit < commitCount; commit++) {
    const before = journal();
    for (let key = 0; key < keysPerCommit; key++) mesh.set(`hits${key}`, commit);
    await sim.sleep(20);
    if (journal() !== before) count += 1;
  }
  return count;
}

test.each([
  ["its own single updates", 0, 2500, 1],
  ["a peer's single updates", 1, 2500, 1],
  ["its own bursts", 0, 350, 50],
  ["a peer's bursts", 1, 350, 50],
] as const)("a node compacts %s long before they outweigh its data", (_, writer, commits, keys) =>
  simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b"], { dir: DIR });
    fill(meshes[0], 1000, 500);
    await sim.sleep(2000);
    expect(await countCompactions(sim, meshes[writer], commits, keys)).toBe(1);
  }),
);

test("the updates before a restart count toward the next compaction", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    fill(mesh, 1000, 500);
    await sim.sleep(2000);
    expect(await countCompactions(sim, mesh, 1000)).toBe(0);
    await mesh.close();
    expect(await countCompactions(sim, await sim.open("a", { dir: DIR }), 700)).toBe(1);
  }));

test.each([
  ["is nearly empty", 1, 10, 500],
  ["has many small values", 10_000, 10, 2500],
  ["has few large values", 40, 50_000, 2500],
])("small updates do not keep rewriting a store that %s", (_, keyCount, valueBytes, commits) =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    fill(mesh, keyCount, valueBytes);
    await sim.sleep(2000);
    expect(await countCompactions(sim, mesh, commits)).toBe(0);
  }),
);
