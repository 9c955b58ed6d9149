/** Tests that data survives when several nodes leave, and that survivors see them as having left. */
import { describe, expect, test } from "vitest";

import { type DrainResult, type Mesh, NoPeerError } from "../../mesh/mod.ts";
import { runs, seeds } from "../support/runs.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { recordingLogger } from "./discovery/recording_logger.ts";
import { recordEvents } from "./membership/membership_helpers.ts";
import { DIR, durationMs, fill, isPendingAfter } from "./scenarios.ts";
import { openCluster } from "./traffic_helpers.ts";

/** Follows "Graceful shutdown" in docs/mesh/deployment.md. */
async function shutDown(mesh: Mesh): Promise<DrainResult> {
  const result = await mesh.drain();
  await mesh.close();
  return result;
}

describe.each(seeds(1, 10))("seed %s", (seed) => {
  test.each([{}, { dir: DIR }])(
    "nodes with %o that drain together wait for one that stays",
    (dir) =>
      simulateMesh(
        async (sim) => {
          const [a, b, stays] = await sim.openAll(["a", "b", "stays"], dir);
          sim.cluster.after(1500, sim.partition(["stays"]));
          fill(a, 1000, 200);
          await a.flush();
          const results = await Promise.all([a, b].map(shutDown));
          expect(results).toEqual([{ isHandedOff: true }, { isHandedOff: true }]);
          expect(stays.status().keyCount).toBe(1000);
        },
        { seed },
      ),
  );

  test("if every node leaves, each drain() ends and reports that no peer took the data", () =>
    simulateMesh(
      async (sim) => {
        const nodes = await openCluster(sim, 6);
        for (const mesh of nodes) mesh.set(mesh.id, 1);
        const results = Promise.all(nodes.map((mesh) => mesh.drain()));
        expect(await durationMs(sim, results)).toBeLessThan(2000);
        expect(await results).toEqual(nodes.map(() => ({ isHandedOff: false })));
      },
      { seed },
    ));

  test("a node that joins while all others are leaving takes the data", () =>
    simulateMesh(
      async (sim) => {
        const [a, b] = await sim.openAll(["a", "b"]);
        a.set("x", 1);
        await a.flush();
        const results = Promise.all([a, b].map(shutDown));
        await sim.sleep(200);
        const newcomer = await sim.open("newcomer", { seeds: ["b"] });
        expect((await results)[0]).toEqual({ isHandedOff: true });
        expect(newcomer.get("x")).toBe(1);
      },
      { seed },
    ));

  test.each(["drain and close", "only close"])("survivors see at once that nodes %s", (how) =>
    simulateMesh(
      async (sim) => {
        const nodes = await openCluster(sim, runs(20, 60));
        const survivors = nodes.slice(-2);
        const leaving = nodes.slice(0, -2);
        const logs = survivors.map(recordEvents);
        await Promise.all(
          leaving.map((mesh) => (how === "only close" ? mesh.close() : shutDown(mesh))),
        );
        await sim.sleep(100);
        const expected = leaving.map(({ id }) => `${id} left`).sort();
        for (const log of logs) expect(log.toSorted()).toEqual(expected);
        await sim.sleep(60_000);
        for (const log of logs) expect(log).toHaveLength(expected.length);
      },
      { seed },
    ),
  );
});

test("survivors see nodes as having left if a handshake takes 400 ms", () =>
  simulateMesh(
    async (sim) => {
      const names = Array.from({ length: 40 }, (_, index) => `n${index}`);
      const nodes = await sim.openAll(names, { seeds: ["n0"] });
      const logs = nodes.slice(-2).map(recordEvents);
      await Promise.all(nodes.slice(0, -2).map((mesh) => mesh.close()));
      await sim.sleep(1000);
      expect(logs.flat().filter((event) => event.endsWith("left"))).toHaveLength(2 * 38);
    },
    { latencyMs: 200 },
  ));

test("a leaving node is reported as having left even if its last message is lost", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const log = recordEvents(b);
    await a.drain();
    await sim.sleep(100);
    expect([a.status().isLeaving, b.peers[0]!.isLeaving]).toEqual([true, true]);
    sim.kill("a");
    await sim.until(() => log.length > 0);
    expect(log).toEqual(["a left"]);
  }));

test("drain() on a node without data succeeds without a peer", () =>
  simulateMesh(async (sim) => {
    expect(await (await sim.open("a")).drain()).toEqual({ isHandedOff: true });
  }));

describe("flush() without a directory", () => {
  test.each(["never had a peer", "has only a leaving peer", "has only a peer that left"])(
    "rejects on a node that %s",
    (history) =>
      simulateMesh(async (sim) => {
        const [a, b] = await sim.openAll(history === "never had a peer" ? ["a"] : ["a", "b"]);
        await a.joined();
        await b?.drain();
        if (history === "has only a peer that left") await b!.close();
        a.set("x", 1);
        const outcome = a.flush().catch((error: unknown) => error);
        expect(await durationMs(sim, outcome)).toBeLessThan(10_100);
        expect(await outcome).toBeInstanceOf(NoPeerError);
      }),
  );

  test.each([
    {
      until: "it starts a new mesh",
      options: { seeds: ["a", "b"], seedTimeoutMs: 60_000, bootstrapExpect: 1 },
    },
    { until: "its failed peer is reaped", options: { reapTimeoutMs: 60_000 }, peer: "b" },
  ])("waits until $until, and can be repeated after the error", ({ options, peer }) =>
    simulateMesh(async (sim) => {
      const [a] = await sim.openAll(peer === undefined ? ["a"] : ["a", peer], options);
      if (peer !== undefined) {
        await a.joined();
        sim.kill(peer);
      }
      a.set("x", 1);
      const outcome = a.flush().catch((error: unknown) => error);
      expect(await isPendingAfter(sim, 50_000, outcome)).toBe(true);
      expect(await outcome).toBeInstanceOf(NoPeerError);
      const b = await sim.open("b", { seeds: ["a"] });
      await a.flush();
      expect(b.get("x")).toBe(1);
    }),
  );

  test("warns during a partition, and completes after it", () =>
    simulateMesh(async (sim) => {
      const { logger, linesOf } = recordingLogger();
      const [a] = await sim.openAll(["a", "b"], { logger });
      await a.joined();
      sim.partition(["a"]);
      a.set("x", 1);
      const flushed = a.flush();
      expect(await isPendingAfter(sim, 50_000, flushed)).toBe(true);
      expect(linesOf("flush_stalled")).toHaveLength(1);
      sim.heal();
      await flushed;
    }));
});

test("a node that closes after a short outage is seen as left", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { seeds: ["a"] });
    await sim.sleep(5000);
    // During the outage, a new handshake times out. Afterward, the old session works again.
    const heal = sim.cluster.network.partition(["a"]);
    for (const mesh of [a, b]) mesh.set(mesh.id, 1);
    await sim.sleep(3000);
    heal();
    await sim.until(() => a.get("b") === 1 && b.get("a") === 1);
    await a.close();
    await sim.sleep(100);
    expect(b.peers).toMatchObject([{ id: "a", status: "left" }]);
  }));
