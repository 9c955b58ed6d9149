/** Tests when `joined()` resolves, and that the node has the existing data by then. */
import { describe, expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { IS_LONG, seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { countBytes, DIR, durationMs, fill, isPendingAfter, limitBandwidth } from "./scenarios.ts";

/** Enough data for a transfer of about ten pages. */
const KEY_COUNT = 300;
const VALUE_BYTES = 1000;

async function openSource(sim: MeshSimulation): Promise<Mesh> {
  const source = await sim.open("source", { dir: DIR });
  fill(source, KEY_COUNT, VALUE_BYTES);
  await source.flush();
  return source;
}

/** Opens a node and returns its key count at the moment that `joined()` resolves. */
async function keysOnJoin(
  sim: MeshSimulation,
  id: string,
  hosts: readonly string[],
): Promise<number> {
  const mesh = await sim.open(id, { seeds: hosts });
  await mesh.joined();
  return mesh.status().keyCount;
}

test.each([0, 2000, 10_000])(
  "a newcomer gets all keys from a source that restarted %i ms earlier",
  (delayMs) =>
    simulateMesh(async (sim) => {
      const source = await openSource(sim);
      source.set("0", "overwritten");
      await source.close();
      await sim.open("source", { dir: DIR });
      await sim.sleep(delayMs);
      expect(await keysOnJoin(sim, "a", ["source"])).toBe(KEY_COUNT);
    }),
);

describe.each(seeds(2, 50))("with several newcomers (seed %s)", (seed) => {
  const all = ["a", "b", "c", "source"];
  const topologies = {
    "share one seed list": { a: all, b: all, c: all },
    "form a chain": { a: ["b"], b: ["c"], c: ["source"] },
    "form a ring": { a: ["b"], b: ["c"], c: ["a", "source"] },
  };

  describe.each([0, 3000])("and a source that responds after %i ms", (delayMs) => {
    test.each(Object.entries(topologies))("all get its keys if they %s", (_, topology) =>
      simulateMesh(
        async (sim) => {
          await openSource(sim);
          sim.cluster.after(delayMs, sim.partition(["source"]));
          const counts = Object.entries(topology).map(([id, hosts]) => keysOnJoin(sim, id, hosts));
          expect(await Promise.all(counts)).toEqual([KEY_COUNT, KEY_COUNT, KEY_COUNT]);
        },
        { seed },
      ),
    );
  });

  test("a new cluster starts without waiting for the seed timeout", () =>
    simulateMesh(
      async (sim) => {
        const joins = Promise.all(all.map((id) => keysOnJoin(sim, id, all)));
        expect(await durationMs(sim, joins)).toBeLessThan(3000);
      },
      { seed },
    ));
});

test("a newcomer that has already written does not satisfy another newcomer", () =>
  simulateMesh(async (sim) => {
    await openSource(sim);
    sim.cluster.after(3000, sim.partition(["source"]));
    (await sim.open("a", { seeds: ["source"] })).set("early", true);
    expect(await keysOnJoin(sim, "b", ["a", "source"])).toBe(KEY_COUNT + 1);
  }));

test("an empty seed that has joined does not satisfy a newcomer whose other seed has data", () =>
  simulateMesh(async (sim) => {
    await openSource(sim);
    await (await sim.open("empty")).joined();
    sim.cluster.after(3000, sim.partition(["source"]));
    expect(await keysOnJoin(sim, "a", ["empty", "source"])).toBe(KEY_COUNT);
  }));

test("a dead seed delays the join by less than a second if another seed has joined and has data", () =>
  simulateMesh(async (sim) => {
    await (await openSource(sim)).joined();
    const count = keysOnJoin(sim, "a", ["dead", "source"]);
    expect(await durationMs(sim, count)).toBeLessThan(1000);
    expect(await count).toBe(KEY_COUNT);
  }));

test.each([
  ["has no seeds", []],
  ["is one of its own seeds", ["a", "dead"]],
  ["reaches only an empty seed", ["empty", "dead"]],
])("a node that %s joins after seedTimeoutMs", (_, hosts) =>
  simulateMesh(async (sim) => {
    await sim.open("empty");
    const mesh = await sim.open("a", { seeds: hosts, seedTimeoutMs: 2000 });
    expect(await durationMs(sim, mesh.joined())).toBeCloseTo(2000, -3);
  }),
);

test("a node that is not a seed waits until a seed starts", () =>
  simulateMesh(async (sim) => {
    await (await openSource(sim)).close();
    const count = keysOnJoin(sim, "a", ["source"]);
    expect(await isPendingAfter(sim, 60_000, count)).toBe(true);
    await sim.open("source", { dir: DIR });
    expect(await count).toBe(KEY_COUNT);
  }));

test.each(["is killed", "leaves", "restarts"])(
  "a newcomer gets all keys if its source %s during the transfer",
  (fault) =>
    simulateMesh(async (sim) => {
      const source = await openSource(sim);
      await keysOnJoin(sim, "other", ["source"]);
      limitBandwidth(sim, "a", 50_000);
      const receivedBytes = countBytes(sim, "a");
      const count = keysOnJoin(sim, "a", ["source"]);
      await sim.until(() => receivedBytes() > 80_000);
      if (fault === "leaves") await source.close();
      else sim.kill("source");
      expect(await isPendingAfter(sim, 0, count)).toBe(true);
      sim.heal();
      if (fault === "restarts") await sim.open("source", { dir: DIR });
      expect(await durationMs(sim, count)).toBeLessThan(15_000);
      expect(await count).toBe(KEY_COUNT);
    }),
);

test("a newcomer downloads the state only once, although four peers have it", () =>
  simulateMesh(
    async (sim) => {
      const ids = ["a", "b", "c", "d"] as const;
      const [a] = await sim.openAll(ids);
      fill(a, KEY_COUNT, VALUE_BYTES);
      await sim.sleep(10_000);
      const receivedBytes = countBytes(sim, "e");
      const count = keysOnJoin(sim, "e", ids);
      expect(await durationMs(sim, count)).toBeLessThan(2000);
      expect(await count).toBe(KEY_COUNT);
      await sim.sleep(5000);
      expect(receivedBytes()).toBeLessThan(1.5 * KEY_COUNT * VALUE_BYTES);
    },
    { latencyMs: 50, latencyJitterMs: 0 },
  ));

test("a seed does not start an empty mesh while a live peer's replies are being dropped", () =>
  simulateMesh(async (sim) => {
    fill(await sim.open("source"), 20, VALUE_BYTES);
    sim.drop(({ bytes }) => bytes.length > 400);
    const mesh = await sim.open("a", { seeds: ["source", "a"] });
    expect(await isPendingAfter(sim, 30_000, mesh.joined())).toBe(true);
    sim.heal();
    await mesh.joined();
    expect(mesh.status().keyCount).toBe(20);
  }));

test.each([
  ["has written a key", false, 200],
  ["has deleted its only key", true, 3000],
])("an isolated seed that %s does not hide a slower seed's data", (_, deletes, delayMs) =>
  simulateMesh(async (sim) => {
    await openSource(sim);
    const isolated = await sim.open("isolated");
    await isolated.joined();
    isolated.map("other").set("key", 1);
    if (deletes) isolated.map("other").delete("key");
    sim.cluster.after(delayMs, sim.partition(["source"]));
    expect(await keysOnJoin(sim, "a", ["isolated", "source"])).toBe(KEY_COUNT);
  }),
);

test.runIf(IS_LONG)("a newcomer does not start a timer for each member that it discovers", () =>
  simulateMesh(async (sim) => {
    const ids = Array.from({ length: 30 }, (_, i) => `n${i}`);
    await sim.openAll(ids, { seeds: ["n0"] });
    const newcomer = await sim.open("newcomer", { seeds: ["n0"] });
    // Each check of the join progress runs from a timer and scans the member list, so one timer
    // per member would mean quadratic work.
    const pendingTimers: number[] = [];
    newcomer.on("peer", () => pendingTimers.push(sim.process("newcomer").usage.timers));
    await sim.until(() => pendingTimers.length === ids.length);
    expect(Math.max(...pendingTimers)).toBeLessThan(ids.length);
  }),
);

test("a node joins a running mesh at once even if the mesh is empty", () =>
  simulateMesh(async (sim) => {
    await (await sim.open("a")).joined();
    const startMs = sim.nowMs();
    await (await sim.open("b", { seeds: ["a"] })).joined();
    expect(sim.nowMs() - startMs).toBeLessThan(100);
  }));

describe("when all nodes start together", () => {
  test("a node waits for a member with data that only its seed knows so far", () =>
    simulateMesh(
      async (sim) => {
        const old = await sim.open("d", { dir: DIR });
        old.set("x", 1);
        await old.close();
        await sim.open("m", { seeds: ["m"] });
        const mesh = await sim.open("n", { seeds: ["m"] });
        await sim.sleep(200);
        await sim.open("d", { dir: DIR, seeds: ["m"] });
        await mesh.joined();
        expect(mesh.get("x")).toBe(1);
      },
      { latencyMs: 150, seed: "1" },
    ));

  test("one broken link between two live members does not keep them from joining", () =>
    simulateMesh(async (sim) => {
      sim.drop(({ from, to }) => from !== "a" && to !== "a");
      const nodes = await Promise.all(["a", "b", "c"].map((id) => sim.open(id, { seeds: ["a"] })));
      const joined = Promise.all(nodes.map((mesh) => mesh.joined()));
      expect(await isPendingAfter(sim, 30_000, joined)).toBe(false);
    }));

  test("30 distant nodes join at the seed timeout, without pulling from each other", () =>
    simulateMesh(
      async (sim) => {
        const joins = Array.from({ length: 30 }, async (_, i) =>
          (await sim.open(`n${i}`, { seeds: ["n0"] })).joined(),
        );
        expect(await durationMs(sim, Promise.all(joins))).toBeLessThan(6000);
      },
      { latencyMs: 100 },
    ));
});
