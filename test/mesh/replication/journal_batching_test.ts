/** Tests when a mesh writes its journal, and what a crash can therefore lose. */
import type { SessionData } from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";

import { SimulatedFile } from "../../../workbench/cluster/simulated_file.ts";
import { MeshRateLimitStore } from "../../../mesh/adapters/express_rate_limit.ts";
import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import type { OpenFile } from "../../../lib/platform/file_system.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { DIR, fill, isPendingAfter } from "../scenarios.ts";

/** Enough time for the simulated disk to complete a write. */
const WRITE_MS = 50;

/** Leaves the key "batched" waiting for the next batch. */
async function startBatch(sim: MeshSimulation, mesh: Mesh): Promise<void> {
  await sim.sleep(60_000);
  for (const key of ["written", "batched"]) {
    mesh.set(key, true);
    await sim.sleep(WRITE_MS);
  }
  expect(mesh.status().backlog.diskBytes).toBeGreaterThan(0);
}

function restart(sim: MeshSimulation): Promise<Mesh> {
  sim.powerCut("a");
  return sim.open("a", { dir: DIR });
}

test("50 page views per second sync each journal about twice per second", () =>
  simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b", "c"], { dir: DIR });
    const limiters = meshes.map((mesh) => new MeshRateLimitStore(mesh));
    for (const limiter of limiters) limiter.init({ windowMs: 60_000 });
    await sim.sleep(60_000);
    const sync = vi.spyOn(SimulatedFile.prototype, "sync");
    onTestFinished(() => sync.mockRestore());
    for (let request = 0; request < 500; request++) {
      limiters[request % 3]!.increment("10.0.0.1");
      await sim.sleep(20);
    }
    expect(sync.mock.calls.length / meshes.length / 10).toBeLessThan(3);
  }));

test.each([
  ["kill", "nothing", 20],
  ["powerCut", "at most a second of changes", 1000 + WRITE_MS - 1],
] as const)("%s loses %s", async (crash, _, lostMsMax) => {
  for (let durationMs = 2000; durationMs < 3200; durationMs += 100)
    await simulateMesh(async (sim) => {
      const meshes = await sim.openAll(["a", "b"], { dir: DIR });
      for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 20) {
        meshes[0].set("elapsedMs", elapsedMs);
        await sim.sleep(20);
      }
      sim.partition(["a"], ["b"]);
      for (const { id } of meshes) sim[crash](id);
      for (const { id } of meshes) {
        const restarted = await sim.open(id, { dir: DIR });
        expect(restarted.get("elapsedMs")).toBeGreaterThanOrEqual(durationMs - lostMsMax);
      }
    });
});

test("a slow disk blocks a tenth of the time, and gets every turn's writes again once it is fast", () =>
  simulateMesh(async (sim) => {
    const { platform } = sim.host("a").spawn();
    let writeMs = 200;
    let blockedMs = 0;
    const slowDown = (file: OpenFile): OpenFile => {
      const write: OpenFile["blocking"]["write"] = (...args) => {
        blockedMs += writeMs;
        file.blocking.write(...args);
      };
      return { ...file, blocking: { ...file.blocking, write } };
    };
    const create = (path: string) => platform.fileSystem.create(path).then(slowDown);
    const nowMs = (): number => platform.nowMs() + blockedMs;
    const fileSystem = { ...platform.fileSystem, create };
    const mesh = await Mesh.open({
      dir: DIR,
      bind: sim.address("a"),
      insecure: true,
      platform: { ...platform, nowMs, fileSystem },
    });
    const writeFor = async (durationMs: number): Promise<void> => {
      for (const endMs = nowMs() + durationMs; nowMs() < endMs;) {
        mesh.counter("writes").add(1);
        await sim.sleep(50);
      }
    };
    await writeFor(30_000);
    expect(blockedMs).toBeGreaterThan(2000);
    expect(blockedMs).toBeLessThan(3000 + 250 + writeMs);
    writeMs = 0;
    await writeFor(2520);
    const disk = sim.host("b").disk;
    disk.restore(sim.host("a").disk.copy());
    const copy = await sim.open("b", { dir: DIR });
    expect(copy.counter("writes").value).toBe(mesh.counter("writes").value);
  }));

test("a batch is written although no further change follows it", () =>
  simulateMesh(async (sim) => {
    await startBatch(sim, await sim.open("a", { dir: DIR }));
    await sim.sleep(1000);
    expect((await restart(sim)).get("batched")).toBe(true);
  }));

test.each(["flush", "close"] as const)("%s() writes the batch at once", (method) =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    await startBatch(sim, mesh);
    expect(await isPendingAfter(sim, WRITE_MS, mesh[method]())).toBe(false);
    expect((await restart(sim)).get("batched")).toBe(true);
  }),
);

test("close() writes the batch before it waits for a silent peer", () =>
  simulateMesh(async (sim) => {
    const [mesh] = await sim.openAll(["a", "b"], { dir: DIR });
    await startBatch(sim, mesh);
    sim.kill("b");
    expect(await isPendingAfter(sim, WRITE_MS, mesh.close())).toBe(true);
    expect((await restart(sim)).get("batched")).toBe(true);
  }));

test("a bulk writer does not wait for the next batch", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    await startBatch(sim, mesh);
    fill(mesh, 300, 1000);
    expect(await isPendingAfter(sim, WRITE_MS, mesh.writable())).toBe(false);
  }));

test("a logout that a peer has confirmed does not wait for the next batch", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    const store = new MeshSessionStore(a);
    await new MeshSessionStore(b).set("ann", { cookie: {} } as unknown as SessionData);
    await startBatch(sim, a);
    await store.destroy("ann");
    await sim.sleep(WRITE_MS);
    sim.powerCut("b");
    expect(await new MeshSessionStore(await restart(sim)).ids()).toEqual([]);
  }));

test.each([true, false])(
  "a logout on a server without dir is written at once by a peer (serves sessions: %s)",
  (servesSessions) =>
    simulateMesh(async (sim) => {
      const a = await sim.open("a", { dir: DIR });
      const store = new MeshSessionStore(await sim.open("b", { seeds: ["a"] }));
      await (servesSessions ? new MeshSessionStore(a) : store).set("ann", {
        cookie: {},
      } as unknown as SessionData);
      await startBatch(sim, a);
      await store.destroy("ann");
      await sim.sleep(WRITE_MS);
      sim.powerCut("b");
      expect(await new MeshSessionStore(await restart(sim)).ids()).toEqual([]);
    }),
);

test("a batch that fails is reported, and is written in order once the disk recovers", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { dir: DIR });
    const errors: Error[] = [];
    mesh.on("error", (error) => errors.push(error));
    await startBatch(sim, mesh);
    const commit = (key: string): void => {
      mesh.set(key, true);
      void mesh.replicated();
    };
    const { disk } = sim.host("a");
    disk.isFailing = true;
    disk.beforeOperation(1, () => commit("during the failing write"));
    await sim.until(() => errors.length > 0, 1000);
    commit("after the error");
    await sim.sleep(WRITE_MS);
    expect(mesh.status().backlog.diskBytes).toBe(0);
    disk.isFailing = false;
    await sim.sleep(2000);
    expect(errors).toMatchObject([{ code: "EIO" }]);
    expect((await restart(sim)).size).toBe(4);
  }));
