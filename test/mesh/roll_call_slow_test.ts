/** Tests that a node evicts a value only after the other nodes have answered, and what that costs. */
import { describe, expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { heapBytes } from "../support/hostile.ts";
import { byTier, LONG, NIGHTLY, seedFor } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { recordingLogger } from "./discovery/recording_logger.ts";
import { countBytes, DIR, repeat } from "./scenarios.ts";

const KEYS = Array.from({ length: 20 }, (_, index) => `session/${index}`);
const TTL = { ttlMs: 15_000 };
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** The documented limit on held values, for a node whose unexpired values are much smaller. */
const HELD_BYTES_MAX = 64 * 1024 * 1024;

/** Nodes on the hosts a, b, c and so on. They have random IDs, so a restart changes the ID. */
class Deployment {
  readonly meshes = new Map<string, Mesh>();
  readonly sim: MeshSimulation;
  readonly #seeds: readonly string[];
  readonly #options: object;

  constructor(sim: MeshSimulation, seeds: readonly string[], options: object) {
    this.sim = sim;
    this.#seeds = seeds;
    this.#options = options;
  }

  static async open(sim: MeshSimulation, names: string, options = {}): Promise<Deployment> {
    const deployment = new Deployment(sim, names.split(""), options);
    await Promise.all(names.split("").map(async (name) => (await deployment.start(name)).joined()));
    return deployment;
  }

  get(name: string): Mesh {
    return this.meshes.get(name)!;
  }

  /** Starts a node, and first kills the one that runs on that host. */
  async start(name: string, options = {}): Promise<Mesh> {
    if (this.meshes.has(name)) this.sim.kill(name);
    const all: object = { id: undefined, seeds: this.#seeds, ...this.#options, ...options };
    const mesh = await this.sim.open(name, all);
    this.meshes.set(name, mesh);
    return mesh;
  }

  /** Cuts off some hosts, and waits until they have been declared dead. */
  cut(names: string): Promise<void> {
    this.sim.partition(names.split(""));
    return this.sim.sleep(12_000);
  }

  /** Writes values that expire after a second, for the rest of the simulation. */
  churn(name: string, countPerSecond: number, valueBytes = 1): void {
    let serial = 0;
    repeat(this.sim, 1000, () => {
      for (let left = countPerSecond; left > 0; left--)
        this.get(name).map("churn").set(`${serial++}`, "x".repeat(valueBytes), { ttlMs: 1000 });
    });
  }

  async close(name: string): Promise<void> {
    await this.get(name).close();
    this.meshes.delete(name);
  }

  /** Lets time pass while all nodes are paused, which is much faster than simulating them. */
  async skip(durationMs: number): Promise<void> {
    for (const name of this.meshes.keys()) this.sim.process(name).pause();
    await this.sim.sleep(durationMs);
    for (const name of this.meshes.keys()) this.sim.process(name).resume();
    await this.sim.sleep(5000);
  }

  get held(): number[] {
    return Array.from(this.meshes.values(), (mesh) => mesh.status().storage.heldEntries);
  }
}

type Change = (nodes: Deployment) => Promise<unknown>;

function cutLink(sim: MeshSimulation, one: string, other: string): void {
  sim.drop(({ from, to }) => (from === one && to === other) || (from === other && to === one));
}

describe("keys that node a keeps renewing survive", () => {
  test.each<[string, string, Change, object]>([
    ["a restart in the minority", "abcde", (n) => n.cut("de").then(() => n.start("e")), {}],
    [
      "a reboot of the whole minority",
      "abcde",
      (n) => n.cut("de").then(() => Promise.all([n.start("d"), n.start("e")])),
      { dir: DIR, bootstrapExpect: 1 },
    ],
    ["a new node beside a cut-off one", "abc", (n) => n.cut("cx").then(() => n.start("x")), {}],
    ["a partition with a in the minority", "abc", (n) => n.cut("a"), {}],
    [
      "a cut-off node that keeps writing and forgets its peers",
      "abc",
      (n) => n.cut("c").then(() => n.churn("c", 20)),
      { reapTimeoutMs: 2000 },
    ],
    [
      "the loss of a node that could reach only one peer",
      "abc",
      async (n) => {
        cutLink(n.sim, "a", "c");
        await n.sim.sleep(30_000);
        cutLink(n.sim, "a", "b");
      },
      {},
    ],
    [
      "two new nodes beside a cut-off one",
      "abc",
      (n) => n.cut("cxy").then(() => Promise.all([n.start("x"), n.start("y")])),
      {},
    ],
    [
      "a restart without peers",
      "ab",
      (n) => n.cut("b").then(() => n.start("b", { seeds: [] })),
      { dir: DIR },
    ],
  ])("%s", (_, names, fault, options) =>
    simulateMesh(async (sim) => {
      const nodes = await Deployment.open(sim, names, options);
      // The writer is on the far side, so only its own roster entry shows that node a has the keys.
      for (const key of KEYS) nodes.get(names.at(-1)!).set(key, 1, TTL);
      await sim.sleep(100);
      repeat(sim, 5000, () => KEYS.forEach((key) => nodes.get("a").touch(key, TTL)));
      await sim.sleep(3000);
      await fault(nodes);
      await sim.sleep(45_000);
      sim.heal();
      await sim.sleep(45_000);
      for (const [name, mesh] of nodes.meshes) expect(mesh.size, name).toBe(KEYS.length);
    }),
  );
});

describe("keys that are written after a quiet period, and that node a keeps renewing, survive", () => {
  test.each<[string, Change]>([
    [
      "a partition that lets node a receive them, but not announce that",
      async (n) => {
        n.sim.drop(({ from }) => from === "a");
        await n.sim.sleep(100);
        n.sim.partition(["a"]);
        await n.start("b");
      },
    ],
    ...[-2 * DAY_MS, 2 * DAY_MS].map((skewMs): [string, Change] => [
      `a restart of the cut-off writer with a clock that is wrong by ${skewMs} ms`,
      async (n) => {
        await n.sim.sleep(100);
        await n.cut("a");
        n.sim.host("b").clockSkewMs = skewMs;
        await n.start("b");
        await n.sim.sleep(30_000);
        n.sim.host("b").clockSkewMs = 0;
      },
    ]),
  ])("%s", (_, fault) =>
    simulateMesh(async (sim) => {
      const nodes = await Deployment.open(sim, "ab", { dir: DIR, bootstrapExpect: 1 });
      nodes.get("b").set("earlier", 1, TTL);
      await sim.sleep(3000);
      await nodes.skip(20 * MINUTE_MS);
      repeat(sim, 5000, () => KEYS.forEach((key) => nodes.get("a").touch(key, TTL)));
      for (const key of KEYS) nodes.get("b").set(key, 1, TTL);
      await fault(nodes);
      await sim.sleep(45_000);
      sim.heal();
      await sim.sleep(45_000);
      for (const [name, mesh] of nodes.meshes) expect(mesh.size, name).toBe(KEYS.length);
    }),
  );
});

test("keys survive if a node returns from a long partition just long enough to fetch them", () =>
  simulateMesh(async (sim) => {
    const nodes = await Deployment.open(sim, "ab", { dir: DIR, bootstrapExpect: 1 });
    const a = nodes.get("a");
    const ttl = { ttlMs: 2 * MINUTE_MS };
    a.set("earlier", 1, TTL);
    await sim.sleep(3000);
    await nodes.cut("a");
    await sim.sleep(6 * MINUTE_MS);
    for (const key of KEYS) nodes.get("b").set(key, 1, ttl);
    sim.heal();
    sim.drop(() => a.size > 0);
    repeat(sim, 5000, () => KEYS.forEach((key) => a.touch(key, ttl)));
    await sim.sleep(MINUTE_MS);
    await nodes.start("b");
    await sim.sleep(3 * MINUTE_MS);
    sim.heal();
    await sim.sleep(45_000);
    expect([a.size, nodes.get("b").size]).toEqual([KEYS.length, KEYS.length]);
  }));

test("keys survive if a node fetches them in a short visit, and renews them offline", () =>
  simulateMesh(async (sim) => {
    const nodes = await Deployment.open(sim, "ab", { dir: DIR });
    nodes.get("a").set("earlier", 1, TTL);
    await sim.sleep(3000);
    await nodes.close("a");
    await nodes.skip(11 * MINUTE_MS);
    for (const key of KEYS) nodes.get("b").set(key, 1, TTL);
    await nodes.start("a");
    await sim.sleep(800);
    await nodes.close("a");
    sim.partition(["a"]);
    const a = await nodes.start("a");
    repeat(sim, 5000, () => KEYS.forEach((key) => a.touch(key, TTL)));
    await sim.sleep(30_000);
    sim.heal();
    await sim.sleep(45_000);
    expect([a.size, nodes.get("b").size]).toEqual([KEYS.length, KEYS.length]);
  }));

/** Leaves nodes a and b holding `KEYS` for a node that crashed over five minutes ago. */
async function openAfterCrash(sim: MeshSimulation, options = {}): Promise<Deployment> {
  const nodes = await Deployment.open(sim, "abc", options);
  for (const key of KEYS) nodes.get("a").set(key, 1, TTL);
  await sim.sleep(3000);
  sim.kill("c");
  nodes.meshes.delete("c");
  await sim.sleep(20_000);
  await nodes.skip(5 * MINUTE_MS);
  return nodes;
}

describe("after a node has crashed for good", () => {
  test.each<[string, Change]>([
    ["nodes join and leave", (n) => (n.meshes.has("x") ? n.close("x") : n.start("x"))],
    ["a node is replaced", (n) => n.close("b").then(() => n.start("b"))],
    [
      "partitions come and go",
      (n) =>
        n
          .cut("b")
          .then(() => n.sim.sleep(10_000))
          .then(() => n.sim.heal()),
    ],
  ])("later values are freed although %s", (_, change) =>
    simulateMesh(async (sim) => {
      const nodes = await openAfterCrash(sim);
      for (let round = 0; round < 5; round++) {
        for (let index = 0; index < 200; index++) nodes.get("a").set(`${round}/${index}`, 1, TTL);
        await sim.sleep(1000);
        await change(nodes);
        await sim.sleep(40_000);
        expect(new Set(nodes.held)).toEqual(new Set([KEYS.length]));
      }
    }),
  );

  test.each([
    ["get their data from a peer", {}],
    ["load their data from disk", { dir: DIR }],
  ])("values are held for one day in total by processes that %s", (_, options) =>
    simulateMesh(
      async (sim) => {
        const nodes = await openAfterCrash(sim, options);
        for (let round = 0; round < 3; round++) {
          await nodes.skip(7.9 * HOUR_MS);
          for (const name of "ab") await (await nodes.start(name)).joined();
          await sim.sleep(20_000);
        }
        expect(nodes.held).toEqual([KEYS.length, KEYS.length]);
        await nodes.skip(15 * MINUTE_MS);
        expect(nodes.held).toEqual([0, 0]);
      },
      { timeLimitMs: 2 * DAY_MS },
    ),
  );
});

describe("expired values are freed", () => {
  test.each<[string, Change, object]>([
    ["after a node has closed", (n) => n.close("c"), {}],
    [
      "after a node has closed during the first write after a quiet period",
      async (n) => {
        await n.skip(6 * MINUTE_MS);
        n.get("a").set("k", 1, TTL);
        await n.close("c");
      },
      {},
    ],
    [
      "after a node has restarted from its directory under a new ID",
      (n) => n.start("c"),
      { dir: DIR },
    ],
    [
      "after such a restart from a compacted journal",
      async (n) => {
        for (let round = 0; round < 20; round++) {
          n.get("c").set("large", "x".repeat(50_000));
          await n.get("c").flush();
        }
        n.get("c").delete("large");
        await n.sim.sleep(100);
        await n.start("c");
      },
      { dir: DIR },
    ],
    ["although the link between two nodes is broken", async (n) => cutLink(n.sim, "a", "c"), {}],
  ])("%s", (_, change, options) =>
    simulateMesh(async (sim) => {
      const nodes = await Deployment.open(sim, "abc", { reapTimeoutMs: 5000, ...options });
      for (const key of KEYS) nodes.get("a").set(key, 1, TTL);
      await sim.sleep(3000);
      await change(nodes);
      await sim.sleep(25_000);
      for (const [name, mesh] of nodes.meshes) expect(mesh.status().storage.entries, name).toBe(0);
    }),
  );

  test("after a crash, except those that the crashed node may have had", () =>
    simulateMesh(async (sim) => {
      const nodes = await Deployment.open(sim, "abc");
      nodes.churn("a", 20);
      await sim.sleep(10_000);
      await nodes.start("c");
      await sim.sleep(120_000);
      expect(Math.max(...nodes.held)).toBeLessThan(10 * 20);
    }));
});

test("a node that only reads for a moment leaves no record behind", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    a.set("k", 1, TTL);
    const guest = await sim.open("guest", { seeds: ["a"] });
    await guest.joined();
    await sim.sleep(100);
    await guest.close();
    await sim.sleep(1000);
    expect(a.status().storage.generations).toBe(1);
  }));

test(
  "held values stay within their limit through 100 crashes under new IDs, with a warning",
  NIGHTLY,
  () =>
    simulateMesh(async (sim) => {
      const { logger, linesOf } = recordingLogger();
      const nodes = await Deployment.open(sim, "ab", { logger });
      const baseBytes = heapBytes();
      nodes.churn("a", 200, 1000);
      let heldBytesPeak = 0;
      repeat(sim, 100, () => {
        for (const mesh of nodes.meshes.values())
          heldBytesPeak = Math.max(heldBytesPeak, mesh.status().storage.heldBytes);
      });
      for (let crash = 0; crash < 100; crash++) {
        await nodes.start("b");
        nodes.get("b").set("k", 1, TTL);
        await sim.sleep(2000);
      }
      // An empty node takes the place of the last one, whose memory would otherwise be counted.
      await nodes.start("b", { seeds: [], cluster: "other" });
      await sim.sleep(120_000);
      // The node also stores the values of the last seconds, and a record for each process.
      expect(heapBytes() - baseBytes).toBeLessThan(1.1 * HELD_BYTES_MAX);
      expect(heldBytesPeak).toBeGreaterThan(0.9 * HELD_BYTES_MAX);
      expect(heldBytesPeak).toBeLessThanOrEqual(HELD_BYTES_MAX);
      expect(linesOf("held_values_evicted")[0]).toMatchObject({ heldBytesMax: HELD_BYTES_MAX });
    }),
);

test(
  "at the limit, a node keeps renewed values and evicts those that were never renewed",
  LONG,
  () =>
    simulateMesh(async (sim) => {
      const random = seededRandom(seedFor("held limit"));
      const nodes = await Deployment.open(sim, "ab");
      for (const key of KEYS) nodes.get("a").set(key, 1, TTL);
      repeat(sim, 5000, () => KEYS.forEach((key) => nodes.get("a").touch(key, TTL)));
      await sim.sleep(6000);
      await nodes.cut("a");
      await sim.sleep(10_000);
      // Each member change makes the values that node b has at that time worth holding.
      for (let round = 0; round < 8; round++) {
        for (let index = 0; index < 125; index++) {
          const value = "x".repeat(60_000 + randomBelow(random, 40_000));
          const ttlMs = 500 + randomBelow(random, 1000);
          nodes.get("b").map("churn").set(`${round}/${index}`, value, { ttlMs });
        }
        const visitor = await sim.open(`v${round}`, { seeds: ["b"] });
        await sim.sleep(3000);
        await visitor.close();
      }
      expect(sim.cluster.warnings.map(({ message }) => message)).toContainEqual(
        expect.stringContaining("held values have reached"),
      );
      expect(nodes.get("b").status().storage.heldBytes).toBeLessThanOrEqual(HELD_BYTES_MAX);
      sim.heal();
      await sim.sleep(45_000);
      expect([nodes.get("a").size, nodes.get("b").size]).toEqual([KEYS.length, KEYS.length]);
    }),
);

test("large short-lived values bring a roll call forward and stay below the limit", LONG, () =>
  simulateMesh(async (sim) => {
    const random = seededRandom(seedFor("urgent roll call"));
    // The roll calls of 13 nodes are normally 3 s apart, and 80 MB expire in that time.
    const meshes = await sim.openAll("abcdefghijklm".split(""), { tcp: false });
    await sim.sleep(5000);
    let heldBytesPeak = 0;
    repeat(sim, 50, () => {
      heldBytesPeak = Math.max(heldBytesPeak, meshes[0]!.status().storage.heldBytes);
    });
    for (let index = 0; index < 1000; index++) {
      const value = "x".repeat(60_000 + randomBelow(random, 40_000));
      meshes[0]!.set(`${index}`, value, { ttlMs: 50 + randomBelow(random, 100) });
      if (index % 10 === 9) await sim.sleep(30);
    }
    await sim.sleep(10_000);
    expect(sim.cluster.warnings).toEqual([]);
    expect(heldBytesPeak).toBeGreaterThan(0.4 * HELD_BYTES_MAX);
    expect(heldBytesPeak).toBeLessThan(0.75 * HELD_BYTES_MAX);
  }),
);

/** Returns the bytes that a node receives in the 20 seconds in which `keyCount` keys expire. */
function measureBytes(keyCount: number): Promise<number> {
  return simulateMesh(async (sim) => {
    const nodes = await Deployment.open(sim, "abc");
    for (let index = 0; index < keyCount; index++)
      nodes.get("a").set(`${index}`, 1, { ttlMs: 10_000 + (20_000 * index) / keyCount });
    await sim.sleep(11_000);
    const receivedBytes = countBytes(sim, "b");
    await sim.sleep(20_000);
    return receivedBytes();
  });
}

test("the traffic of roll calls does not depend on the number of keys that expire", async () => {
  expect(await measureBytes(10_000)).toBeLessThan(1.2 * (await measureBytes(100)));
});

for (const [rows, tier] of byTier([12], [50]))
  test.each(rows)(
    "each of %i nodes sends at most 2 kB/s while a key expires every second",
    tier,
    (count) =>
      simulateMesh(async (sim) => {
        const names = Array.from({ length: count }, (_, index) => `node-number-${index}`);
        const [first] = await sim.openAll(names, { seeds: names.slice(0, 3) });
        await sim.sleep(10_000);
        for (let index = 0; index < 60; index++)
          first!.set(`${index}`, 1, { ttlMs: 5000 + 1000 * index });
        await sim.sleep(10_000);
        const sentBytes = new Map<string, number>();
        sim.drop(({ from, bytes }) => {
          sentBytes.set(from, (sentBytes.get(from) ?? 0) + bytes.length);
          return false;
        });
        await sim.sleep(50_000);
        const bytesPerSecond = Math.max(...sentBytes.values()) / 50;
        console.log(`The busiest of ${count} nodes sent ${bytesPerSecond} B/s.`);
        expect(bytesPerSecond).toBeLessThan(2000);
      }),
  );
