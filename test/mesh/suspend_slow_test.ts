/** Tests expiry on machines that were suspended, or whose wall clocks only jumped ahead. */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { byTier } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { recordingLogger } from "./discovery/recording_logger.ts";

const MINUTE_MS = 60_000;
const IDS = ["a", "b", "c", "d", "e"];

/** Opens a mesh of `size` nodes that has a key with a TTL of one minute. */
async function openWithKey(sim: MeshSimulation, size: number): Promise<Mesh[]> {
  const nodes = await sim.openAll(IDS.slice(0, size));
  await sim.sleep(10_000);
  nodes.at(-1)!.set("old", 1, { ttlMs: MINUTE_MS });
  await sim.sleep(1000);
  return nodes;
}

/** Checks for ten seconds that the nodes have the true time and the given keys. */
async function expectSteady(sim: MeshSimulation, nodes: Mesh[], hasOld: boolean): Promise<void> {
  const { wallMs } = sim.host("reference").spawn().platform;
  for (let elapsedMs = 0; elapsedMs < 10_000; elapsedMs += 50) {
    for (const mesh of nodes) {
      expect(Math.abs(mesh.nowMs() - wallMs())).toBeLessThan(100);
      expect(mesh.get("old") !== undefined).toBe(hasOld);
    }
    await sim.sleep(50);
  }
}

for (const [rows, tier] of byTier(
  [
    [1, 1],
    [2, 2],
    [1, 3],
    [2, 3],
    [5, 5],
  ],
  [
    [1, 2],
    [2, 5],
    [3, 5],
  ],
))
  test.each(rows)(
    "after %i of %i nodes were suspended, old keys are gone and new keys live",
    tier,
    (count, size) =>
      simulateMesh(async (sim) => {
        const nodes = await openWithKey(sim, size);
        const sleepers = nodes.slice(0, count);
        for (const { id } of sleepers) sim.process(id).suspend();
        await sim.sleep(10 * MINUTE_MS);
        for (const { id } of sleepers) sim.process(id).resume();
        sleepers[0]!.set("new", 2, { ttlMs: MINUTE_MS });
        await expectSteady(sim, nodes, false);
        await sim.until(() => nodes.every((mesh) => mesh.get("new") === 2), 30_000);
      }),
  );

test("a slightly fast wall clock does not lengthen a TTL after a suspension", () =>
  simulateMesh(async (sim) => {
    const [a] = await openWithKey(sim, 2);
    sim.host("a").clockSkewMs = 500;
    await sim.sleep(5000);
    sim.process("a").suspend();
    await sim.sleep(MINUTE_MS);
    sim.process("a").resume();
    a!.set("new", 2, { ttlMs: 100 });
    await sim.sleep(200);
    expect(a!.get("new")).toBeUndefined();
  }));

test("reports from before the suspension do not take the lost time back", () =>
  simulateMesh(async (sim) => {
    const [a] = await openWithKey(sim, 3);
    // The pause lets pings pile up, as in a socket buffer.
    const process = sim.process("a");
    process.pause();
    await sim.sleep(2500);
    sim.partition(["a"]);
    await sim.sleep(10);
    process.resume();
    process.suspend();
    await sim.sleep(10 * MINUTE_MS);
    process.resume();
    await expectSteady(sim, [a!], false);
  }));

test.each([2, 3, 5])(
  "a wall clock that is set ahead in a mesh of %i hides keys only there, for 100 ms and a round trip",
  (size) =>
    simulateMesh(async (sim) => {
      const [a, ...others] = await openWithKey(sim, size);
      const events: unknown[] = [];
      for (const mesh of others) mesh.on("change", (change) => events.push(change));
      sim.host("a").clockSkewMs = 365 * 24 * 60 * MINUTE_MS;
      expect(a!.get("old")).toBeUndefined();
      await sim.sleep(120);
      await expectSteady(sim, [a!, ...others], true);
      expect(events).toEqual([]);
    }),
);

test.each([1, 3])(
  "reading the time in a mesh of %i has no effect on what follows",
  async (size) => {
    const run = (isReading: boolean): Promise<unknown[]> =>
      simulateMesh(async (sim) => {
        const [a] = await openWithKey(sim, size);
        const datagrams: unknown[] = [];
        sim.drop(({ bytes }) => {
          datagrams.push([sim.nowMs(), Buffer.from(bytes).toString("hex")]);
          return false;
        });
        for (const skewMs of [MINUTE_MS, -MINUTE_MS, 0]) {
          sim.host("a").clockSkewMs = skewMs;
          if (!isReading) continue;
          a!.nowMs();
          a!.status();
          a!.get("old");
        }
        await sim.open("late", { seeds: ["a"] });
        await sim.sleep(3000);
        return datagrams;
      });
    expect(await run(true)).toEqual(await run(false));
  },
);

test("a suspension is logged once", () =>
  simulateMesh(async (sim) => {
    const { logger, linesOf } = recordingLogger();
    await sim.open("a", { logger });
    sim.process("a").suspend();
    await sim.sleep(MINUTE_MS);
    sim.process("a").resume();
    await sim.sleep(5000);
    expect(linesOf("clock_jumped")).toMatchObject([
      { jumpMs: expect.closeTo(MINUTE_MS, -1) as number },
    ]);
  }));

test("two nodes that resume together do not outvote the clock of the third", () =>
  simulateMesh(async (sim) => {
    const nodes = await openWithKey(sim, 3);
    for (const id of ["a", "b"]) sim.process(id).suspend();
    await sim.sleep(2000);
    // Both can report to c, but cannot learn the time from any peer.
    sim.drop(({ to }) => to !== "c");
    for (const id of ["a", "b"]) sim.process(id).resume();
    await expectSteady(sim, nodes, true);
  }));

test("a suspension counts even if the wall clock was set back just before it", () =>
  simulateMesh(async (sim) => {
    const [a] = await openWithKey(sim, 3);
    sim.partition(["a"]);
    await sim.sleep(10);
    sim.host("a").clockSkewMs = -60 * MINUTE_MS;
    await sim.sleep(1500);
    sim.process("a").suspend();
    await sim.sleep(10 * MINUTE_MS);
    sim.process("a").resume();
    expect(a!.get("old")).toBeUndefined();
  }));
