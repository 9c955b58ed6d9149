/**
 * Tests that membership converges quickly and that delays or packet loss do not cause members to be
 * declared dead.
 */
import { expect, test } from "vitest";

import { seededRandom } from "../../../lib/random.ts";
import type { MemberStatus, Mesh } from "../../../mesh/mod.ts";
import { byTier, runs, seeds } from "../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import {
  areConnected,
  createMemoryNetwork,
  openWithTransport,
  recordEvents,
} from "./membership_helpers.ts";

/** Pauses a node, resumes it, and gives it two seconds to catch up. */
async function stall(sim: MeshSimulation, id: string, durationMs: number): Promise<void> {
  sim.process(id).pause();
  await sim.sleep(durationMs);
  sim.process(id).resume();
  await sim.sleep(2000);
}

function openNodes(sim: MeshSimulation, count: number, first = 0): Promise<Mesh[]> {
  return Promise.all(
    Array.from({ length: count }, (_, i) => sim.open(`n${first + i}`, { seeds: ["n0"] })),
  );
}

/** Starts a seed with data, so that each other node joins after one sync. */
async function startSeed(sim: MeshSimulation): Promise<Mesh> {
  const seed = await sim.open("n0");
  seed.set("x", 1);
  await seed.joined();
  return seed;
}

async function startMesh(sim: MeshSimulation, count: number): Promise<Mesh[]> {
  return growMesh(sim, await startSeed(sim), count);
}

async function growMesh(sim: MeshSimulation, seed: Mesh, count: number): Promise<Mesh[]> {
  const nodes = [seed, ...(await openNodes(sim, count - 1, 1))];
  await sim.until(() => areConnected(nodes), 10_000);
  return nodes;
}

/** Returns the bytes that an idle node sends in two minutes. */
function measureBytesPerNode(count: number): Promise<number> {
  return simulateMesh(async (sim) => {
    const usages = (await startMesh(sim, count)).map(({ id }) => sim.process(id).usage);
    const bytesSent = (): number => usages.reduce((sum, usage) => sum + usage.bytesSent, 0);
    await sim.sleep(10_000);
    const before = bytesSent();
    await sim.sleep(120_000);
    return (bytesSent() - before) / count;
  });
}

test("members discover each other through a single seed peer", () =>
  simulateMesh(async (sim) => {
    const nodes = await openNodes(sim, 10);
    const events = recordEvents(nodes[3]!);
    await sim.until(() => areConnected(nodes));
    expect(events.filter((event) => event.endsWith("joined"))).toHaveLength(9);
  }));

for (const [rows, tier] of byTier<[deaths: number, count: number, maxMs: number, seeds: string[]]>(
  [
    [1, 10, 10_000, seeds(3, 1000)],
    [2, 3, 10_000, seeds(3, 1000)],
    [3, 5, 13_000, seeds(3, 1000)],
    [9, 10, 25_000, seeds(3, 1000)],
  ],
  [[1, runs(30, 100), 15_000, seeds(1, 50)]],
))
  test.each(rows)(
    "detects the failure of %i of %i members within %i ms",
    tier,
    async (deaths, count, maxMs, all) => {
      for (const seed of all) {
        const measureDetectionMs = async (sim: MeshSimulation): Promise<number> => {
          const first = await startSeed(sim);
          const openedAtMs = sim.nowMs();
          const nodes = await growMesh(sim, first, count);
          // A node that was slow to find its peers gives its seed more time for the next 30 seconds.
          if (sim.nowMs() - openedAtMs > 250) await sim.sleep(30_000);
          await sim.sleep(2000 + 2000 * seededRandom(seed)());
          const dead = nodes.splice(0, deaths);
          const logs = nodes.map(recordEvents);
          const startMs = sim.nowMs();
          for (const { id } of dead) sim.kill(id);
          await sim.until(() =>
            logs.every((log) => dead.every(({ id }) => log.includes(`${id} failed`))),
          );
          return sim.nowMs() - startMs;
        };
        expect(
          await simulateMesh(measureDetectionMs, { seed }),
          `seed ${seed}`,
        ).toBeLessThanOrEqual(maxMs);
      }
    },
  );

for (const [rows, tier] of byTier([20], [50]))
  test.each(rows)(
    "all of %i members suspect a crashed one at once, and give it the full timeout",
    tier,
    (count) =>
      simulateMesh(async (sim) => {
        const [crashed, ...survivors] = await startMesh(sim, count);
        await sim.sleep(10_000);
        const countSeeing = (status: MemberStatus): number =>
          survivors.filter(({ peers }) => peers.some((peer) => peer.status === status)).length;
        const failures = survivors.map(recordEvents);
        sim.kill(crashed!.id);
        await sim.until(() => countSeeing("suspect") > 0);
        // This is also memberlist's minimum timeout.
        await sim.sleep(4000 * Math.log10(count) - 100);
        expect(failures.flat()).toEqual([]);
        await sim.sleep(200);
        expect(countSeeing("dead")).toBe(count - 1);
      }),
  );

// All nodes share one heap, and each holds about 5 kB per member. 1,000 nodes would exceed Node's
// default heap limit.
for (const [rows, tier] of byTier([20], [runs(50, 500)]))
  test.each(rows)("%i nodes that join at once discover each other within 10 s", tier, (count) =>
    simulateMesh(async (sim) => {
      expect(areConnected(await startMesh(sim, count))).toBe(true);
    }),
  );

test.each([runs(20, 50)])(
  "idle traffic per node grows at most 1.5x from 5 to %i nodes",
  async (size) => {
    expect((await measureBytesPerNode(size)) / (await measureBytesPerNode(5))).toBeLessThanOrEqual(
      1.5,
    );
  },
);

const NODE_COUNT = runs(20, 100);

test(`${NODE_COUNT} nodes rediscover each other within 10 s of a simultaneous restart`, () =>
  simulateMesh(async (sim) => {
    for (const { id } of await startMesh(sim, NODE_COUNT)) sim.kill(id);
    const startMs = sim.nowMs();
    const restarted = await openNodes(sim, NODE_COUNT);
    await sim.until(() => areConnected(restarted));
    expect(sim.nowMs() - startMs).toBeLessThan(10_000);
  }));

test("all members are notified within a second when a node leaves gracefully", () =>
  simulateMesh(async (sim) => {
    const [leaving, ...others] = await startMesh(sim, 5);
    const logs = others.map(recordEvents);
    await Promise.all([leaving!.close(), sim.sleep(1000)]);
    expect(logs).toEqual(others.map(() => ["n0 left"]));
  }));

test.each(seeds(1, 20))(
  `${NODE_COUNT} nodes report no failures when half of all packets are lost (seed %s)`,
  (seed) =>
    simulateMesh(
      async (sim) => {
        const logs = (await startMesh(sim, NODE_COUNT)).map(recordEvents);
        const random = seededRandom(seed);
        sim.drop(() => random() < 0.5);
        await sim.sleep(30_000);
        expect(logs.flat()).toEqual([]);
      },
      { seed },
    ),
);

test("a suspect is not declared dead as long as retransmitted messages arrive", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    let isLossy = false;
    const open = (id: string): Promise<Mesh> => {
      const transport = network.transport(id);
      const send = transport.send.bind(transport);
      transport.send = (to, bytes, options) =>
        isLossy && options?.unreliable ? Promise.resolve() : send(to, bytes, options);
      return openWithTransport(sim, { id, peers: ["a"], transport });
    };
    const nodes = await Promise.all(["a", "b", "c", "d", "e"].map(open));
    await sim.until(() => areConnected(nodes));
    const logs = nodes.map(recordEvents);
    isLossy = true;
    await sim.until(() => nodes[0]!.peers.some(({ status }) => status === "suspect"));
    await sim.sleep(120_000);
    expect(logs.flat()).toEqual([]);
  }));

test.each([
  [30_000, 0],
  [30_000, 3950],
  [300_000, 0],
])(
  "a node that is paused for %i ms, %i ms into a suspicion, lets the suspect refute",
  (pauseMs, ageMs) =>
    simulateMesh(async (sim) => {
      const [a] = await sim.openAll(["a", "b"]);
      await sim.sleep(35_000);
      const events = recordEvents(a);
      const heal = sim.drop(({ from }) => from === "a");
      await sim.until(() => a.peers[0]!.status === "suspect");
      await sim.sleep(ageMs);
      sim.process("a").pause();
      heal();
      await sim.sleep(pauseMs);
      sim.process("a").resume();
      await sim.sleep(20_000);
      expect(events).toEqual([]);
    }),
);

test("slow refutations extend the suspicion of a slower member, but not of a crashed one forever", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b", "c", "d", "slow", "slower"]);
    await sim.sleep(35_000);
    const events = recordEvents(a);
    // The first stall shows the overload, which raises the timeout to its maximum of 24 s.
    await stall(sim, "slow", 4000);
    await Promise.all([stall(sim, "slow", 15_000), stall(sim, "slower", 35_000)]);
    expect(events).toEqual([]);
    sim.process("slower").pause();
    for (let round = 0; round < 6; round++) await stall(sim, "slow", 15_000);
    expect(events).toEqual(["slower failed"]);
  }));

test("short stalls do not prolong the extension that one long pause gave a suspicion", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b", "c", "slow", "crashed"]);
    await sim.sleep(35_000);
    const events = recordEvents(a);
    sim.process("crashed").pause();
    await sim.until(() => a.peers.some(({ status }) => status === "suspect"));
    await stall(sim, "a", 60_000);
    for (let round = 0; round < 8; round++) await stall(sim, "slow", 3000);
    expect(events).toContain("crashed failed");
  }));

test.each([0, 120_000])(
  "reconnects within 5 s if a partition heals %i ms after detection",
  (delayMs) =>
    simulateMesh(async (sim) => {
      const nodes = await startMesh(sim, 6);
      sim.partition(["n0", "n1", "n2"]);
      await sim.until(() => nodes.every((mesh) => mesh.status().alive === 2));
      await sim.sleep(delayMs);
      const logs = nodes.map(recordEvents);
      sim.heal();
      await sim.sleep(5000);
      expect(areConnected(nodes)).toBe(true);
      expect(logs.flat().filter((event) => event.endsWith("failed"))).toEqual([]);
    }),
);

test.each([0, -3_600_000])(
  "reports a node as returned if it restarts with a clock offset of %i ms",
  (skewMs) =>
    simulateMesh(async (sim) => {
      const witness = (await startMesh(sim, 3))[2]!;
      const events = recordEvents(witness);
      sim.kill("n1");
      sim.host("n1").clockSkewMs = skewMs;
      const restarted = await sim.open("n1", { seeds: ["n0"] });
      restarted.set("online", true, { ephemeral: true });
      await sim.sleep(3000);
      expect(events).toEqual(["n1 returned"]);
      expect([witness.status().alive, witness.get("online")]).toEqual([2, true]);
    }),
);

test("a closed node emits no further membership events", () =>
  simulateMesh(
    async (sim) => {
      const [mesh] = await startMesh(sim, 3);
      await sim.sleep(5000);
      const events = recordEvents(mesh!);
      await mesh!.close();
      await sim.sleep(60_000);
      expect(events).toEqual([]);
    },
    // High latency ensures that a probe is outstanding when the node closes.
    { latencyMs: 400 },
  ));

test("a suspicion that began during a brief overload ends soon after the overload", () =>
  simulateMesh(async (sim) => {
    // This node is too slow to confirm the suspicion, so only the timer of `a` can end it.
    await sim.open("bystander", { probeIntervalMs: 3_600_000 });
    const [a] = await sim.openAll(["a", "victim"], { seeds: ["bystander", "a"] });
    await sim.sleep(5000);
    const copies = [{ delayMs: 3000, bytes: undefined, toSender: false }];
    sim.cluster.network.inject({ decide: () => ({ kind: "deliver", firings: [], copies }) });
    await sim.sleep(120_000);
    sim.kill("victim");
    const status = (): MemberStatus => a.peers.find(({ id }) => id === "victim")!.status;
    await sim.until(() => status() === "suspect", 120_000);
    sim.heal();
    await sim.sleep(30_000);
    expect(status()).toBe("dead");
  }));

test("a seed that falls silent for 15 s while the mesh forms slowly is not declared dead", () =>
  simulateMesh(
    async (sim) => {
      const logs = (await startMesh(sim, 10)).slice(1).map(recordEvents);
      sim.partition(["n0"]);
      await sim.sleep(15_000);
      expect(logs.flat()).toEqual([]);
      await sim.sleep(20_000);
      expect(logs.flat()).toEqual(logs.map(() => "n0 failed"));
    },
    { latencyMs: 100 },
  ));

test("late acks keep members from being declared dead as a link becomes congested", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    await simulateMesh(
      async (sim) => {
        const logs = (await sim.openAll(["a", "b", "c"])).map(recordEvents);
        await sim.sleep(2000);
        const random = seededRandom(String(seed));
        let load = 0;
        const delayMs = (): number => (random() < 0.7 ? load * 10_000 * random() : 0);
        sim.cluster.network.inject({
          decide: () => ({
            kind: "deliver",
            firings: [],
            copies:
              random() < 0.5 * load
                ? []
                : [{ delayMs: delayMs(), bytes: undefined, toSender: false }],
          }),
        });
        for (; load < 1; load += 0.25) await sim.sleep(3000);
        await sim.sleep(60_000);
        expect(logs.flat(), `seed ${seed}`).toEqual([]);
      },
      { seed: String(seed) },
    );
  }
});

test("a node that has just stalled expects its peer to stall too", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    await sim.sleep(35_000);
    const events = recordEvents(a);
    await Promise.all([stall(sim, "a", 3000), stall(sim, "b", 15_000)]);
    expect(events).toEqual([]);
  }));

test.each(["4", "6", "9"])(
  "suspects get time to refute when a partition and a slowdown end together (seed %s)",
  (seed) =>
    simulateMesh(
      async (sim) => {
        const nodes = await sim.openAll(["n0", "n1", "n2", "n3", "n4"]);
        await sim.sleep(35_000);
        const copies = [{ delayMs: 3000, bytes: undefined, toSender: false }];
        sim.cluster.network.inject({ decide: () => ({ kind: "deliver", firings: [], copies }) });
        await sim.sleep(90_000);
        const logs = nodes.map(recordEvents);
        sim.partition(["n0"]);
        await sim.sleep(60_000);
        sim.heal();
        await sim.sleep(10_000);
        expect(logs.flat()).toEqual([]);
      },
      { seed },
    ),
);
