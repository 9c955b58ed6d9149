/**
 * Goal: everybody learns who is there: quickly, and without taking a slow or badly connected member for a
 * dead one.
 */
import { expect, test } from "vitest";

import { runs, seeds } from "../../support/runs.ts";
import { MeshWorld, type WorldNode } from "./mesh_world.ts";

function meshOf(count: number, seed = "1"): [MeshWorld, WorldNode[]] {
  const world = new MeshWorld(seed);
  const nodes = Array.from({ length: count }, (_, i) => world.begin(`n${i}`, { peers: ["n0"] }));
  world.until(() => nodes.every(({ core }) => core.membership.size === count));
  return [world, nodes];
}

function saw(nodes: readonly WorldNode[], event: string): boolean {
  return nodes.every(({ events }) => events.includes(event));
}

function half(id: string): boolean {
  return id < "n3";
}

test("members learn of each other through one of them", () => {
  const [, nodes] = meshOf(10);
  expect(nodes[3]!.events.filter((event) => event.endsWith("joined"))).toHaveLength(9);
});

test.each([
  [10, 10_000, seeds(10, 1000)],
  [100, 15_000, seeds(1, 50)],
])("of %i members a death is known within %i ms", (count, maxMs, all) => {
  for (const seed of all) {
    const [world, nodes] = meshOf(count, seed);
    world.pass(2000 + 2000 * world.random());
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
])("when %i of %i members die at once the others know within %i ms", (deaths, count, maxMs) => {
  for (const seed of seeds(10, 1000)) {
    const [world, nodes] = meshOf(count, seed);
    world.pass(2000 + 2000 * world.random());
    const dead = nodes.splice(0, deaths);
    for (let i = 0; i < deaths; i++) world.kill(`n${i}`);
    const known = (): boolean => dead.every((_, i) => saw(nodes, `n${i} failed`));
    expect(world.until(known), `seed ${seed}`).toBeLessThanOrEqual(maxMs);
  }
});

const CROWD = runs(100, 1000);

test(`${CROWD} nodes that are restarted at once know each other within 10 s`, () => {
  const [world, nodes] = meshOf(CROWD);
  const again = nodes.map((_, i) => world.begin(`n${i}`, { peers: ["n0"] }));
  const all = again.map(({ core }) => core.state.node);
  const last = (): boolean =>
    again.every(({ core }) => all.every((name) => core.generations(name)));
  expect(
    world.until(() => again.every(({ core }) => core.membership.size === CROWD) && last()),
  ).toBeLessThan(10_000);
});

test("who says goodbye is gone at once", () => {
  const [world, nodes] = meshOf(5);
  nodes[1]!.core.close();
  const others = nodes.filter((_, i) => i !== 1);
  expect(world.until(() => saw(others, "n1 left"))).toBeLessThan(1000);
});

test("half of all messages of 100 members may get lost for 30 s, and nobody counts as dead", () => {
  for (const seed of seeds(1, 20)) {
    const [world, nodes] = meshOf(100, seed);
    world.loses = () => world.random() < 0.5;
    world.pass(30_000);
    const events = nodes.flatMap((node) => node.events);
    expect(
      events.filter((event) => event.endsWith("failed")),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

test("two halves that were cut off find each other again", () => {
  const [world, nodes] = meshOf(6);
  world.loses = (from, to) => half(from) !== half(to);
  world.until(() => nodes.every(({ core }) => core.membership.size === 3));
  world.loses = () => false;
  expect(world.until(() => nodes.every(({ core }) => core.membership.size === 6))).toBeLessThan(
    5000,
  );
});

test("a node that returns under its name is another life of it", () => {
  const [world, nodes] = meshOf(3);
  world.begin("n1", { peers: ["n0"] });
  world.pass(3000);
  expect(nodes[2]!.events).toContain("n1 returned");
  expect(nodes[2]!.core.membership.size).toBe(3);
});

test("a node that has stopped says nothing of the others any more", () => {
  const [world, nodes] = meshOf(3);
  // So there is always a probe without an answer yet.
  world.latencyMs = 400;
  world.pass(5000);
  const { core, events } = nodes[0]!;
  core.stop();
  events.length = 0;
  world.pass(60_000);
  expect(events).toEqual([]);
});

test("a node whose clock was put back is told that it needs a later life", () => {
  const [world] = meshOf(3);
  const back = world.begin("n1", { peers: ["n0"] }, -3_600_000);
  world.pass(3000);
  expect(back.events.some((event) => event.startsWith("outlived by"))).toBe(true);
});
