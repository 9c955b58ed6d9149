/**
 * Structure-aware fuzzing of every network decoder against live nodes in virtual time. No input may
 * crash or hang a node, or make its memory grow without bound.
 */
import { expect, test } from "vitest";
import { heapBytes } from "../support/hostile.ts";
import { runs, seedFor } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { chatEvents, chatFrames, scoresEntries, scoresRequests } from "./app_targets.ts";
import type { Episode, Target } from "./episode.ts";
import { applicationMessages, collections, messages, reports } from "./mesh_targets.ts";
import { Mutator } from "./mutator.ts";
import { reconciliation } from "./reconciliation_target.ts";
import { keyedStreams, streamsInTransit, streamStrangers } from "./stream_targets.ts";
import { datagrams, handshakePayloads, httpRequests, segments } from "./transport_targets.ts";

/** Targets and their number of inputs under `npm run test:nightly`. They add up to 1,103,000. */
const TARGETS: readonly (readonly [name: string, inputs: number, target: Target])[] = [
  ["datagrams, encrypted", 125_000, datagrams(true)],
  ["datagrams, unencrypted", 125_000, datagrams(false)],
  ["handshake payloads", 1000, handshakePayloads],
  ["segments", 380_000, segments],
  ["TCP strangers, encrypted", 50_000, streamStrangers(true)],
  ["TCP strangers, unencrypted", 50_000, streamStrangers(false)],
  ["TCP in transit, encrypted", 1000, streamsInTransit(true)],
  ["TCP in transit, unencrypted", 1000, streamsInTransit(false)],
  ["TCP sizes and acknowledgments", 1000, keyedStreams],
  ["HTTP requests", 4000, httpRequests],
  ["membership", 30_000, messages(/membership/)],
  ["probes and clock", 30_000, messages(/probe/)],
  ["replication", 70_000, messages(/push|confirm|checkpoint/)],
  ["anti-entropy", 50_000, messages(/pull|digest|heads|barrier/)],
  ["values and collections", 20_000, collections],
  ["application messages", 20_000, applicationMessages],
  ["observer subscriptions", 20_000, messages(/subscription/)],
  ["observer reports", 30_000, reports],
  ["reconciliation strategies", 60_000, reconciliation],
  ["scores entries", 15_000, scoresEntries],
  ["scores requests", 3000, scoresRequests],
  ["chat frames", 15_000, chatFrames],
  ["chat events", 2000, chatEvents],
];

/** Inputs per episode. The default run has one short episode per target. */
const EPISODE_INPUTS_MAX = 5000;
const BATCHES_PER_EPISODE = runs(5, 10);
const BATCH_INTERVAL_MS = 100;

/** Time for the delayed effects of an input, such as a suspicion that expires. */
const SETTLE_MS = 8000;

/** Limit on the heap growth since the first test, measured while a target's last episode is live. */
const HEAP_GROWTH_BYTES_MAX = 96 * 1024 * 1024;

const HEAP_BYTES_BEFORE = heapBytes();

test.each(TARGETS)("a node survives mutated input: %s", async (name, inputsNightly, target) => {
  const total = runs(Math.min(300, inputsNightly / 40), inputsNightly);
  const inputs = Math.min(total, EPISODE_INPUTS_MAX);
  for (let count = inputs; count <= total; count += inputs) {
    const seed = seedFor(`${name}:${count}`);
    const run = simulateMesh(
      async (sim) => {
        const episode = await target(sim, new Mutator(seed));
        await attack(sim, episode, inputs);
        // The default run is too short to reveal growth.
        if (count === inputsNightly) checkMemory(name, count);
        await sim.sleep(SETTLE_MS);
        await episode.use();
        await episode.finish?.();
      },
      { seed },
    );
    await expect(run, `episode ${seed}`).resolves.toBeUndefined();
  }
});

async function attack(sim: MeshSimulation, episode: Episode, inputs: number): Promise<void> {
  for (let batch = 0; batch < BATCHES_PER_EPISODE; batch++) {
    for (let i = 0; i < inputs / BATCHES_PER_EPISODE; i++) await episode.attack();
    await episode.use();
    await sim.sleep(BATCH_INTERVAL_MS);
  }
}

function checkMemory(name: string, inputs: number): void {
  const growthBytes = heapBytes() - HEAP_BYTES_BEFORE;
  process.stdout.write(`${name}: ${inputs} inputs, heap growth ${growthBytes >> 20} MiB\n`);
  expect(growthBytes).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
}
