/** Tests that partitions heal quickly, without false deaths and without adopting strangers. */
import { describe, expect, test } from "vitest";

import { seededRandom } from "../../../lib/random.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import { runs, seeds } from "../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { areConnected, recordEvents } from "./membership_helpers.ts";

/** Starts isolating the given hosts, and returns a function that ends the isolation. */
type Isolate = (sim: MeshSimulation, ids: readonly string[]) => () => void;

const ISOLATIONS: Record<string, Isolate> = {
  "a partition": (sim, ids) => sim.partition(ids),
  "inbound loss": (sim, ids) => sim.drop(({ from, to }) => ids.includes(to) && !ids.includes(from)),
  "outbound loss": (sim, ids) =>
    sim.drop(({ from, to }) => ids.includes(from) && !ids.includes(to)),
  "a pause": (sim, ids) => {
    for (const id of ids) sim.process(id).pause();
    return () => {
      for (const id of ids) sim.process(id).resume();
    };
  },
};

/** Number of nodes that fail together in {@linkcode churn}. */
const BATCH_SIZE = 2;

/** Lets `count` nodes join through `seed` and fail. Their names start with `prefix`. */
async function churn(
  sim: MeshSimulation,
  seed: Mesh,
  prefix: string,
  count: number,
): Promise<void> {
  for (let first = 0; first < count; first += BATCH_SIZE) {
    const ids = Array.from({ length: BATCH_SIZE }, (_, i) => `${prefix}${first + i}`);
    await Promise.all(ids.map((id) => sim.open(id, { seeds: [seed.id] })));
    await sim.sleep(100);
    for (const id of ids) sim.kill(id);
    await sim.sleep(6000);
  }
  await sim.sleep(30_000);
}

describe.each(Object.entries(ISOLATIONS))("after %s", (_, isolate) => {
  test.each([
    [1, runs(5, 10), 60_000],
    [1, runs(5, 10), 37_000],
    [4, 10, 6500],
    [2, 5, 30_000],
    [runs(1, 14), runs(3, 30), 20_000],
  ])(
    "of %i of %i nodes for %i ms, no healthy node is declared dead",
    async (count, size, forMs) => {
      for (const seed of seeds(1, 25)) {
        const recordFalseDeaths = async (sim: MeshSimulation): Promise<string[]> => {
          const ids = Array.from({ length: size }, (__, i) => `n${i}`);
          const nodes = await sim.openAll(ids, { seeds: ["n0"] });
          await sim.sleep(3000 + 10_000 * seededRandom(seed)());
          const away = ids.slice(-count);
          const falseDeaths: string[] = [];
          for (const mesh of nodes)
            mesh.on("peer", ({ id, kind }) => {
              if (kind === "failed" && away.includes(id) === away.includes(mesh.id))
                falseDeaths.push(`${id} according to ${mesh.id}`);
            });
          const end = isolate(sim, away);
          await sim.sleep(forMs);
          end();
          await sim.until(() => areConnected(nodes), 10_000);
          await sim.sleep(10_000);
          return falseDeaths;
        };
        const falseDeaths = await simulateMesh(recordFalseDeaths, { seed, latencyMs: 100 });
        expect(falseDeaths, `seed ${seed}`).toEqual([]);
      }
    },
  );
});

const DEATHS = runs(40, 400);

test.each([
  ["still listed", 36_000_000, 10_000],
  ["reaped", 20_000, 20_000],
])(
  `a partition heals without seeds when ${3 * DEATHS} dead members are %s`,
  (_, reapTimeoutMs, healMsMax) =>
    simulateMesh(async (sim) => {
      const [seed, a, b] = await sim.openAll(["seed", "a", "b"], {
        seeds: ["seed"],
        reapTimeoutMs,
      });
      await sim.sleep(1000);
      await seed.close();
      await churn(sim, a, "before", DEATHS);
      sim.drop(({ from, to }) => from[0] !== to[0]);
      await Promise.all([churn(sim, a, "a", DEATHS), churn(sim, b, "b", DEATHS)]);
      await sim.until(() => a.status().alive + b.status().alive === 0);
      sim.heal();
      await sim.sleep(healMsMax);
      expect(areConnected([a, b])).toBe(true);
    }),
);

test.each([0, 20_000, 2000, 120_000, 700_000])(
  "does not adopt an unrelated mesh that takes over a member's address %i ms after its death",
  (delayMs) =>
    simulateMesh(async (sim) => {
      const keys = [new Uint8Array(32).fill(7)];
      const [shop] = await sim.openAll(["a", "b"], { seeds: ["a"], keys });
      shop.set("database", "shop");
      await sim.sleep(3000);
      const events = recordEvents(shop);
      sim.kill("b");
      await sim.sleep(delayMs);
      const blog = await sim.open("b", { id: "blog", keys });
      blog.set("database", "blog");
      await sim.sleep(60_000);
      expect([shop.get("database"), events, blog.peers]).toEqual(["shop", ["b failed"], []]);
    }),
);

test.each(seeds(1, 6))(
  "suspicions by many members that cannot hear a minority cause no false death in it (seed %s)",
  (seed) =>
    simulateMesh(
      async (sim) => {
        const ids = Array.from({ length: 36 }, (_, index) => `n${index}`);
        const nodes = await sim.openAll(ids, { seeds: ["n0"] });
        await sim.sleep(10_000);
        const minority = ids.slice(0, 16);
        const logs = nodes.slice(0, 16).map(recordEvents);
        ISOLATIONS["outbound loss"]!(sim, minority);
        await sim.sleep(25_000);
        expect(logs.flat().filter((event) => minority.includes(event.split(" ")[0]!))).toEqual([]);
      },
      { seed },
    ),
);
