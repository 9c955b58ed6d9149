/** Tests that the initial sync is fast and transfers little redundant data. */
import { expect, test } from "vitest";

import { MeshWorld } from "./mesh_world.ts";

const KEY_COUNT = 6000;
const VALUE = "x".repeat(1000);

test("a node that joins with no data downloads the state from only one peer", () => {
  const world = new MeshWorld();
  const nodes = ["a", "b", "c", "d"].map((id) => world.start(id));
  for (let key = 0; key < KEY_COUNT; key++)
    nodes[key % nodes.length]!.store.set(`m\0${key}`, VALUE);
  world.until(() => nodes.every(({ core }) => core.state.size === KEY_COUNT));
  world.advance(10_000);
  world.latencyMs = 50;
  world.sent.clear();
  const joined = world.start("e");
  const tookMs = world.until(() => joined.core.state.size === KEY_COUNT);
  expect(tookMs / world.latencyMs).toBeLessThan(20);
  const sentBytes = [...world.sent.values()].reduce((sum, bytes) => sum + bytes, 0);
  expect(sentBytes / (KEY_COUNT * VALUE.length)).toBeLessThan(1.5);
});

test("the initial sync completes while a peer writes continuously", () => {
  const world = new MeshWorld();
  const a = world.start("a");
  let written = 0;
  // Write once per push interval, so that the joining node is always slightly behind node `a`.
  const write = (): void => {
    a.store.set(`m\0${written % 50}`, written++);
    world.after(5, write);
  };
  write();
  world.advance(1000);
  world.latencyMs = 5;
  const b = world.start("b");
  expect(world.until(() => b.events.includes("synced"))).toBeLessThan(2000);
  expect(b.core.state.size).toBe(50);
});
