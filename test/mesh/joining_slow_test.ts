/** Tests when `joined()` resolves, and that the node has the existing data by then. */
import { describe, expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { seeds } from "../support/runs.ts";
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

test("a node without seeds has joined at once", () =>
  simulateMesh(async (sim) => {
    expect((await sim.open("a")).status().join).toEqual({ state: "joined" });
  }));

test.each([
  ["is its only seed", ["a"], {}],
  ["expects one node", ["a", "dead"], { bootstrapExpect: 1 }],
  ["expects one node and is not a seed", ["dead"], { bootstrapExpect: 1 }],
  ["reaches only an empty seed that has joined", ["empty", "dead"], {}],
])("a node that %s joins after seedTimeoutMs", (_, hosts, options) =>
  simulateMesh(async (sim) => {
    await sim.open("empty");
    const mesh = await sim.open("a", { seeds: hosts, seedTimeoutMs: 2000, ...options });
    expect(await durationMs(sim, mesh.joined())).toBeCloseTo(2000, -3);
  }),
);

describe("a silent seed", () => {
  const chain = Object.fromEntries(
    Array.from({ length: 20 }, (_, i) => [`n${i}`, [i < 3 ? `n${i + 1}` : "n0"]]),
  );

  test.each<[string, Record<string, string[]>]>([
    ["a node that is its own seed", { a: ["a", "source"] }],
    ["two new nodes", { a: ["a", "b", "source"], b: ["a", "b", "source"] }],
    ["a node that knows it only through a peer", { a: ["b"], b: ["a", "source"] }],
    ["20 nodes that know it only through a chain", { ...chain, n3: ["source"] }],
  ])("keeps %s from starting an empty mesh", (_, topology) =>
    simulateMesh(async (sim) => {
      await openSource(sim);
      sim.partition(["source"]);
      const counts = Object.entries(topology).map(([id, hosts]) => keysOnJoin(sim, id, hosts));
      expect(await isPendingAfter(sim, 40_000, Promise.race(counts))).toBe(true);
      expect(sim.cluster.warnings.map(({ message }) => message)).toContainEqual(
        expect.stringMatching(
          `${sim.address("source")} may hold the data.*set \`bootstrapExpect\``,
        ),
      );
      sim.heal();
      expect(await durationMs(sim, Promise.all(counts))).toBeLessThan(5000);
      expect(new Set(await Promise.all(counts))).toEqual(new Set([KEY_COUNT]));
    }),
  );

  test("does not keep waiting nodes from joining one that sets bootstrapExpect", () =>
    simulateMesh(async (sim) => {
      const hosts = ["a", "b", "c"];
      const waiting = await sim.open("b", { seeds: hosts });
      await sim.sleep(10_000);
      const first = await sim.open("a", { seeds: hosts, bootstrapExpect: 2 });
      expect(await durationMs(sim, Promise.all([first.joined(), waiting.joined()]))).toBeLessThan(
        6000,
      );
    }));

  test("stops counting once DNS no longer lists it", () =>
    simulateMesh(async (sim) => {
      const { dns } = sim.cluster;
      const ips = ["a", "b"].map((name) => sim.host(name).ip);
      dns.set("service.test", [...ips, sim.host("gone").ip]);
      const open = (name: string) => sim.open(name, { peers: ["service.test:7946"] });
      const joins = [await open("a"), await open("b")].map((mesh) => mesh.joined());
      expect(await isPendingAfter(sim, 40_000, Promise.race(joins))).toBe(true);
      dns.set("service.test", ips);
      expect(await durationMs(sim, Promise.all(joins))).toBeLessThan(10_000);
    }));
});

test("bootstrapExpect holds back a new mesh until that many nodes are live", () =>
  simulateMesh(async (sim) => {
    const open = (id: string): Promise<Mesh> => sim.open(id, { seeds: ["a"], bootstrapExpect: 3 });
    const early = [await open("a"), await open("b")];
    await sim.sleep(30_000);
    for (const mesh of early) expect(mesh.status().join).toMatchObject({ reason: "too-few-nodes" });
    const joins = [...early, await open("c")].map((mesh) => mesh.joined());
    expect(await durationMs(sim, Promise.all(joins))).toBeLessThan(2000);
  }));

test.each([
  ["the default options", {}],
  ["bootstrapExpect", { bootstrapExpect: 1 }],
])("a pause right after open() uses up no timeout, with %s", (_, options) =>
  simulateMesh(async (sim) => {
    await openSource(sim);
    const heal = sim.partition(["source"]);
    const mesh = await sim.open("a", { seeds: ["source", "a"], ...options });
    sim.process("a").pause();
    await sim.sleep(60_000);
    sim.process("a").resume();
    sim.cluster.after(2000, heal);
    await mesh.joined();
    expect(mesh.size).toBe(KEY_COUNT);
  }),
);

test("join() resolves with the data of the seed", () =>
  simulateMesh(async (sim) => {
    await openSource(sim);
    const mesh = await sim.open("a");
    await mesh.join([sim.address("source")]);
    expect(mesh.size).toBe(KEY_COUNT);
  }));

// A round trip of more than half a second counts as an overload.
test.each(seeds(3, 50).flatMap((seed) => [1, 400].map((latencyMs) => [latencyMs, seed] as const)))(
  "every node lists those whose joined() has resolved, at a latency of %i ms (seed %s)",
  (latencyMs, seed) =>
    simulateMesh(
      async (sim) => {
        const names = ["a", "b", "c", "d"];
        const joined: Mesh[] = await sim.openAll(names);
        await sim.sleep(10_000);
        const joins = names.map(async (name) => {
          const mesh = await sim.open(`new-${name}`, { seeds: [name] });
          await mesh.joined();
          for (const other of joined) {
            expect(other.send(mesh.id, "topic", 1).queued).toBe(1);
            expect(mesh.send(other.id, "topic", 1).queued).toBe(1);
          }
          joined.push(mesh);
        });
        await Promise.all(joins);
      },
      { seed, latencyMs, latencyJitterMs: 20 },
    ),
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

test("a newcomer does not start a timer for each member that it discovers", () =>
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
  }));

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
