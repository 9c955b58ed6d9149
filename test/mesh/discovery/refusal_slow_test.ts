/** Tests that a node which a seed refuses never appears ready as an empty mesh. */
import { describe, expect, test } from "vitest";

import type { Mesh, MeshOptions } from "../../../mesh/mod.ts";
import { runs } from "../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { durationMs, isPendingAfter } from "../scenarios.ts";
import { recordingLogger } from "./recording_logger.ts";

const KEY = new Uint8Array(32).fill(1);
const OTHER_KEY = new Uint8Array(32).fill(2);

async function openOld(sim: MeshSimulation): Promise<Mesh> {
  const old = await sim.open("old", { keys: [KEY] });
  old.set("x", 1);
  await old.joined();
  return old;
}

async function expectNoneToJoin(sim: MeshSimulation, nodes: readonly Mesh[]): Promise<void> {
  const anyJoined = Promise.any(nodes.map((mesh) => mesh.joined()));
  expect(await isPendingAfter(sim, 20_000, anyJoined)).toBe(true);
}

describe.each<[string, MeshOptions]>([
  ["the encryption keys differ", { keys: [OTHER_KEY] }],
  ["only one side has an encryption key", {}],
  ["the cluster names differ", { keys: [KEY], cluster: "other" }],
])("if %s", (cause, options) => {
  test("a node that is its own seed does not join, even after the seed has stopped", () =>
    simulateMesh(async (sim) => {
      await openOld(sim);
      const { logger, linesOf } = recordingLogger();
      const mesh = await sim.open("new", { ...options, logger, seeds: ["old", "new"] });
      await expectNoneToJoin(sim, [mesh]);
      expect(mesh.status().joinError).toContain(cause);
      expect(linesOf("join_refused")).toMatchObject([{ msg: mesh.status().joinError }]);
      sim.kill("old");
      await expectNoneToJoin(sim, [mesh]);
    }));

  test("refused nodes do not join through each other", () =>
    simulateMesh(async (sim) => {
      await openOld(sim);
      const seeds = ["old", "a", "b"];
      await expectNoneToJoin(sim, await sim.openAll(["a", "b"], { ...options, seeds }));
    }));
});

test.each([3, runs(18, 40)])(
  "a chain of %i nodes that leads to a refused one does not join",
  (size) =>
    simulateMesh(async (sim) => {
      await openOld(sim);
      const nodes: Mesh[] = [];
      for (let i = 0; i < size; i++)
        nodes.push(await sim.open(`n${i}`, { seeds: [i === 0 ? "old" : `n${i - 1}`, `n${i}`] }));
      await expectNoneToJoin(sim, nodes);
      expect(nodes.at(-1)!.status().joinError).toContain("a seed has refused member n0");
    }),
);

test("refused nodes join once the seed accepts them", () =>
  simulateMesh(async (sim) => {
    const old = await openOld(sim);
    const options = { keys: [OTHER_KEY, KEY], seeds: ["old", "a", "b"] };
    const nodes = await sim.openAll(["a", "b"], options);
    await expectNoneToJoin(sim, nodes);
    old.keyring.add(OTHER_KEY);
    await Promise.all(nodes.map((mesh) => mesh.joined()));
    for (const mesh of nodes)
      expect([mesh.get("x"), mesh.status().joinError]).toEqual([1, undefined]);
  }));

test.each(["has data", "is empty"])(
  "a seed of another cluster does not block a join through a seed that %s",
  (content) =>
    simulateMesh(async (sim) => {
      await sim.open("stale", { cluster: "other" });
      const good = await sim.open("good");
      if (content === "has data") good.set("x", 1);
      await good.joined();
      const mesh = await sim.open("new", { seeds: ["stale", "good", "new"] });
      expect(await durationMs(sim, mesh.joined())).toBeLessThan(6000);
      expect([...mesh.entries()]).toEqual([...good.entries()]);
      expect(mesh.status().joinError).toBeUndefined();
    }),
);

test("a mesh that has joined admits a newcomer although a stale seed refuses both", () =>
  simulateMesh(async (sim) => {
    const first = await sim.open("first", { seeds: ["stale", "first"], bootstrapExpect: 1 });
    await first.joined();
    await sim.open("stale", { cluster: "other" });
    const second = await sim.open("second", { seeds: ["stale", "first"] });
    expect(await durationMs(sim, second.joined())).toBeLessThan(6000);
  }));
