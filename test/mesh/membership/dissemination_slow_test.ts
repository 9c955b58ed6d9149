/** Tests that each write reaches each node promptly and about once. */
import { expect, test, vi } from "vitest";

import type { Mesh } from "../../../mesh/mod.ts";
import { Channel } from "../../../mesh/replication/channel.ts";
import { modelPath } from "../../support/bulk_transfer.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { fill, repeat } from "../scenarios.ts";
import { countTraffic, noise, openCluster, spreadMs } from "../traffic_helpers.ts";
import { LONG } from "../../support/runs.ts";

/** Traffic per subscriber for a 100-byte value with a Redis hash and pub/sub. */
const REDIS_BYTES = 290;

/** Lets the writers take turns, and returns the traffic per write and receiver and the worst delay. */
async function measure(
  sim: MeshSimulation,
  nodes: readonly Mesh[],
  { writers = nodes, count = 60, intervalMs = 50, valueBytes = 100 } = {},
): Promise<{ bytes: number; delayMs: number }> {
  const traffic = countTraffic(sim);
  const writes: Promise<number>[] = [];
  for (let index = 0; index < count; index++) {
    const key = String(Math.round(sim.nowMs()));
    writes.push(spreadMs(sim, writers[index % writers.length]!, nodes, key, valueBytes));
    await sim.sleep(intervalMs);
  }
  const delayMs = Math.max(...(await Promise.all(writes)));
  return { bytes: traffic() / count / (nodes.length - 1), delayMs };
}

test.each([5, 6, 20])(
  "%i nodes are quiet when idle, and receive a write once, in one hop",
  (size) =>
    simulateMesh(
      async (sim) => {
        const nodes = await openCluster(sim, size);
        const traffic = countTraffic(sim);
        await sim.sleep(4000);
        expect(traffic() / 4 / size).toBeLessThan(600);
        // The first writes may need handshakes.
        expect((await measure(sim, nodes, { count: size })).delayMs).toBeLessThan(100);
        const { bytes, delayMs } = await measure(sim, nodes);
        expect(bytes).toBeLessThan(1.2 * REDIS_BYTES);
        expect(delayMs).toBeLessThan(2.5);
      },
      { latencyMs: 1 },
    ),
);

test("sustained single writes are batched", () =>
  simulateMesh(async (sim) => {
    const nodes = await openCluster(sim, 2);
    const { bytes, delayMs } = await measure(sim, nodes, {
      writers: nodes.slice(1),
      count: 500,
      intervalMs: 1,
    });
    expect(bytes).toBeLessThan(180);
    expect(delayMs).toBeLessThan(10);
  }));

test.each([
  { name: "a round trip of 200 ms", roundTripMs: 200 },
  { name: "a round trip of 200 ms and reordering", roundTripMs: 200, jitterMs: 30 },
  { name: "a busy receiver", roundTripMs: 2, stallMs: 150 },
  { name: "a saturated link", roundTripMs: 20, megabitsPerSecond: 0.6 },
])("concurrent writes in flight are not sent again with $name", (path) =>
  simulateMesh(async (sim) => {
    modelPath(sim, path);
    const nodes = await sim.openAll(["a", "b", "c", "sink"]);
    await sim.sleep(7000);
    using replyToPull = vi.spyOn(Channel.prototype, "offer");
    const { bytes } = await measure(sim, nodes, { count: 150, intervalMs: 40, valueBytes: 4000 });
    expect(replyToPull.mock.calls.length).toBe(0);
    // This includes headers, probes and the transport's own retransmissions.
    expect(bytes / 4000).toBeLessThan(1.4);
  }),
);

test("a write whose author has crashed spreads although digests never match", () =>
  simulateMesh(
    async (sim) => {
      const [a, b, c, d] = await sim.openAll(["a", "b", "c", "d"]);
      for (const node of [c, d]) repeat(sim, 20, () => node.set(node.id, sim.nowMs()));
      await sim.sleep(5000);
      a.partition(["c", "d"]);
      await spreadMs(sim, a, [b], "key");
      sim.kill("a");
      const hasSpread = (): boolean => [c, d].every((node) => node.get("key") !== undefined);
      expect(await sim.cluster.until(hasSpread, 15_000)).toBe(true);
    },
    { latencyMs: 30 },
  ));

test("a suspected interior node of the tree does not delay its children", () =>
  simulateMesh(async (sim) => {
    const [root, interior, ...others] = await openCluster(sim, 7, { fanout: 2 });
    sim.kill(interior!.id);
    await sim.until(() => root!.peers.some(({ status }) => status === "suspect"));
    expect(await spreadMs(sim, root!, others, "key")).toBeLessThan(20);
  }));

test("overwrites do not pile up for a suspected peer", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    sim.partition(["a"]);
    await sim.until(() => a.peers[0]!.status === "suspect");
    for (let index = 0; index < 100; index++) {
      a.set("key", noise(index, 1000));
      await sim.sleep(10);
    }
    sim.heal();
    const traffic = countTraffic(sim);
    await spreadMs(sim, a, [b], "last");
    expect(traffic()).toBeLessThan(15_000);
  }));

test("80 nodes that download from one seed at the same time do not time out", LONG, () =>
  simulateMesh(async (sim) => {
    const seed = await sim.open("seed");
    await seed.joined();
    fill(seed, 40, 1000);
    // Traffic between the newcomers would only slow the test down.
    sim.drop(({ from, to }) => from !== "seed" && to !== "seed");
    const nodes = await Promise.all(
      Array.from({ length: 80 }, (_, index) => sim.open(`n${index}`, { seeds: ["seed"] })),
    );
    await sim.sleep(2000);
    // The downloads are over. Only the acknowledgments of the other newcomers, which are dropped, remain.
    for (const node of nodes) expect(node.status().join).toMatchObject({ reason: "announcing" });
    expect(nodes.map((node) => node.status().keyCount)).toEqual(nodes.map(() => 40));
  }),
);
