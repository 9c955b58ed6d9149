/** Tests that every collection type converges under concurrent writes without losing updates. */
import { expect, test } from "vitest";

import { MeshLog, MeshMap, MeshSet } from "../../../robots/mesh/collections.ts";
import { MergedMap, type MergeRule, MeshCounter } from "../../../robots/mesh/merged_map.ts";
import { VALUE_BYTES_MAX, type Value } from "../../../robots/mesh/values.ts";
import { MeshWorld, type WorldNode } from "./mesh_world.ts";

function startPair(): [MeshWorld, WorldNode, WorldNode] {
  const world = new MeshWorld();
  const nodes = [world.start("a"), world.start("b")] as const;
  world.advance(3000);
  return [world, ...nodes];
}

function openMergedMap(node: WorldNode, merge: MergeRule<number>): MergedMap<number> {
  return new MergedMap(node.store, "scores", merge);
}

test("MeshMap replicates JSON and binary values, and entries() filters by key prefix", () => {
  const [world, a, b] = startPair();
  const [local, remote] = [new MeshMap(a.store, ""), new MeshMap(b.store, "")];
  const values: Record<string, Value> = {
    "x/1": { deep: [1, null, "é"] },
    "x/2": Uint8Array.of(0, 255),
    y: false,
  };
  for (const [key, value] of Object.entries(values)) local.set(key, value);
  world.advance(100);
  expect(Object.fromEntries(remote.entries())).toEqual(values);
  expect([...remote.entries({ prefix: "x/" })].map(([key]) => key)).toEqual(["x/1", "x/2"]);
  expect(remote.delete("x/1")).toBe(true);
  expect(remote.delete("x/1")).toBe(false);
  world.advance(100);
  expect(local.has("x/1")).toBe(false);
  expect(new MeshMap(a.store, "other").has("y")).toBe(false);
});

test("rejects an invalid key or value and keeps the previous value", () => {
  const [, a] = startPair();
  const map = new MeshMap(a.store, "");
  map.set("x", 1);
  expect(() => map.set("x", new Uint8Array(VALUE_BYTES_MAX + 1))).toThrow("at most 102400 bytes");
  expect(() => map.set("x", (() => 1) as never)).toThrow("JSON-serializable or a Uint8Array");
  expect(() => map.set("x", { toJSON() {} } as never)).toThrow(
    "JSON-serializable or a Uint8Array, got undefined",
  );
  expect(() => map.set("\ud800", 2)).toThrow("key must be valid Unicode");
  expect(map.get("x")).toBe(1);
});

test("emits one change event per key for a batch of writes", () => {
  const [, a] = startPair();
  const changes: unknown[] = [];
  new MeshMap(a.store, "").onChange(({ key, value }) => changes.push([key, value]));
  for (const [key, value] of ["x1", "y2", "x3"]) a.core.state.set(`m\0${key}`, value!, 1);
  a.core.emitChanges();
  expect(changes).toEqual([
    ["x", 3],
    ["y", 2],
  ]);
});

test("treats a malformed stored value as absent", () => {
  const [world, a, b] = startPair();
  a.core.state.set("m\0x", "{", 1);
  a.core.emitChanges();
  const map = new MeshMap(b.store, "");
  map.set("y", 1);
  world.advance(1000);
  expect([...map.entries()]).toEqual([["y", 1]]);
});

test("a MergedMap is unaffected if a caller or the merge function mutates a value", () => {
  const [world, a, b] = startPair();
  type Times = Record<string, number>;
  const latest = (x: Times, y: Times): Times => {
    for (const key in y) x[key] = Math.max(x[key] ?? 0, y[key]!);
    return x;
  };
  const [local, remote] = [a, b].map(({ store }) => new MergedMap<Times>(store, "seen", latest));
  local!.add("ann", { paris: 1 });
  local!.get("ann")!["rome"] = 5;
  local!.add("ann", { oslo: 2 });
  world.advance(100);
  expect(remote!.get("ann")).toEqual({ paris: 1, oslo: 2 });
});

test("a new write overrides a previously received value despite clock skew", () => {
  const world = new MeshWorld();
  const a = new MeshMap(world.start("a", {}, 3_600_000).store, "");
  const b = new MeshMap(world.start("b").store, "");
  world.advance(2000);
  a.set("x", "ahead");
  world.advance(100);
  expect(b.get("x")).toBe("ahead");
  b.set("x", "later");
  world.advance(100);
  expect([a.get("x"), b.get("x")]).toEqual(["later", "later"]);
});

test("a counter sums concurrent additions across partitions and restarts", () => {
  const [world, a, b] = startPair();
  world.shouldDrop = () => true;
  new MeshCounter(a.store, "votes").add(3);
  new MeshCounter(b.store, "votes").add(-1);
  world.shouldDrop = () => false;
  world.advance(3000);
  const restarted = world.start("a");
  new MeshCounter(restarted.store, "votes").add(10);
  world.advance(3000);
  expect(new MeshCounter(b.store, "votes").value).toBe(12);
  expect(new MeshCounter(restarted.store, "votes").value).toBe(12);
});

test.each<[string, MergeRule<number>, [string, number][]]>([
  [
    "the maximum",
    "max",
    [
      ["ann", 9],
      ["bob", 1],
    ],
  ],
  [
    "the sum",
    "sum",
    [
      ["ann", 19],
      ["bob", 1],
    ],
  ],
  [
    "the result of a custom merge",
    (a, b) => a | b,
    [
      ["ann", 15],
      ["bob", 1],
    ],
  ],
])("a merged map converges to %s after a partition heals", (_label, merge, expected) => {
  const [world, a, b] = startPair();
  const [local, remote] = [openMergedMap(a, merge), openMergedMap(b, merge)];
  world.shouldDrop = () => true;
  local.add("ann", 7);
  local.add("ann", 3);
  remote.add("ann", 9);
  remote.add("bob", 1);
  world.shouldDrop = () => false;
  world.advance(3000);
  for (const map of [local, remote, openMergedMap(b, merge)])
    expect([...map.entries()]).toEqual(expected);
  expect([...local.entries({ prefix: "b" })]).toEqual([["bob", 1]]);
});

test("a sum map counts each addition once, even if a node restarts with empty state", () => {
  const [world, a, b] = startPair();
  const remote = openMergedMap(b, "sum");
  const seen: (number | undefined)[] = [];
  remote.onChange(({ value }) => seen.push(value));
  openMergedMap(a, "sum").add("ann", 1);
  world.advance(1000);
  for (const delta of [2, 3, 4]) {
    openMergedMap(world.start("a"), "sum").add("ann", delta);
    // Wait for the node to compact its pre-restart contributions.
    world.advance(60_000);
  }
  expect(remote.get("ann")).toBe(10);
  expect(seen).toEqual([1, 3, 6, 10]);
});

test("deleting a key from a merged map resets its value", () => {
  const [world, a, b] = startPair();
  const [local, remote] = [openMergedMap(a, "sum"), openMergedMap(b, "sum")];
  local.add("ann", 7);
  remote.add("ann", 9);
  world.advance(1000);
  expect([local.delete("ann"), local.delete("ann")]).toEqual([true, false]);
  world.advance(1000);
  expect([remote.has("ann"), remote.get("ann"), [...remote.entries()]]).toEqual([
    false,
    undefined,
    [],
  ]);
  remote.add("ann", 2);
  world.advance(1000);
  expect(local.get("ann")).toBe(2);
  expect(() => local.add("ann", Number.NaN)).toThrow("value must be a finite number, got NaN");
});

test("a set replicates additions and deletions", () => {
  const [world, a, b] = startPair();
  const [local, remote] = [new MeshSet(a.store, "tags"), new MeshSet(b.store, "tags")];
  local.add("x");
  local.add({ deep: 1 });
  world.advance(100);
  remote.delete("x");
  world.advance(100);
  expect([...local.values()]).toEqual([{ deep: 1 }]);
});

test("log entries have the same order on all nodes and can be read from a cursor", () => {
  const [world, a, b] = startPair();
  const [local, remote] = [a, b].map(
    ({ core, store }) => new MeshLog<string>(store, "chat", () => core.nowMs()),
  );
  local!.append("one");
  world.advance(100);
  const cursor = remote!.append("two");
  remote!.append("three");
  world.advance(100);
  local!.append("four");
  world.advance(100);
  for (const log of [local!, remote!]) {
    expect([...log.entries()].map(({ value, origin }) => `${origin}: ${value}`)).toEqual([
      "a: one",
      "b: two",
      "b: three",
      "a: four",
    ]);
  }
  expect([...local!.entries({ after: cursor })].map(({ value }) => value)).toEqual([
    "three",
    "four",
  ]);
});

test("hides an ephemeral key while its writer is considered dead", () => {
  const world = new MeshWorld();
  const [a, b] = [world.start("a"), world.start("b")];
  world.start("c");
  world.advance(2000);
  new MeshMap(a.store, "").set("here/a", true, { ephemeral: true });
  const seen: (Value | undefined)[] = [];
  const remote = new MeshMap(b.store, "");
  remote.onChange(({ value }) => seen.push(value));
  world.advance(100);
  world.shouldDrop = (from, to) => from === "a" || to === "a";
  world.until(() => !remote.has("here/a"));
  expect(remote.size).toBe(0);
  world.shouldDrop = () => false;
  world.until(() => remote.has("here/a"), 10_000);
  expect(remote.size).toBe(1);
  world.kill("a");
  world.until(() => !remote.has("here/a"));
  expect(seen).toEqual([true, undefined, true, undefined]);
});

test("emits no change event when a tombstone is garbage-collected", () => {
  const [world, a, b] = startPair();
  const changes: unknown[] = [];
  new MeshMap(b.store, "").onChange(({ value }) => changes.push(value));
  const local = new MeshMap(a.store, "");
  local.set("x", 1);
  world.advance(100);
  local.delete("x");
  world.until(() => b.core.state.size === 0);
  expect(changes).toEqual([1, undefined]);
});
