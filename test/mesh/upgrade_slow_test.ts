/**
 * Follows "Upgrades" in docs/mesh/deployment.md, starting from the code of real earlier commits.
 * The tests are skipped in a checkout without that history.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { cases } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, expectConvergence, isPendingAfter, writeEverywhere } from "./scenarios.ts";

const ROOT = join(import.meta.dirname, "../..");

const NAMES = ["a", "b", "c"];

const VERSION_4 = {
  name: "a commit with protocol version 4",
  version: 4,
  commit: "e447817cfa44856f4ee0312e275b26e8c0cb67cd",
  paths: ["mesh", "lib", "proto"],
  entry: "mesh/mod.ts",
};

const LATE_VERSION_2 = {
  version: 2,
  name: "a late commit with protocol version 2",
  commit: "b07cc7153f077f6700d03027394d182a964893af",
  paths: ["mesh", "lib", "proto"],
  entry: "mesh/mod.ts",
};

const BEFORE_EXPIRY = {
  version: 2,
  name: "a commit from before keys could expire",
  commit: "4c2076f1bb3d7d502214b5ed941d4e3e5c582b2e",
  paths: ["robots", "proto"],
  entry: "robots/mesh/mod.ts",
};

for (const { name, version, commit, paths, entry } of cases(
  [VERSION_4],
  [LATE_VERSION_2, BEFORE_EXPIRY],
)) {
  const hasHistory = spawnSync("git", ["cat-file", "-e", commit], { cwd: ROOT }).status === 0;

  /** Runs `body` with three nodes of the earlier commit, each of which has written something. */
  async function withEarlierMesh(
    options: { readonly dir?: string },
    body: (
      sim: MeshSimulation,
      nodes: readonly Mesh[],
      open: (id: string, dir: string) => Promise<Mesh>,
    ) => Promise<void>,
  ): Promise<void> {
    const root = tempDirectory();
    const archive = join(root, "source.tar");
    execFileSync("git", ["archive", "-o", archive, commit, "package.json", ...paths], {
      cwd: ROOT,
    });
    execFileSync("tar", ["-xf", archive], { cwd: root });
    symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
    const earlier = (await import(pathToFileURL(join(root, entry)).href)) as { Mesh: typeof Mesh };
    await simulateMesh(async (sim) => {
      const open = (id: string, dir?: string): Promise<Mesh> =>
        earlier.Mesh.open({
          id,
          bind: sim.address(id),
          peers: NAMES.map((each) => sim.address(each)),
          insecure: true,
          platform: sim.host(id).spawn().platform,
          ...(dir !== undefined && { dir }),
        });
      const nodes = await Promise.all(NAMES.map((id) => open(id, options.dir)));
      await Promise.all(nodes.map((mesh) => mesh.joined()));
      for (const [index, mesh] of nodes.entries()) writeEverywhere(mesh, 10 ** index);
      await sim.sleep(2000);
      await body(sim, nodes, open);
    });
  }

  describe.runIf(hasHistory)(`an upgrade from ${name}`, () => {
    test("stops at the first node of a rolling replacement", () =>
      withEarlierMesh({}, async (sim, nodes) => {
        const mesh = await sim.open("new", { seeds: [...NAMES, "new"] });
        mesh.set("session", 1, { ttlMs: 60_000 });
        expect(await isPendingAfter(sim, 30_000, mesh.joined())).toBe(true);
        expect(mesh.status().joinError).toContain(`peer uses protocol version ${version}`);
        expect(mesh.peers).toEqual([]);
        await expectConvergence(sim, nodes, [1, 10, 100]);
      }));

    test("keeps the data of nodes with directories", () =>
      withEarlierMesh({ dir: DIR }, async (sim, nodes) => {
        // Only this node's directory has the last write.
        sim.partition(["c"]);
        writeEverywhere(nodes[2]!, 1000);
        await Promise.all(nodes.map((mesh) => mesh.close()));
        sim.heal();
        await expectConvergence(sim, await sim.openAll(NAMES, { dir: DIR }), [1, 10, 100, 1000]);
      }));

    test.runIf(version >= 4)("keeps a renewed key, and the key's deadline", () =>
      withEarlierMesh({ dir: DIR }, async (sim, nodes) => {
        nodes[0]!.set("session", 1, { ttlMs: 5000 });
        await sim.sleep(1000);
        nodes[1]!.touch("session", { ttlMs: 60_000 });
        await Promise.all(nodes.map((mesh) => mesh.close()));
        const upgraded = await sim.openAll(NAMES, { dir: DIR });
        await sim.sleep(50_000);
        for (const mesh of upgraded) expect(mesh.ttlMs("session")).toBeCloseTo(10_000, -3.5);
      }),
    );

    test("keeps the data of nodes without directories through a backup", () =>
      withEarlierMesh({}, async (sim, nodes, openEarlier) => {
        const backup = await openEarlier("backup", DIR);
        await backup.joined();
        await Promise.all([backup, ...nodes].map((mesh) => mesh.close()));
        const seeds = [...NAMES, "backup"];
        const restored = await sim.open("backup", { dir: DIR, seeds });
        const upgraded = await sim.openAll(NAMES, { seeds });
        await Promise.all(upgraded.map((mesh) => mesh.joined()));
        expect(await restored.drain()).toEqual({ isHandedOff: true });
        await restored.close();
        await expectConvergence(sim, upgraded, [1, 10, 100]);
      }));
  });
}
