/** Tests that restarted nodes find each other, keep the data and become ready without an operator. */
import { describe, expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import type { Mesh, MeshOptions } from "../../mesh/mod.ts";
import { byTier, seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { recordingLogger } from "./discovery/recording_logger.ts";
import { countBytes, DIR, durationMs, fill, isPendingAfter } from "./scenarios.ts";

const KEY_COUNT = 100;
const REAP_TIMEOUT_MS = 30_000;

/** The seeds of the host at `index`. Only in the last layout does the first node have any. */
const LAYOUTS = {
  star: (hosts: string[], index: number) => hosts.slice(0, Math.min(1, index)),
  chain: (hosts: string[], index: number) => hosts.slice(0, index).slice(-1),
  shared: (hosts: string[]) => hosts.slice(0, 3),
};

const DEFAULTS = {
  size: 2,
  layout: "star" as keyof typeof LAYOUTS,
  hasNewIds: false,
  isReversed: false,
  /** How the first node stops. The others always drain and close. */
  stop: "close" as "close" | "kill" | "drain and kill",
  downMs: 1200,
  gapMs: 0,
  latencyMs: 1,
};

type Rollout = typeof DEFAULTS;

function hostsOf(size: number): string[] {
  return Array.from({ length: size }, (_, index) => `n${index}`);
}

/** Starts a mesh that has data. `restart` resolves once the new process has joined. */
async function deploy(sim: MeshSimulation, rollout: Rollout) {
  const hosts = hostsOf(rollout.size);
  const nodes: Mesh[] = [];
  let startCount = 0;
  const start = async (index: number): Promise<void> => {
    nodes[index] = await sim.open(hosts[index]!, {
      seeds: LAYOUTS[rollout.layout](hosts, index),
      reapTimeoutMs: REAP_TIMEOUT_MS,
      ...(rollout.hasNewIds && { id: `process${startCount++}` }),
    });
    await nodes[index].joined();
  };
  const restart = async (index: number): Promise<void> => {
    const stop = index === 0 ? rollout.stop : "close";
    if (stop !== "kill") expect(await nodes[index]!.drain()).toEqual({ isHandedOff: true });
    if (stop === "close") await nodes[index]!.close();
    else sim.kill(hosts[index]!);
    await sim.sleep(rollout.downMs);
    await start(index);
  };
  await Promise.all(hosts.map((_, index) => start(index)));
  fill(nodes[0]!, KEY_COUNT);
  await sim.sleep(10_000);
  return { nodes, restart };
}

function expectRolloutToKeepData(rollout: Rollout, seed: string): Promise<void> {
  return simulateMesh(
    async (sim) => {
      const { nodes, restart } = await deploy(sim, rollout);
      const order = [...nodes.keys()];
      if (rollout.isReversed) order.reverse();
      for (const index of [...order, ...order]) {
        await restart(index);
        await sim.sleep(rollout.gapMs);
      }
      await sim.until(
        () => nodes.every(({ size }) => size === KEY_COUNT),
        5000 + 20 * rollout.latencyMs,
      );
    },
    { seed, latencyMs: rollout.latencyMs },
  );
}

describe("a rolling restart keeps the data", () => {
  test.each<Partial<Rollout>>([
    ...[1000, 1100, 1200, 1300, 1400].map((downMs) => ({ downMs, gapMs: 100 })),
    { hasNewIds: true, downMs: 2 * REAP_TIMEOUT_MS },
    { hasNewIds: true, latencyMs: 600 },
    { hasNewIds: true, downMs: 0, size: 3 },
    { hasNewIds: true, downMs: 0, stop: "drain and kill" },
  ])("if the first node has no seeds, with %o", (changes) =>
    expectRolloutToKeepData({ ...DEFAULTS, ...changes }, "1"),
  );

  test.each(seeds(4, 1000))("in a random configuration (seed %s)", (seed) => {
    const random = seededRandom(seed);
    const pick = <const T>(...choices: T[]): T => choices[randomBelow(random, choices.length)]!;
    const size = pick(2, 3, 5);
    const rollout: Rollout = {
      size,
      layout: pick("star", "chain", "shared"),
      hasNewIds: pick(false, true),
      isReversed: pick(false, true),
      stop: pick("close", "drain and kill"),
      downMs: pick(0, 500, 3000, 10_000, 90_000) * random(),
      gapMs: pick(0, 100, 2000) * random(),
      latencyMs: pick(1, 1, 50, 240, 600),
    };
    return expectRolloutToKeepData(rollout, seed);
  });
});

describe("a first node that returns at a new address behind its DNS name gets the data", () => {
  test.each([
    ["from the drain of the only other node", 1],
    ["within three seconds", 2],
  ])("%s", (_, otherCount) =>
    simulateMesh(async (sim) => {
      const startFirst = (host: string): Promise<Mesh> => {
        sim.cluster.dns.set("first", [sim.host(host).ip]);
        return sim.open(host);
      };
      const old = await startFirst("old");
      fill(old, KEY_COUNT);
      const [other] = await sim.openAll(hostsOf(otherCount), { peers: ["first:7946"] });
      await sim.sleep(40_000);
      await old.close();
      await sim.sleep(2000);
      const restarted = await startFirst("new");
      await (otherCount === 1 ? other!.drain() : sim.sleep(3000));
      expect(restarted.size).toBe(KEY_COUNT);
    }),
  );
});

test("drain() finds a restarted former member that is not a seed", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    a.set("key", 1);
    for (let round = 0; round < 5; round++) {
      const b = await sim.open("b", { seeds: round === 0 ? ["a"] : [] });
      await b.joined();
      expect(await a.drain()).toEqual({ isHandedOff: true });
      await b.close();
      await sim.sleep(2300);
    }
    expect(await durationMs(sim, a.drain())).toBeCloseTo(1000, -2);
  }));

function rolloutsAfter(...downtimesMs: number[]) {
  return downtimesMs.flatMap((downMs) =>
    [2, 3, 5].flatMap((size) => [true, false].map((hasNewIds) => ({ downMs, size, hasNewIds }))),
  );
}

describe.each(["close", "kill"] as const)("after a %s of the first node", (stop) => {
  for (const [rows, tier] of byTier(
    rolloutsAfter(0, 300, 3000, 8000, 45_000),
    rolloutsAfter(900_000),
  ))
    test.each(rows)("it has the data within 3 s of its restart, with %o", tier, (changes) =>
      simulateMesh(async (sim) => {
        const { nodes, restart } = await deploy(sim, { ...DEFAULTS, ...changes, stop });
        await restart(0);
        await sim.sleep(3000);
        expect(nodes[0]!.size).toBe(KEY_COUNT);
      }),
    );
});

test("a seed that stays down costs each node under 200 bytes per second, and no further logs", () =>
  simulateMesh(async (sim) => {
    const { logger, linesOf } = recordingLogger();
    await sim.openAll(["a", "b", "c"], { logger, reapTimeoutMs: REAP_TIMEOUT_MS });
    sim.kill("a");
    await sim.sleep(60_000);
    const lines = linesOf("seed_changed");
    const sentBytes = countBytes(sim, "a");
    await sim.sleep(60_000);
    expect(sentBytes() / 2 / 60).toBeLessThan(200);
    expect(linesOf("seed_changed")).toEqual(lines);
  }));

describe("after a power cut from which one machine never returns", () => {
  const HOSTS = ["a", "b", "gone"];

  async function cutPower(sim: MeshSimulation, keyCount = KEY_COUNT): Promise<void> {
    const [a] = await sim.openAll(HOSTS, { dir: DIR });
    fill(a!, keyCount);
    await sim.sleep(10_000);
    for (const host of HOSTS) sim.powerCut(host);
  }

  function open(sim: MeshSimulation, host: string, options?: MeshOptions): Promise<Mesh> {
    return sim.open(host, { seeds: HOSTS, dir: DIR, ...options });
  }

  test.each<[string[], MeshOptions]>([
    [["b"], {}],
    [["a", "b"], {}],
    [["a", "b"], { bootstrapExpect: 3 }],
    [["empty", "a"], {}],
    [["empty", "a"], { bootstrapExpect: 3 }],
  ])("%j with %o join with the data after the seed timeout, and warn", (hosts, options) =>
    simulateMesh(async (sim) => {
      await cutPower(sim);
      const joins = hosts.map(async (host) => {
        const mesh = await open(sim, host, options);
        const waitedMs = await durationMs(sim, mesh.joined());
        expect(waitedMs).toBeGreaterThan(4900);
        expect(waitedMs).toBeLessThan(6000);
        expect(mesh.size).toBe(KEY_COUNT);
      });
      await Promise.all(joins);
      const warnings = sim.cluster.warnings.join("\n");
      expect(warnings).toMatch(new RegExp(`may be stale, because .*${sim.address("gone")}`));
      if (!hosts.includes("empty")) expect(warnings).not.toContain("not starting a new mesh");
    }),
  );

  test("a node whose directory is empty waits", () =>
    simulateMesh(async (sim) => {
      await cutPower(sim, 0);
      expect(await isPendingAfter(sim, 20_000, (await open(sim, "a")).joined())).toBe(true);
    }));

  test.each([1, 300])("new nodes wait across restarts, although one writes %i keys", (keyCount) =>
    simulateMesh(async (sim) => {
      for (let round = 0; round < 3; round++) {
        const nodes = [await open(sim, "a"), await open(sim, "b")];
        // The larger amount makes the node compact its journal.
        fill(nodes[0]!, keyCount, 1000);
        await sim.sleep(10_000);
        for (const mesh of nodes) {
          expect(mesh.status()).toMatchObject({ keyCount, join: { reason: "seed-silent" } });
          sim.kill(mesh.id);
        }
      }
    }),
  );

  test.each<MeshOptions>([
    { cluster: "misspelled" },
    { keys: [new Uint8Array(32).fill(1)], insecure: false },
  ])("a node with data on disk waits if a seed refuses it (%#)", (options) =>
    simulateMesh(async (sim) => {
      await cutPower(sim);
      await (await open(sim, "a")).joined();
      const b = await open(sim, "b", options);
      await sim.sleep(20_000);
      expect(b.status().join).toMatchObject({ reason: "refused" });
    }),
  );
});

test.each([
  { size: 4, crashed: ["n3"], latencyMs: 1, limitMs: 2100 },
  { size: 4, crashed: ["n0"], latencyMs: 1, limitMs: 2600 },
  { size: 12, crashed: ["n8", "n9", "n10", "n11"], latencyMs: 1, limitMs: 2100 },
  { size: 10, crashed: ["n9"], latencyMs: 300, limitMs: 6000 },
])("joined() waits briefly for crashed members: %j", ({ size, crashed, latencyMs, limitMs }) =>
  simulateMesh(
    async (sim) => {
      const { nodes } = await deploy(sim, { ...DEFAULTS, size, layout: "shared" });
      for (const host of crashed) sim.kill(host);
      await sim.sleep(500);
      const mesh = await sim.open("new", { seeds: hostsOf(3) });
      expect(await durationMs(sim, mesh.joined())).toBeLessThan(limitMs);
      expect(mesh.size).toBe(KEY_COUNT);
      for (const other of nodes.filter(({ id }) => !crashed.includes(id)))
        expect(other.send("new", "topic", 1).queued).toBe(1);
    },
    { latencyMs },
  ),
);

test("a member that was paused during a join omits the new node, except in a read group", () =>
  simulateMesh(async (sim) => {
    const [a, slow] = await sim.openAll(["a", "slow"]);
    a.set("key", 1);
    await Promise.all([a, slow].map((mesh) => mesh.readGroup("group").caughtUp()));
    await sim.sleep(2000);
    sim.process("slow").pause();
    const heal = sim.partition(["slow"]);
    const mesh = await sim.open("new", { seeds: ["a"] });
    await Promise.all([mesh.joined(), mesh.readGroup("group").caughtUp()]);
    heal();
    sim.process("slow").resume();
    slow.set("early", 1);
    expect(await slow.replicated()).toEqual({ confirmed: ["a"], unconfirmed: [] });
    await slow.readGroup("group").caughtUp();
    slow.set("key", 2);
    expect((await slow.readGroup("group").replicated()).confirmed).toEqual(["a", "new"]);
    expect([mesh.get("early"), mesh.get("key")]).toEqual([1, 2]);
  }));
