/**
 * Random workloads that fill the mesh's largest buffers and windows. docs/contributing/mesh_simulation.md lists the
 * sizes that these tests must cross.
 */
import { describe, expect, test } from "vitest";

import { randomBelow, seededRandom, shuffle } from "../../lib/random.ts";
import { LONG, seeds } from "../support/runs.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { DIR } from "./scenarios.ts";
import { noise } from "./traffic_helpers.ts";

const MIB = 1024 * 1024;

describe.each(seeds(1, 10))("seed %s", LONG, (seed) => {
  test.each([true, false])("bursts of large values reach a peer and the disk (tcp: %s)", (tcp) =>
    simulateMesh(
      async (sim) => {
        const random = seededRandom(seed);
        const [a, b] = await sim.openAll(["a", "b"], { dir: DIR, tcp });
        const source = noise(1, MIB);
        const model = new Map<string, Uint8Array>();
        for (const count of shuffle([1, 5, 15, 15, 15, 40, 500], random)) {
          for (let i = 0; i < count; i++) {
            const key = String(randomBelow(random, 2000));
            const start = randomBelow(random, MIB - 100_000);
            model.set(key, source.subarray(start, start + randomBelow(random, 100_000)));
            a.set(key, model.get(key)!);
          }
          await sim.sleep(200 * random());
        }
        // Commits must resume on their own after the disk has caught up. `replicated()` forces one.
        model.set("last", source.subarray(0, 1));
        a.set("last", model.get("last")!);
        await sim.until(() => b.size === model.size);
        await a.replicated();
        await a.close();
        sim.partition(["a"]);
        for (const mesh of [b, await sim.open("a", { dir: DIR })]) {
          expect(mesh.size).toBe(model.size);
          for (const [key, value] of model)
            expect(Buffer.compare(mesh.get(key) as Uint8Array, value), key).toBe(0);
        }
      },
      { seed },
    ),
  );

  test("scattered deletes reach a peer that is connected and one that was not", () =>
    simulateMesh(
      async (sim) => {
        const random = seededRandom(seed);
        const meshes = await sim.openAll(["a", "b", "c"]);
        const [a] = meshes;
        const keys = Array.from({ length: 50_000 }, (_, i) => String(i));
        for (const key of keys) a.set(key, 1);
        await a.replicated();
        sim.partition(["c"]);
        shuffle(keys, random);
        while (keys.length > 25_000) {
          for (const key of keys.splice(0, randomBelow(random, 3000))) a.delete(key);
          await sim.sleep(100 * random());
        }
        sim.heal();
        await sim.until(() => meshes.every(({ size }) => size === keys.length));
        for (const mesh of meshes) expect(keys.filter((key) => mesh.get(key) !== 1)).toEqual([]);
      },
      { seed },
    ));

  test("messages of any size arrive in order, except for those reported as dropped", () =>
    simulateMesh(
      async (sim) => {
        const random = seededRandom(seed);
        const [a, b] = await sim.openAll(["a", "b"]);
        const queued: Uint8Array[] = [];
        b.subscribe<Uint8Array>("t", ({ value }) => {
          expect(Buffer.compare(value, queued.shift()!)).toBe(0);
        });
        for (let droppedCount = 0; droppedCount < 5;) {
          const value = new Uint8Array((4 * MIB) ** random()).fill(randomBelow(random, 256));
          if (a.send("b", "t", value).queued > 0) queued.push(value);
          else droppedCount += 1;
          if (random() < 0.05) await sim.sleep(random());
        }
        await sim.until(() => queued.length === 0);
      },
      { seed },
    ));
});
