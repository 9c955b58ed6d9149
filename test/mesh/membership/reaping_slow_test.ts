/** Tests that failed and departed members are forgotten, and are found again if they return. */
import { expect, test } from "vitest";

import type { Mesh } from "../../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import {
  areConnected,
  createMemoryNetwork,
  openWithTransport,
  recordEvents,
} from "./membership_helpers.ts";

const MINUTE_MS = 60_000;
const REAP_SOON = { reapTimeoutMs: MINUTE_MS };

function statusOf(mesh: Mesh, id: string): string | undefined {
  return mesh.peers.find((peer) => peer.id === id)?.status;
}

/** Starts a mesh whose only seed has left, so that seeds cannot heal a partition. */
async function startWithoutSeeds(sim: MeshSimulation, ids: readonly string[]): Promise<Mesh[]> {
  const [seed, ...nodes] = await sim.openAll(["seed", ...ids], { ...REAP_SOON, seeds: ["seed"] });
  await seed.close();
  return nodes;
}

/** Lets a node join through `seed`, then kills it and waits until `seed` has noticed. */
async function joinAndFail(sim: MeshSimulation, id: string, seed: Mesh): Promise<void> {
  await sim.open(id, { ...REAP_SOON, seeds: [seed.id] });
  await sim.sleep(1000);
  sim.kill(id);
  await sim.until(() => statusOf(seed, id) === "dead");
}

test("reaps failed and departed members after ten minutes by default", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b", "c"], { seeds: ["a"], dir: "/data" });
    await b.close();
    sim.kill("c");
    await sim.sleep(9.9 * MINUTE_MS);
    expect([statusOf(a, "b"), statusOf(a, "c")]).toEqual(["left", "dead"]);
    await sim.sleep(0.5 * MINUTE_MS);
    expect(a.peers).toEqual([]);
  }));

test.each(["suspect", "dead"])(
  "gossip does not restore a member that was removed while %s",
  (status) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b", "c"]);
      const events = recordEvents(a);
      sim.kill("c");
      await sim.until(() => statusOf(a, "c") === status && statusOf(b, "c") === status);
      expect([a.removeMember("c"), a.removeMember("c")]).toEqual([true, false]);
      await sim.sleep(2 * MINUTE_MS);
      expect([statusOf(a, "c"), statusOf(b, "c")]).toEqual([undefined, "dead"]);
      expect(events).toEqual(["c failed"]);
    }),
);

test("a newcomer does not inherit dead members", () =>
  simulateMesh(async (sim) => {
    await joinAndFail(sim, "dead", await sim.open("a"));
    const b = await sim.open("b", { seeds: ["a"] });
    await sim.sleep(MINUTE_MS);
    expect(b.peers.map(({ id }) => id)).toEqual(["a"]);
  }));

test("a reaped member that a stale peer reports as alive is reaped again", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b", "c"], REAP_SOON);
    sim.partition(["b"]);
    sim.process("b").pause();
    sim.kill("c");
    await sim.until(() => a.peers.length === 0, 2 * MINUTE_MS);
    const events = recordEvents(a);
    sim.heal();
    await sim.sleep(2000);
    sim.process("b").resume();
    await sim.sleep(2 * MINUTE_MS);
    expect(events).toEqual(["b joined", "c joined", "c failed"]);
    expect([a.peers.length, b.peers.length]).toEqual([1, 1]);
  }));

test("data flows both ways after only one side has reaped the other", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { seeds: ["a"] });
    b.set("online", true, { ephemeral: true });
    await sim.until(() => a.get("online") === true);
    sim.partition(["a"]);
    await sim.sleep(MINUTE_MS);
    expect([a.removeMember("b"), a.get("online")]).toEqual([true, undefined]);
    a.set("x", 1);
    sim.heal();
    await sim.sleep(10_000);
    expect([a.get("online"), b.get("x")]).toEqual([true, 1]);
  }));

test.each([10_000, 5 * MINUTE_MS])(
  "finds a seedless node that restarts %i ms after leaving",
  (delayMs) =>
    simulateMesh(
      async (sim) => {
        const [a, b] = await startWithoutSeeds(sim, ["a", "b"]);
        await sim.sleep(5000);
        await b!.close();
        await sim.sleep(delayMs);
        const restarted = await sim.open("b");
        await sim.sleep(30_000);
        expect(areConnected([a!, restarted])).toBe(true);
      },
      { latencyMs: 150 },
    ),
);

test("reaped members reconnect after partition(), which does not block handshakes", () =>
  simulateMesh(async (sim) => {
    const nodes = await startWithoutSeeds(sim, ["a", "b"]);
    nodes[0]!.partition("all");
    await sim.sleep(5 * MINUTE_MS);
    expect(nodes.flatMap(({ peers }) => peers)).toEqual([]);
    nodes[0]!.partition([]);
    await sim.until(() => areConnected(nodes), 5000);
  }));

test("reaped members reconnect over a transport that routes by ID", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    const nodes = await Promise.all(
      ["a", "b", "seed"].map((id) =>
        openWithTransport(sim, {
          ...REAP_SOON,
          id,
          peers: ["seed"],
          transport: network.transport(id),
        }),
      ),
    );
    await sim.until(() => areConnected(nodes));
    await nodes.pop()!.close();
    nodes[0]!.partition("all");
    await sim.sleep(2 * MINUTE_MS);
    expect(nodes.flatMap(({ peers }) => peers)).toEqual([]);
    nodes[0]!.partition([]);
    await sim.until(() => areConnected(nodes));
  }));

// A node retries one member that started before it and one that started after it, so each of these
// two age groups costs 30 datagrams per minute while it is listed, and 12 once it has been reaped.
test.each([
  { older: 0, younger: 1, ageGroups: 1 },
  { older: 0, younger: 10, ageGroups: 1 },
  { older: 5, younger: 5, ageGroups: 2 },
])("contacts $older older and $younger younger dead members at a constant rate", (members) =>
  simulateMesh(async (sim) => {
    const older = Array.from({ length: members.older }, (_, i) => `older${i}`);
    const younger = Array.from({ length: members.younger }, (_, i) => `younger${i}`);
    for (const id of [...older, "a", ...younger]) {
      await sim.open(id, { seeds: id === "a" ? [] : ["a"] });
      // Nodes that start in the same millisecond would fall into either age group at random.
      await sim.sleep(10);
    }
    await sim.sleep(10_000);
    for (const id of [...older, ...younger]) sim.kill(id);
    const { usage } = sim.process("a");
    // The first measurement is taken before the members are reaped, and the second afterward.
    for (const perAgeGroup of [30, 12]) {
      const datagramsPerMinute = perAgeGroup * members.ageGroups;
      await sim.sleep(6 * MINUTE_MS);
      const before = { ...usage };
      await sim.sleep(MINUTE_MS);
      expect(usage.datagramsSent - before.datagramsSent).toBeLessThanOrEqual(
        datagramsPerMinute + 1,
      );
      expect(usage.datagramsSent - before.datagramsSent).toBeGreaterThan(datagramsPerMinute - 2);
      expect(usage.bytesSent - before.bytesSent).toBeLessThan(150 * datagramsPerMinute);
      expect(usage.timers).toBeLessThan(10);
    }
  }),
);
