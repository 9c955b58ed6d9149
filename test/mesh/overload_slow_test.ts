/** Tests replication over a link that queues datagrams because it is slower than the writer. */
import { expect, test } from "vitest";

import type { MessageOutcome } from "../../lib/faults/outcome.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { countBytes, durationMs, fill, isPendingAfter, repeat } from "./scenarios.ts";

const BYTES_PER_MS = 100;
const QUEUE_MS_MAX = 200;

/** Puts a drop-tail queue in front of every host, so that the round trip grows with the load. */
function addBottleneck(sim: MeshSimulation): void {
  const idleAtMs = new Map<string, number>();
  const queueMs = (host: string): number => Math.max(0, (idleAtMs.get(host) ?? 0) - sim.nowMs());
  sim.drop(({ to, bytes }) => {
    if (queueMs(to) > QUEUE_MS_MAX) return true;
    idleAtMs.set(to, sim.nowMs() + queueMs(to) + bytes.length / BYTES_PER_MS);
    return false;
  });
  sim.cluster.network.inject({
    decide: (_from, to): MessageOutcome => ({
      kind: "deliver",
      copies: [{ delayMs: queueMs(to), bytes: undefined, toSender: false }],
      firings: [],
    }),
  });
}

test("queueing delay does not cause a retransmission storm", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    const sentBytes = countBytes(sim, "b");
    addBottleneck(sim);
    repeat(sim, 10, () => fill(a, 1, 4000));
    await sim.sleep(10_000);
    expect(sentBytes()).toBeLessThan(3 * 10_000 * BYTES_PER_MS);
  }));

test("overwrites that exceed the bandwidth do not build up a backlog", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    addBottleneck(sim);
    repeat(sim, 50, () => fill(a, 1, 20_000));
    await sim.sleep(15_000);
    expect(await durationMs(sim, a.flush())).toBeLessThan(15_000);
  }));

test("later flushes do not starve a flush while the peer is always behind", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    addBottleneck(sim);
    const flushes: Promise<void>[] = [];
    repeat(sim, 2000, () => {
      fill(a, 120, 10_000);
      flushes.push(a.flush());
    });
    expect(await isPendingAfter(sim, 40_000, flushes[0]!)).toBe(false);
  }));
