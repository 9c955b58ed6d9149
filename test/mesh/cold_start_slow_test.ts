/** Tests meshes that are too large for each node to pull from every member when all start at once. */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, durationMs, fill } from "./scenarios.ts";

const IDS = Array.from({ length: runs(24, 200) }, (_, index) => `n${index}`);

/** The default seed timeout, and time for a last pull. */
const JOIN_MS_MAX = 5500;

async function keyCountOnJoin(node: Mesh): Promise<number> {
  await node.joined();
  return node.status().keyCount;
}

/** Opens all nodes at once, and returns the distinct key counts that they have when they join. */
async function start(sim: MeshSimulation, seedsOf: (id: string) => string[]): Promise<number[]> {
  const nodes = await Promise.all(IDS.map((id) => sim.open(id, { seeds: seedsOf(id), dir: DIR })));
  const counts = Promise.all(nodes.map(keyCountOnJoin));
  expect(await durationMs(sim, counts)).toBeLessThan(JOIN_MS_MAX);
  return [...new Set(await counts)];
}

test.each([true, false])(
  "empty nodes join by the seed timeout (seed lists itself: %s)",
  (listsItself) =>
    simulateMesh(
      async (sim) => {
        expect(await start(sim, (id) => (id === "n0" && !listsItself ? [] : ["n0"]))).toEqual([0]);
      },
      { latencyMs: runs(50, 1) },
    ),
);

test("all nodes have the data of the two that restart from disk", () =>
  simulateMesh(async (sim) => {
    for (const id of IDS.slice(-2)) {
      const node = await sim.open(id, { dir: DIR });
      node.set(id, true);
      await node.close();
    }
    expect(await start(sim, () => ["n0"])).toEqual([2]);
  }));

test("all nodes have the data of a running node that only one of them lists as a seed", () =>
  simulateMesh(async (sim) => {
    const source = await sim.open("source");
    await source.joined();
    fill(source, 10);
    sim.cluster.after(2000, sim.partition(["source"]));
    expect(await start(sim, (id) => (id === "n20" ? ["n0", "source"] : ["n0"]))).toEqual([10]);
  }));
