/** Tests large transfers and merges, including over slow and lossy links. */
import { describe, expect, test, vi } from "vitest";

import { seededRandom } from "../../lib/random.ts";
import { Mesh, type MeshTransport } from "../../mesh/mod.ts";
import { MemoryNetwork } from "../../lib/transport/memory_network.ts";
import { seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";
import {
  countBytes,
  DIR,
  durationMs,
  expectConvergence,
  fill,
  limitBandwidth,
  repeat,
  writeEverywhere,
} from "./scenarios.ts";

/** Enough keys for a merge to pause several times. */
const LARGE_KEY_COUNT = 15_000;

/** Returns a function that opens nodes on a transport that drops, duplicates and reorders messages. */
function lossyNetwork(
  sim: MeshSimulation,
  seed: string,
  lossRate: number,
): (id: string) => Promise<Mesh> {
  const random = seededRandom(seed);
  const network = new MemoryNetwork({ schedule: (deliver) => void sim.cluster.after(1, deliver) });
  return (id) => {
    const inner = network.transport(id);
    const transport: MeshTransport = {
      self: inner.self,
      start: (handlers) => inner.start(handlers),
      close: () => inner.close(),
      async send(to, bytes) {
        if (random() < lossRate) return;
        do {
          await sim.sleep(20 * random());
          await inner.send(to, bytes);
        } while (random() < lossRate);
      },
    };
    return Mesh.open({ id, transport, peers: ["a"], platform: sim.host(id).spawn().platform });
  };
}

describe.each(seeds(1, 10))("seed %s", (seed) => {
  test.each([
    { link: "30% loss", lossRate: 0.3, latencyMs: 5, bytesPerSecond: Infinity },
    { link: "a round trip of 800 ms", lossRate: 0.01, latencyMs: 400, bytesPerSecond: Infinity },
    { link: "20 kB/s", lossRate: 0, latencyMs: 20, bytesPerSecond: 20_000 },
  ])(
    "500 kB are synced and flushed over a link with $link",
    ({ lossRate, latencyMs, bytesPerSecond }) =>
      simulateMesh(
        async (sim) => {
          const random = seededRandom(seed);
          sim.drop(() => random() < lossRate);
          for (const id of ["a", "b"]) limitBandwidth(sim, id, bytesPerSecond);
          const a = await sim.open("a");
          fill(a, 500, 1000);
          const b = await sim.open("b", { seeds: ["a", "b"] });
          expect(await durationMs(sim, b.joined())).toBeLessThan(120_000);
          expect(b.status().keyCount).toBe(500);
          fill(b, 501, 1000);
          expect(await durationMs(sim, b.flush())).toBeLessThan(120_000);
          expect(a.status().keyCount).toBe(501);
        },
        { seed, latencyMs },
      ),
  );

  test("2 MB are synced over a transport that loses 20% and never retransmits", () =>
    simulateMesh(
      async (sim) => {
        const open = lossyNetwork(sim, seed, 0.2);
        fill(await open("a"), 2000, 1000);
        const b = await open("b");
        expect(await durationMs(sim, b.joined())).toBeLessThan(60_000);
        expect(b.status().keyCount).toBe(2000);
      },
      { seed },
    ));

  test("concurrent writes apply exactly once over a transport that loses 30% and never retransmits", () =>
    simulateMesh(
      async (sim) => {
        const meshes = await Promise.all(["a", "b", "c", "d"].map(lossyNetwork(sim, seed, 0.3)));
        const values = Array.from({ length: 60 }, (_, index) => index + 1);
        for (const value of values) {
          writeEverywhere(meshes[value % meshes.length]!, value);
          await sim.sleep(50);
        }
        await Promise.all(meshes.map((mesh) => mesh.flush()));
        await expectConvergence(sim, meshes, values);
      },
      { seed },
    ));
});

describe.each(seeds(1, 5))("a join over a link that is down 8 s in every 30 (seed %s)", (seed) => {
  const KEY_COUNT = 500;
  const VALUE_BYTES = 10_000;
  const PAYLOAD_BYTES = KEY_COUNT * VALUE_BYTES;

  /** Starts a newcomer behind a link that needs 40 s of connectivity for the payload. */
  async function startJoin(sim: MeshSimulation, hosts: readonly string[]): Promise<Mesh> {
    sim.drop(({ from, to }) => [from, to].includes("new") && sim.nowMs() % 30_000 > 22_000);
    let busyUntilMs = 0;
    sim.cluster.network.inject({
      decide(_, to, nowMs, bytes) {
        if (to !== "new") return { kind: "pass" };
        const queueMs = Math.max(0, busyUntilMs - nowMs);
        if (queueMs > 300) return { kind: "deliver", firings: [], copies: [] };
        const delayMs = queueMs + (40_000 * (bytes as Uint8Array).length) / PAYLOAD_BYTES;
        busyUntilMs = nowMs + delayMs;
        const copies = [{ delayMs, bytes: undefined, toSender: false }];
        return { kind: "deliver", firings: [], copies };
      },
    });
    return await sim.open("new", { seeds: hosts, dir: DIR });
  }

  test.each(["stays", "is replaced halfway"])("sends at most 1.5x if the source %s", (fate) =>
    simulateMesh(
      async (sim) => {
        const [source, other] = await sim.openAll(["source", "other"]);
        fill(source, KEY_COUNT, VALUE_BYTES);
        await source.flush();
        const stopBlocking = sim.partition(["other"]);
        const sentBytes = countBytes(sim, "new");
        const newcomer = await startJoin(sim, ["source", "new"]);
        if (fate !== "stays") {
          await sim.until(() => sentBytes() > PAYLOAD_BYTES / 2);
          sim.kill("source");
          stopBlocking();
          void newcomer.join([sim.address("other")]).catch(() => {});
        }
        expect(await durationMs(sim, newcomer.joined())).toBeLessThan(120_000);
        expect([...newcomer.entries()]).toEqual([...other.entries()]);
        expect(sentBytes()).toBeLessThan(1.5 * PAYLOAD_BYTES);
      },
      { seed, latencyMs: 25 },
    ),
  );

  test("does not fetch large pages again that were only delayed", () =>
    simulateMesh(
      async (sim) => {
        fill(await sim.open("source"), 50, PAYLOAD_BYTES / 50);
        const sentBytes = countBytes(sim, "new");
        await (await startJoin(sim, ["source"])).joined();
        expect(sentBytes()).toBeLessThan(1.2 * PAYLOAD_BYTES);
      },
      { seed, latencyMs: 25 },
    ));

  test("stores and journals the latest state if keys change during the transfer", () =>
    simulateMesh(
      async (sim) => {
        const source = await sim.open("source");
        fill(source, KEY_COUNT, VALUE_BYTES);
        const random = seededRandom(seed);
        let hasJoined = false;
        repeat(sim, 500, () => {
          const key = String(Math.floor(KEY_COUNT * random()));
          if (hasJoined) return;
          if (random() < 0.5) source.delete(key);
          else source.set(key, random());
        });
        const newcomer = await startJoin(sim, ["source"]);
        expect(await durationMs(sim, newcomer.joined())).toBeLessThan(120_000);
        hasJoined = true;
        await sim.sleep(30_000);
        await Promise.all([newcomer.close(), source.close()]);
        const restarted = await sim.open("new", { dir: DIR });
        expect([...restarted.entries()]).toEqual([...source.entries()]);
      },
      { seed, latencyMs: 25 },
    ));
});

describe("a node that is its own seed and is cut off during its join", () => {
  test("does not start an empty mesh if the transfer has not begun", () =>
    simulateMesh(
      async (sim) => {
        const source = await sim.open("source");
        source.set("x", 1);
        await source.joined();
        const newcomer = await sim.open("new", { seeds: ["source", "new"] });
        await new Promise((resolve) => void newcomer.on("peer", resolve));
        sim.cluster.after(30_000, sim.partition(["new"]));
        await newcomer.joined();
        expect(newcomer.get("x")).toBe(1);
      },
      { latencyMs: 25 },
    ));

  test("joins without its peer if it has data on disk and expects one node", () =>
    simulateMesh(
      async (sim) => {
        const [source, old] = await sim.openAll(["source", "new"], { dir: DIR });
        source.set("x", 1);
        await sim.sleep(1000);
        await old.close();
        const restarted = await sim.open("new", {
          seeds: ["source", "new"],
          dir: DIR,
          bootstrapExpect: 1,
        });
        await new Promise((resolve) => void restarted.on("peer", resolve));
        sim.cluster.after(120_000, sim.partition(["new"]));
        expect(await durationMs(sim, restarted.joined())).toBeLessThan(60_000);
      },
      { latencyMs: 25 },
    ));

  test("does not join through another newcomer while its source is only suspected", () =>
    simulateMesh(async (sim) => {
      const source = await sim.open("source");
      fill(source, 200, 5000);
      await source.joined();
      limitBandwidth(sim, "new", 100_000);
      const options = { seeds: ["source", "new"], peerTimeoutMs: 120_000 };
      const newcomer = await sim.open("new", options);
      await sim.sleep(2000);
      sim.cluster.after(90_000, sim.partition(["source"]));
      await sim.open("other", options);
      await newcomer.joined();
      expect(newcomer.status().keyCount).toBe(200);
    }));

  test("waits for the other members if its source leaves", () =>
    simulateMesh(async (sim) => {
      const [source] = await sim.openAll(["source", "other"]);
      fill(source, 200, 5000);
      await source.flush();
      limitBandwidth(sim, "new", 100_000);
      const newcomer = await sim.open("new", { seeds: ["source", "new"] });
      await sim.sleep(2000);
      await source.drain();
      await sim.sleep(1000);
      await source.close();
      sim.cluster.after(60_000, sim.partition(["new"]));
      await newcomer.joined();
      expect(newcomer.status().keyCount).toBe(200);
    }));
});

test("late pages of an interrupted download do not restart it once another has replaced it", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    const transport = network.transport("slow");
    const send = transport.send.bind(transport);
    const heldPages: (() => Promise<void>)[] = [];
    transport.send = async (to, bytes, options) => {
      if (to === "new" && bytes.length > 10_000) heldPages.push(() => send(to, bytes, options));
      else if (to !== "new" || heldPages.length === 0 || options?.bulk !== true)
        await send(to, bytes, options);
    };
    const open = (id: string): Promise<Mesh> =>
      openWithTransport(sim, { id, peers: ["slow"], transport: network.transport(id) });
    fill(await openWithTransport(sim, { id: "slow", transport }), 200, 5000);
    const newcomer = await open("new");
    await sim.until(() => heldPages.length > 0);
    await open("other");
    await sim.until(() => newcomer.status().keyCount === 200, 60_000);
    const heldCount = heldPages.length;
    await heldPages[0]!();
    await sim.sleep(5000);
    expect(heldPages).toHaveLength(heldCount);
  }));

test("a commit that is too large to push still reaches every node", () =>
  simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b", "c"], { fanout: 1 });
    fill(meshes[0], 20, 100_000);
    await sim.sleep(3000);
    expect(meshes.map((mesh) => mesh.status().keyCount)).toEqual([20, 20, 20]);
  }));

/** Opens two nodes and resolves when the second has merged only part of the first one's keys. */
async function interruptMerge(sim: MeshSimulation): Promise<[source: Mesh, merging: Mesh]> {
  const a = await sim.open("a");
  fill(a, LARGE_KEY_COUNT);
  const b = await sim.open("b", { seeds: ["a"], dir: DIR });
  await new Promise((resolve) => void b.on("change", resolve));
  expect(b.status().keyCount).toBeLessThan(LARGE_KEY_COUNT);
  return [a, b];
}

describe("during a large merge", () => {
  test.each(["close", "flush"] as const)(
    "%s() persists the entire delta and a write that depends on it",
    (method) =>
      simulateMesh(async (sim) => {
        const [, b] = await interruptMerge(sim);
        expect(b.delete("0")).toBe(true);
        sim.kill("a");
        await b[method]();
        sim.powerCut("b");
        const reopened = await sim.open("b", { dir: DIR });
        expect([reopened.get("0"), reopened.status().keyCount]).toEqual([
          undefined,
          LARGE_KEY_COUNT - 1,
        ]);
      }),
  );

  test("close() stops all events and timers", () =>
    simulateMesh(async (sim) => {
      const [, b] = await interruptMerge(sim);
      await b.close();
      const listener = vi.fn<() => void>();
      b.on("change", listener);
      expect(sim.process("b").usage).toMatchObject({ timers: 0, sockets: 0 });
      await sim.sleep(1000);
      expect(listener).not.toHaveBeenCalled();
    }));

  test("a power cut does not turn the unmerged keys into deletes", () =>
    simulateMesh(async (sim) => {
      const [a] = await interruptMerge(sim);
      sim.powerCut("b");
      const b = await sim.open("b", { seeds: ["a"], dir: DIR });
      await sim.sleep(10_000);
      for (const mesh of [a, b]) expect(mesh.status().keyCount).toBe(LARGE_KEY_COUNT);
    }));

  test("writes to merged and unmerged keys converge", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await interruptMerge(sim);
      const keys = ["0", String(LARGE_KEY_COUNT - 1)];
      for (const key of keys) b.set(key, "new");
      await b.drain();
      await b.joined();
      for (const mesh of [a, b]) expect(keys.map((key) => mesh.get(key))).toEqual(["new", "new"]);
    }));
});
