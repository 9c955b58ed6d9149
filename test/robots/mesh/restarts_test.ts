/**
 * Goal: however often nodes begin again, nothing grows, nothing is lost, and nothing counts twice.
 */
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

const RESTARTS = runs(100, 1000);
const HOUR_MS = 3_600_000;
/** What messages that are not about members begin with. */
const GOSSIP = 2;

function journalInMemory(): Journal {
  return new DiskJournal(new MemoryDisk(), "entries");
}

/** Bytes of what grows if names of lives are kept. */
function sizesOf({ core: { state } }: WorldNode): Record<string, number> {
  return {
    state: encodeState(state).length,
    context: state.causalContext.encode().length,
    origins: state.versions.seen().size,
    clock: state.history("m\0same")!.clock.size,
  };
}

/** What all nodes together send in a minute in which nothing happens, bytes. */
function idleBytes(world: MeshWorld): number {
  world.pass(60_000);
  world.sent.clear();
  world.pass(60_000);
  return [...world.sent.values()].reduce((sum, bytes) => sum + bytes, 0);
}

function liveOnce(world: MeshWorld, id: string, times: number): WorldNode {
  const node = world.begin(id);
  const map = new MeshMap(node.store, "");
  map.set("same", times % 10);
  map.set("gone", times % 10);
  map.set(`here/${id}`, times % 10, { ephemeral: true });
  new MeshCounter(node.store, "votes").add();
  new MergedMap<number>(node.store, "best", Math.max).add("score", times % 7);
  world.pass(500);
  map.delete("gone");
  return node;
}

test(`${RESTARTS} restarts leave state and idle traffic flat`, () => {
  const world = new MeshWorld();
  const watcher = world.begin("c");
  let early: ReturnType<typeof sizesOf> | undefined;
  let earlyBytes = 0;
  for (let times = 1; times <= RESTARTS; times++) {
    liveOnce(world, times % 3 === 0 ? "b" : "a", times);
    // Some are over before anybody has noticed them.
    world.pass(times % 10 === 0 ? 20_000 : world.random() * 3000);
    if (times === 20) {
      earlyBytes = idleBytes(world);
      early = sizesOf(watcher);
    }
  }
  const lateBytes = idleBytes(world);
  const late = sizesOf(watcher);
  for (const [what, size] of Object.entries(late)) {
    expect(size, what).toBeLessThanOrEqual(early![what]! + 10);
  }
  expect(lateBytes).toBeLessThan(1.1 * earlyBytes);
  expect(new MeshCounter(watcher.store, "votes").value).toBe(RESTARTS);
  expect(new MergedMap<number>(watcher.store, "best", Math.max).get("score")).toBe(6);
});

test("a node that was outlived keeps nothing in memory twice", async () => {
  const world = new MeshWorld();
  world.begin("b");
  world.begin("a");
  world.pass(5000);
  const late = world.begin("a", {}, -HOUR_MS);
  const outlived = new WeakRef(late.core);
  world.pass(60_000);
  expect(late.core.state.node).not.toBe(outlived.deref()!.state.node);
  // Until then whoever has asked for it holds it.
  await setImmediate();
  heapBytes();
  expect(outlived.deref() === undefined).toBe(true);
});

test("a node whose clock was put back writes nothing in vain, though its lives were forgotten", () => {
  const world = new MeshWorld();
  const watcher = world.begin("b");
  world.begin("a");
  world.pass(HOUR_MS);
  for (let times = 0; times < 3; times++) {
    liveOnce(world, "a", times);
    world.pass(60_000);
  }
  expect(watcher.core.state.versions.seen().has("a.")).toBe(true);
  const late = world.begin("a", {}, -HOUR_MS);
  new MeshMap(late.store, "").set("x", "new");
  new MeshCounter(late.store, "votes").add(10);
  let isFlushed = false;
  late.core.flush(() => (isFlushed = true));
  world.until(() => isFlushed);
  expect(late.events.some((event) => event.startsWith("outlived"))).toBe(true);
  world.pass(60_000);
  for (const { store } of [watcher, late]) {
    expect(new MeshMap(store, "").get("x")).toBe("new");
    expect(new MeshCounter(store, "votes").value).toBe(13);
  }
});

function heldBy({ core }: WorldNode): string {
  return encodeState(core.state).join();
}

test("nodes that are all restarted at the same moment, again and again, agree and keep what was flushed", () => {
  const world = new MeshWorld();
  const ids = ["a", "b", "c", "d", "e"];
  const journals = new Map(ids.map((id) => [id, journalInMemory()]));
  const flushed = new Set<string>();
  let nodes: WorldNode[] = [];
  const restart = (): void => {
    nodes = ids.map((id) => world.begin(id, { peers: ids, journal: journals.get(id)! }));
  };
  for (let round = 0; round < 50; round++) {
    restart();
    // Some rounds end before the nodes have met.
    world.pass(world.random() * 2000);
    for (const [i, { core, store }] of nodes.entries()) {
      const key = `${round}/${ids[i]}`;
      new MeshMap(store, "").set(key, round);
      new MeshCounter(store, "votes").add();
      core.flush(() => flushed.add(key));
    }
    world.pass(world.random() * 100);
  }
  restart();
  expect(world.until(() => new Set(nodes.map(heldBy)).size === 1)).toBeLessThan(5000);
  expect(flushed.size).toBe(50 * ids.length);
  const map = new MeshMap(nodes[0]!.store, "");
  expect([...flushed].filter((key) => !map.has(key))).toEqual([]);
  expect(new MeshCounter(nodes[0]!.store, "votes").value).toBe(flushed.size);
});

/** Passes time until lives of `id` are forgotten, and nothing is left of them. */
function forgotten(world: MeshWorld, id: string, { core: { state } }: WorldNode): void {
  world.until(() => state.versions.seen().has(`${id}.`) && state.isCollected, 300_000);
}

test("who joins afterwards gets what forgotten lives have written", () => {
  const world = new MeshWorld();
  const first = world.begin("a");
  world.begin("b");
  new MeshMap(first.store, "").set("x", "kept");
  world.pass(3000);
  forgotten(world, "a", world.begin("a"));
  const joined = world.begin("c");
  expect(world.until(() => new MeshMap(joined.store, "").get("x") === "kept")).toBeLessThan(2000);
});

/** Only c has what a wrote last, and is cut off; b keeps what it has. */
function precious(): { world: MeshWorld; journal: Journal } {
  const world = new MeshWorld();
  const journal = journalInMemory();
  world.begin("b", { journal });
  const away = world.begin("c");
  const { store } = world.begin("a");
  new MeshMap(store, "").set("y", "known");
  world.pass(5000);
  world.loses = (from, to) => from === "b" || to === "b";
  new MeshMap(store, "").set("x", "precious");
  world.until(() => new MeshMap(away.store, "").has("x"));
  world.loses = (from, to) => from === "c" || to === "c";
  return { world, journal };
}

/** What a node shows when all have met again, and once more when earlier lives of a are forgotten. */
function foundBy(node: WorldNode, world: MeshWorld): unknown[] {
  const map = new MeshMap(node.store, "");
  world.pass(120_000);
  world.loses = () => false;
  world.pass(5000);
  const found = map.get("x");
  forgotten(world, "a", node);
  return [found, map.get("x")];
}

const KEPT = ["precious", "precious"];

describe("nothing is forgotten too early", () => {
  test("while a member is missing that may hold more", () => {
    const { world } = precious();
    expect(foundBy(world.begin("a"), world)).toEqual(KEPT);
  });

  test("while one is missing that nobody remembers", () => {
    const { world, journal } = precious();
    world.begin("b", { journal });
    expect(foundBy(world.begin("a"), world)).toEqual(KEPT);
  });

  test("while one may have got more from a life that has ended since", () => {
    const world = new MeshWorld();
    const links = (...open: string[]) => {
      world.loses = (from, to) => !open.includes([from, to].sort().join(""));
    };
    const b = world.begin("b");
    const c = world.begin("c");
    const { store } = world.begin("a");
    new MeshMap(store, "").set("y", "known");
    world.pass(5000);
    links("ac");
    new MeshMap(store, "").set("x", "precious");
    world.until(() => new MeshMap(c.store, "").has("x"));
    links("ab");
    const again = world.begin("a");
    world.pass(5000);
    links("bc");
    world.until(() => new MeshMap(b.store, "").has("x"));
    links("ac");
    world.begin("c");
    expect(foundBy(again, world)).toEqual(KEPT);
  });
});

test("a node that is alone forgets nothing, because others may come", () => {
  const world = new MeshWorld();
  const b = world.begin("b");
  // This life had no disk yet.
  new MeshMap(world.begin("a").store, "").set("x", "precious");
  world.pass(5000);
  world.loses = () => true;
  const alone = { journal: journalInMemory(), peers: [] };
  new MeshMap(world.begin("a", alone).store, "").set("y", 1);
  world.pass(5000);
  const again = world.begin("a", alone);
  world.pass(60_000);
  world.loses = () => false;
  again.core.membership.join(["b"]);
  world.pass(60_000);
  expect(new MeshMap(b.store, "").get("x")).toBe("precious");
});

test("what a forgotten life has sent comes too late to do harm", () => {
  const world = new MeshWorld();
  const [a, b] = [world.begin("a"), world.begin("b")];
  new MeshMap(b.store, "").set("x", "standing");
  new MeshMap(a.store, "").set("y", "known");
  world.pass(5000);
  world.loses = (from) => from === "a";
  new MeshMap(a.store, "").set("x", "unheard");
  world.pass(100);
  world.loses = () => false;
  forgotten(world, "a", world.begin("a"));
  forgotten(world, "a", b);
  for (const { to, bytes } of world.lost) if (to === "b") b.core.receive(bytes);
  world.pass(5000);
  expect(new MeshMap(b.store, "").get("x")).toBe("standing");
});

test("what was sent to an earlier life is none to this one, as it may answer what that one has asked", () => {
  const world = new MeshWorld();
  const b = world.begin("b");
  world.begin("a");
  world.pass(1000);
  world.loses = (_from, to, [kind]) => to === "a" && kind === GOSSIP;
  new MeshMap(b.store, "").set("x", 1);
  world.pass(100);
  const again = world.begin("a");
  world.pass(100);
  for (const { bytes } of world.lost) again.core.receive(bytes);
  expect(again.core.state.size).toBe(0);
  world.loses = () => false;
  expect(world.until(() => new MeshMap(again.store, "").has("x"))).toBeLessThan(2000);
});

test("a node that has a disk begins a later life whatever its clock shows", () => {
  const world = new MeshWorld();
  const b = world.begin("b");
  const journal = journalInMemory();
  world.pass(HOUR_MS);
  new MeshMap(world.begin("a", { journal }).store, "").set("y", "known");
  world.pass(5000);
  forgotten(world, "a", world.begin("a", { journal }));
  forgotten(world, "a", b);
  // Nobody hears this life, but it has promised to keep what is flushed.
  world.loses = () => true;
  const late = world.begin("a", { journal }, -HOUR_MS);
  world.pass(1);
  new MeshMap(late.store, "").set("x", "promised");
  let isFlushed = false;
  late.core.flush(() => (isFlushed = true));
  expect(isFlushed).toBe(true);
  world.kill("a");
  world.loses = () => false;
  world.begin("a", { journal });
  world.pass(60_000);
  expect(new MeshMap(b.store, "").get("x")).toBe("promised");
});

test("what was deleted while a node with a disk was away is deleted there, too, whoever is left to say so", () => {
  const world = new MeshWorld();
  const [mine, theirs] = [{ journal: journalInMemory() }, { journal: journalInMemory() }];
  const a = world.begin("a", mine);
  const b = world.begin("b", theirs);
  world.pass(3000);
  new MeshMap(b.store, "").set("x", 1);
  world.pass(1000);
  b.core.close();
  world.pass(1000);
  new MeshMap(a.store, "").delete("x");
  world.pass(30_000);
  const c = world.begin("c");
  world.pass(5000);
  a.core.close();
  world.pass(1000);
  const again = world.begin("b", theirs);
  world.pass(30_000);
  for (const node of [again, c]) expect([...new MeshMap(node.store, "").entries()]).toEqual([]);
});

test("a key stays deleted after a restart if its tombstone is collected before the next push", () => {
  const world = new MeshWorld();
  const options = { journal: journalInMemory(), pushMs: HOUR_MS };
  const { core, store } = world.begin("a", options);
  const map = new MeshMap(store, "");
  map.set("x", 1);
  core.flush(() => {});
  map.delete("x");
  world.until(() => core.state.size === 0);
  core.close();
  expect([...new MeshMap(world.begin("a", options).store, "").entries()]).toEqual([]);
});
