/** Tests that a skewed clock is reported and neither blocks writes nor resurrects old values. */
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { randomBelow } from "../../../robots/engine/random.ts";
import { MeshMap } from "../../../robots/mesh/collections.ts";
import { findSkewedNodes } from "../../../robots/mesh/mesh_clock.ts";
import { Mesh } from "../../../robots/mesh/mod.ts";
import { MemoryNetwork } from "../../../robots/mod.ts";
import { runs } from "../../support/runs.ts";
import { MeshWorld, type WorldNode } from "./mesh_world.ts";

const HOUR_MS = 3_600_000;
const IDS = ["a", "b", "c", "d", "e"];
const WRITE_COUNT = runs(100, 10_000);

/** Starts the nodes one by one, offsetting the clock of `skewedId` by `aheadMs`. */
function startSkewedMesh(skewedId: string, aheadMs: number): [MeshWorld, WorldNode[]] {
  const world = new MeshWorld();
  const nodes = IDS.map((id) => {
    const node = world.start(id, {}, id === skewedId ? aheadMs : 0);
    world.advance(3000);
    return node;
  });
  world.advance(10_000);
  return [world, nodes];
}

const CLOCKS = ["a", "c"].flatMap((skewedId) =>
  [HOUR_MS, -HOUR_MS].map((aheadMs) => [skewedId, aheadMs] as const),
);

describe.each(CLOCKS)("when the clock of %s is off by %i ms", (skewedId, aheadMs) => {
  test(`the latest write wins in each of ${WRITE_COUNT} rounds, even if it comes from a partitioned node`, () => {
    const [world, nodes] = startSkewedMesh(skewedId, aheadMs);
    for (let value = 0; value < WRITE_COUNT; value++) {
      const isolated = IDS[randomBelow(world.random, IDS.length)];
      const isPartitioned = world.random() < 0.2;
      if (isPartitioned) world.shouldDrop = (from, to) => from === isolated || to === isolated;
      for (const at of [randomBelow(world.random, IDS.length), IDS.indexOf(isolated!)]) {
        new MeshMap(nodes[at]!.store, "").set("x", [value, at]);
        world.advance(100);
      }
      world.shouldDrop = () => false;
      world.advance(isPartitioned ? 2000 : 100);
      const values = nodes.map(({ store }) => new MeshMap(store, "").get("x"));
      expect(values).toEqual(IDS.map(() => [value, IDS.indexOf(isolated!)]));
      // Also make the clock jump while the node is running.
      if (value % 10 === 9)
        world.aheadMs.set(skewedId, world.aheadMs.get(skewedId) === 0 ? aheadMs : 0);
    }
  });
});

function skewedIds(...skewsMs: number[]): string[] {
  return findSkewedNodes(new Map(skewsMs.map((skewMs, i) => [IDS[i]!, skewMs])));
}

test("flags nodes whose clocks disagree with the majority", () => {
  expect(skewedIds()).toEqual([]);
  expect(skewedIds(0)).toEqual([]);
  expect([skewedIds(0, HOUR_MS), skewedIds(0, -HOUR_MS)]).toEqual([["b"], ["b"]]);
  expect(skewedIds(0, HOUR_MS, HOUR_MS + 300)).toEqual(["a"]);
  expect(skewedIds(0, 999, -999)).toEqual([]);
});

/**
 * Starts a node whose wall clock is `aheadMs` ahead. `Mesh.open()` captures the stubbed `Date.now`,
 * so the skew persists after the original is restored.
 */
async function openSkewed(network: MemoryNetwork, id: string, aheadMs: number): Promise<Mesh> {
  const { now } = Date;
  Date.now = () => now() + aheadMs;
  try {
    const mesh = await Mesh.open({ id, transport: network.transport(id), peers: ["a"] });
    onTestFinished(() => mesh.close());
    return mesh;
  } finally {
    Date.now = now;
  }
}

test.each(CLOCKS)(
  "status() reports node %s (clock offset %i ms) as skewed until it leaves",
  async (skewedId, aheadMs) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const network = new MemoryNetwork();
    const nodes: Mesh[] = [];
    for (const id of IDS) {
      nodes.push(await openSkewed(network, id, id === skewedId ? aheadMs : 0));
      await vi.advanceTimersByTimeAsync(10_000);
    }
    for (const mesh of nodes) expect(mesh.status().skewedNodes).toEqual([skewedId]);

    const [skewed] = nodes.splice(IDS.indexOf(skewedId), 1);
    await skewed!.close();
    await vi.advanceTimersByTimeAsync(2000);
    for (const mesh of nodes) expect(mesh.status().skewedNodes).toEqual([]);
  },
);
