/**
 * Tests that membership converges quickly and that delays or packet loss do not cause members to be
 * declared dead.
 */
import { expect, test } from "vitest";

import { runs, seeds } from "../../support/runs.ts";
import { MeshWorld, type WorldNode } from "./mesh_world.ts";

function startMesh(count: number, seed = "1"): [MeshWorld, WorldNode[]] {
  const world = new MeshWorld(seed);
  const nodes = Array.from({ length: count }, (_, i) => world.start(`n${i}`, { peers: ["n0"] }));
  world.until(() => nodes.every(({ core }) => core.membership.size === count));
  return [world, nodes];
}

function saw(nodes: readonly WorldNode[], event: string): boolean {
  return nodes.every(({ events }) => events.includes(event));
}

function isInFirstHalf(id: string): boolean {
  return id < "n3";
}

test("members discover each other through a single seed peer", () => {
  const [, nodes] = startMesh(10);
  expect(nodes[3]!.events.filter((event) => event.endsWith("joined"))).toHaveLength(9);
});

test.each([
  [10, 10_000, seeds(10, 1000)],
  [100, 15_000, seeds(1, 50)],
])("a mesh of %i members detects a failure within %i ms", (count, maxMs, all) => {
  for (const seed of all) {
    const [world, nodes] = startMesh(count, seed);
    world.advance(2000 + 2000 * world.random());
    world.kill("n1");
    const others = nodes.filter((_, i) => i !== 1);
    expect(
      world.until(() => saw(others, "n1 failed")),
      `seed ${seed}`,
    ).toBeLessThanOrEqual(maxMs);
  }
});

test.each([
  [2, 3, 10_000],
  [3, 5, 13_000],
  [9, 10, 25_000],
])("detects the simultaneous failure of %i of %i members within %i ms", (deaths, count, maxMs) => {
  for (const seed of seeds(10, 1000)) {
    const [world, nodes] = startMesh(count, seed);
    world.advance(2000 + 2000 * world.random());
    const dead = nodes.splice(0, deaths);
    for (let i = 0; i < deaths; i++) world.kill(`n${i}`);
    const known = (): boolean => dead.every((_, i) => saw(nodes, `n${i} failed`));
    expect(world.until(known), `seed ${seed}`).toBeLessThanOrEqual(maxMs);
  }
});

const NODE_COUNT = runs(100, 1000);

test(`${NODE_COUNT} nodes rediscover each other within 10 s of a simultaneous restart`, () => {
  const [world, nodes] = startMesh(NODE_COUNT);
  const restarted = nodes.map((_, i) => world.start(`n${i}`, { peers: ["n0"] }));
  const all = restarted.map(({ core }) => core.state.node);
  const allCurrent = (): boolean =>
    restarted.every(({ core }) => all.every((name) => core.isAlive(name)));
  expect(
    world.until(
      () => restarted.every(({ core }) => core.membership.size === NODE_COUNT) && allCurrent(),
    ),
  ).toBeLessThan(10_000);
});

test("all members are notified within a second when a node leaves gracefully", () => {
  const [world, nodes] = startMesh(5);
  nodes[1]!.core.close();
  const others = nodes.filter((_, i) => i !== 1);
  expect(world.until(() => saw(others, "n1 left"))).toBeLessThan(1000);
});

test("a 100-node mesh does not mark live nodes as failed under 50% message loss", () => {
  for (const seed of seeds(1, 20)) {
    const [world, nodes] = startMesh(100, seed);
    world.shouldDrop = () => world.random() < 0.5;
    world.advance(30_000);
    const events = nodes.flatMap((node) => node.events);
    expect(
      events.filter((event) => event.endsWith("failed")),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

test("nodes on opposite sides of a partition reconnect after the partition heals", () => {
  const [world, nodes] = startMesh(6);
  world.shouldDrop = (from, to) => isInFirstHalf(from) !== isInFirstHalf(to);
  world.until(() => nodes.every(({ core }) => core.membership.size === 3));
  world.shouldDrop = () => false;
  expect(world.until(() => nodes.every(({ core }) => core.membership.size === 6))).toBeLessThan(
    5000,
  );
});

test("emits a 'returned' event rather than a 'joined' event for a restarted node", () => {
  const [world, nodes] = startMesh(3);
  world.start("n1", { peers: ["n0"] });
  world.advance(3000);
  expect(nodes[2]!.events).toContain("n1 returned");
  expect(nodes[2]!.core.membership.size).toBe(3);
});

test("a stopped node emits no further membership events", () => {
  const [world, nodes] = startMesh(3);
  // High latency ensures that a probe is outstanding when the node stops.
  world.latencyMs = 400;
  world.advance(5000);
  const { core, events } = nodes[0]!;
  core.stop();
  events.length = 0;
  world.advance(60_000);
  expect(events).toEqual([]);
});

test("detects a stale generation number after restarting with the clock set back", () => {
  const [world] = startMesh(3);
  const restarted = world.start("n1", { peers: ["n0"] }, -3_600_000);
  world.advance(3000);
  expect(restarted.events.some((event) => event.startsWith("superseded by"))).toBe(true);
});
