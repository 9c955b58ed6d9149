/** Tests that repeated restarts cause no state growth, lost writes or double counting. */
import { setImmediate } from "node:timers/promises";
import { describe, expect, test } from "vitest";

import { encodeState } from "../../../robots/crdt/entries.ts";
import { MergedMap, MeshCounter } from "../../../robots/mesh/merged_map.ts";
import { MeshMap } from "../../../robots/mesh/collections.ts";
import { MemoryDisk } from "../../../robots/storage/disk.ts";
import { DiskJournal } from "../../../robots/storage/disk_journal.ts";
import type { Journal } from "../../../robots/storage/journal.ts";
import { heapBytes } from "../../support/hostile.ts";
import { runs } from "../../support/runs.ts";
import { MeshWorld, type WorldNode } from "./mesh_world.ts";

const RESTART_COUNT = runs(100, 1000);
const HOUR_MS = 3_600_000;
/** First byte of a gossip message. */
const GOSSIP = 2;

function journalInMemory(): Journal {
  return new DiskJournal(new MemoryDisk(), "entries");
}

/** Measures the structures that would grow with each restart if old metadata were never pruned. */
function sizesOf({ core: { state } }: WorldNode): Record<string, number> {
  return {
    state: encodeState(state).length,
    context: state.causalContext.encode().length,
    origins: state.versions.seen().size,
    clock: state.history("m\0same")!.clock.size,
  };
}

/** Returns the total bytes sent by all nodes during one idle minute. */
function measureIdleBytes(world: MeshWorld): number {
  world.advance(60_000);
  world.sent.clear();
  world.advance(60_000);
  return [...world.sent.values()].reduce((sum, bytes) => sum + bytes, 0);
}

function runGeneration(world: MeshWorld, id: string, round: number): WorldNode {
  const node = world.start(id);
  const map = new MeshMap(node.store, "");
  map.set("same", round % 10);
  map.set("gone", round % 10);
  map.set(`here/${id}`, round % 10, { ephemeral: true });
  new MeshCounter(node.store, "votes").add();
  new MergedMap<number>(node.store, "best", Math.max).add("score", round % 7);
  world.advance(500);
  map.delete("gone");
  return node;
}

test(`state size and idle traffic do not grow over ${RESTART_COUNT} restarts`, () => {
  const world = new MeshWorld();
  const watcher = world.start("c");
  let early: ReturnType<typeof sizesOf> | undefined;
  let earlyBytes = 0;
  for (let round = 1; round <= RESTART_COUNT; round++) {
    runGeneration(world, round % 3 === 0 ? "b" : "a", round);
    // Vary the delay, so that a node sometimes restarts again before any peer has noticed its
    // previous restart.
    world.advance(round % 10 === 0 ? 20_000 : world.random() * 3000);
    if (round === 20) {
      earlyBytes = measureIdleBytes(world);
      early = sizesOf(watcher);
    }
  }
  const lateBytes = measureIdleBytes(world);
  const late = sizesOf(watcher);
  for (const [metric, size] of Object.entries(late)) {
    expect(size, metric).toBeLessThanOrEqual(early![metric]! + 10);
  }
  expect(lateBytes).toBeLessThan(1.1 * earlyBytes);
  expect(new MeshCounter(watcher.store, "votes").value).toBe(RESTART_COUNT);
  expect(new MergedMap<number>(watcher.store, "best", Math.max).get("score")).toBe(6);
});

test("a replaced MeshCore is garbage-collected", async () => {
  const world = new MeshWorld();
  world.start("b");
  world.start("a");
  world.advance(5000);
  const late = world.start("a", {}, -HOUR_MS);
  const superseded = new WeakRef(late.core);
  world.advance(60_000);
  expect(late.core.state.node).not.toBe(superseded.deref()!.state.node);
  // deref() keeps its target alive until the current job ends.
  await setImmediate();
  heapBytes();
  expect(superseded.deref() === undefined).toBe(true);
});

test("loses no writes when a clock rollback causes generation reuse", () => {
  const world = new MeshWorld();
  const watcher = world.start("b");
  world.start("a");
  world.advance(HOUR_MS);
  for (let round = 0; round < 3; round++) {
    runGeneration(world, "a", round);
    world.advance(60_000);
  }
  expect(watcher.core.state.versions.seen().has("a.")).toBe(true);
  const late = world.start("a", {}, -HOUR_MS);
  new MeshMap(late.store, "").set("x", "new");
  new MeshCounter(late.store, "votes").add(10);
  let isFlushed = false;
  late.core.flush(() => (isFlushed = true));
  world.until(() => isFlushed);
  expect(late.events.some((event) => event.startsWith("superseded"))).toBe(true);
  world.advance(60_000);
  for (const { store } of [watcher, late]) {
    expect(new MeshMap(store, "").get("x")).toBe("new");
    expect(new MeshCounter(store, "votes").value).toBe(13);
  }
});

function encodedState({ core }: WorldNode): string {
  return encodeState(core.state).join();
}

test("converges and keeps flushed writes across repeated full-cluster restarts", () => {
  const world = new MeshWorld();
  const ids = ["a", "b", "c", "d", "e"];
  const journals = new Map(ids.map((id) => [id, journalInMemory()]));
  const flushed = new Set<string>();
  let nodes: WorldNode[] = [];
  const restart = (): void => {
    nodes = ids.map((id) => world.start(id, { peers: ids, journal: journals.get(id)! }));
  };
  for (let round = 0; round < 50; round++) {
    restart();
    // In some rounds, the nodes restart before they have connected to each other.
    world.advance(world.random() * 2000);
    for (const [i, { core, store }] of nodes.entries()) {
      const key = `${round}/${ids[i]}`;
      new MeshMap(store, "").set(key, round);
      new MeshCounter(store, "votes").add();
      core.flush(() => flushed.add(key));
    }
    world.advance(world.random() * 100);
  }
  restart();
  expect(world.until(() => new Set(nodes.map(encodedState)).size === 1)).toBeLessThan(5000);
  expect(flushed.size).toBe(50 * ids.length);
  const map = new MeshMap(nodes[0]!.store, "");
  expect([...flushed].filter((key) => !map.has(key))).toEqual([]);
  expect(new MeshCounter(nodes[0]!.store, "votes").value).toBe(flushed.size);
});

/** Advances time until the restarted node `id` has had its old metadata pruned. */
function waitForCollection(world: MeshWorld, id: string, { core: { state } }: WorldNode): void {
  world.until(() => state.versions.seen().has(`${id}.`) && state.isCollected, 300_000);
}

test("a new node receives writes from a peer's previous generation even after that generation is pruned", () => {
  const world = new MeshWorld();
  const first = world.start("a");
  world.start("b");
  new MeshMap(first.store, "").set("x", "kept");
  world.advance(3000);
  waitForCollection(world, "a", world.start("a"));
  const joined = world.start("c");
  expect(world.until(() => new MeshMap(joined.store, "").get("x") === "kept")).toBeLessThan(2000);
});

/**
 * Creates a mesh of nodes `a`, `b` and `c`. The last write from `a` reaches only `c`, which is then
 * isolated. Node `b` has a journal.
 */
function meshWithIsolatedWrite(): { world: MeshWorld; journal: Journal } {
  const world = new MeshWorld();
  const journal = journalInMemory();
  world.start("b", { journal });
  const away = world.start("c");
  const { store } = world.start("a");
  new MeshMap(store, "").set("y", "known");
  world.advance(5000);
  world.shouldDrop = (from, to) => from === "b" || to === "b";
  new MeshMap(store, "").set("x", "at risk");
  world.until(() => new MeshMap(away.store, "").has("x"));
  world.shouldDrop = (from, to) => from === "c" || to === "c";
  return { world, journal };
}

/**
 * Reads key `x` after the partition heals, and again after node `a` has pruned its old metadata.
 */
function readAfterHealing(node: WorldNode, world: MeshWorld): unknown[] {
  const map = new MeshMap(node.store, "");
  world.advance(120_000);
  world.shouldDrop = () => false;
  world.advance(5000);
  const found = map.get("x");
  waitForCollection(world, "a", node);
  return [found, map.get("x")];
}

const KEPT = ["at risk", "at risk"];

describe("pruning of metadata after a restart", () => {
  test("defers pruning while an unreachable member may have unreplicated writes", () => {
    const { world } = meshWithIsolatedWrite();
    expect(readAfterHealing(world.start("a"), world)).toEqual(KEPT);
  });

  test("does not prune old metadata until every seed peer has responded at least once", () => {
    const { world, journal } = meshWithIsolatedWrite();
    world.start("b", { journal });
    expect(readAfterHealing(world.start("a"), world)).toEqual(KEPT);
  });

  test("after a peer restarts, does not prune metadata until the members have resynced", () => {
    const world = new MeshWorld();
    const links = (...open: string[]) => {
      world.shouldDrop = (from, to) => !open.includes([from, to].sort().join(""));
    };
    const b = world.start("b");
    const c = world.start("c");
    const { store } = world.start("a");
    new MeshMap(store, "").set("y", "known");
    world.advance(5000);
    links("ac");
    new MeshMap(store, "").set("x", "at risk");
    world.until(() => new MeshMap(c.store, "").has("x"));
    links("ab");
    const restarted = world.start("a");
    world.advance(5000);
    links("bc");
    world.until(() => new MeshMap(b.store, "").has("x"));
    links("ac");
    world.start("c");
    expect(readAfterHealing(restarted, world)).toEqual(KEPT);
  });
});

test("an isolated node does not prune the metadata from before its restart", () => {
  const world = new MeshWorld();
  const b = world.start("b");
  // This time, start the node without a journal.
  new MeshMap(world.start("a").store, "").set("x", "at risk");
  world.advance(5000);
  world.shouldDrop = () => true;
  const alone = { journal: journalInMemory(), peers: [] };
  new MeshMap(world.start("a", alone).store, "").set("y", 1);
  world.advance(5000);
  const restarted = world.start("a", alone);
  world.advance(60_000);
  world.shouldDrop = () => false;
  restarted.core.membership.join(["b"]);
  world.advance(60_000);
  expect(new MeshMap(b.store, "").get("x")).toBe("at risk");
});

test("ignores delayed pre-restart messages even after garbage collection", () => {
  const world = new MeshWorld();
  const [a, b] = [world.start("a"), world.start("b")];
  new MeshMap(b.store, "").set("x", "current");
  new MeshMap(a.store, "").set("y", "known");
  world.advance(5000);
  world.shouldDrop = (from) => from === "a";
  new MeshMap(a.store, "").set("x", "delayed");
  world.advance(100);
  world.shouldDrop = () => false;
  waitForCollection(world, "a", world.start("a"));
  waitForCollection(world, "a", b);
  for (const { to, bytes } of world.dropped) if (to === "b") b.core.receive(bytes);
  world.advance(5000);
  expect(new MeshMap(b.store, "").get("x")).toBe("current");
});

test("a restarted node ignores gossip addressed to its previous generation", () => {
  const world = new MeshWorld();
  const b = world.start("b");
  world.start("a");
  world.advance(1000);
  world.shouldDrop = (_from, to, [kind]) => to === "a" && kind === GOSSIP;
  new MeshMap(b.store, "").set("x", 1);
  world.advance(100);
  const restarted = world.start("a");
  world.advance(100);
  for (const { bytes } of world.dropped) restarted.core.receive(bytes);
  expect(restarted.core.state.size).toBe(0);
  world.shouldDrop = () => false;
  expect(world.until(() => new MeshMap(restarted.store, "").has("x"))).toBeLessThan(2000);
});

test("a persistent node's generation increases on restart despite a clock rollback", () => {
  const world = new MeshWorld();
  const b = world.start("b");
  const journal = journalInMemory();
  world.advance(HOUR_MS);
  new MeshMap(world.start("a", { journal }).store, "").set("y", "known");
  world.advance(5000);
  waitForCollection(world, "a", world.start("a", { journal }));
  waitForCollection(world, "a", b);
  // The restarted node cannot reach any peer, but its flushed writes must still survive.
  world.shouldDrop = () => true;
  const late = world.start("a", { journal }, -HOUR_MS);
  world.advance(1);
  new MeshMap(late.store, "").set("x", "flushed");
  let isFlushed = false;
  late.core.flush(() => (isFlushed = true));
  expect(isFlushed).toBe(true);
  world.kill("a");
  world.shouldDrop = () => false;
  world.start("a", { journal });
  world.advance(60_000);
  expect(new MeshMap(b.store, "").get("x")).toBe("flushed");
});

test("a node restored from its journal learns of a deletion even if the deleting node has left", () => {
  const world = new MeshWorld();
  const [optionsA, optionsB] = [{ journal: journalInMemory() }, { journal: journalInMemory() }];
  const a = world.start("a", optionsA);
  const b = world.start("b", optionsB);
  world.advance(3000);
  new MeshMap(b.store, "").set("x", 1);
  world.advance(1000);
  b.core.close();
  world.advance(1000);
  new MeshMap(a.store, "").delete("x");
  world.advance(30_000);
  const c = world.start("c");
  world.advance(5000);
  a.core.close();
  world.advance(1000);
  const restarted = world.start("b", optionsB);
  world.advance(30_000);
  for (const node of [restarted, c]) expect([...new MeshMap(node.store, "").entries()]).toEqual([]);
});

test("persists a deletion whose tombstone is collected before the next push", () => {
  const world = new MeshWorld();
  const options = { journal: journalInMemory(), pushMs: HOUR_MS };
  const { core, store } = world.start("a", options);
  const map = new MeshMap(store, "");
  map.set("x", 1);
  core.flush(() => {});
  map.delete("x");
  world.until(() => core.state.size === 0);
  core.close();
  expect([...new MeshMap(world.start("a", options).store, "").entries()]).toEqual([]);
});
