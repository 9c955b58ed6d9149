/** Tests meshes and transports on paths that silently drop large datagrams. */
import { expect, test } from "vitest";
import { randomBelow, seededRandom, shuffle } from "../../lib/random.ts";
import { randomize } from "../../lib/faults/corruption.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { SliceAssembler, sliceBody } from "../../mesh/transport/datagrams/slices.ts";
import { hex } from "../support/crdt_histories.ts";
import { seedFor } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const KEYS = [new Uint8Array(32).fill(7)];
const INCOMPRESSIBLE = randomize(new Uint8Array(90_000), seededRandom("noise"));

/** Replicates a large value and returns the sizes of the datagrams that `writer` got through. */
async function transfer(
  sim: MeshSimulation,
  writer: Mesh,
  reader: Mesh,
  timeoutMs = 2000,
): Promise<number[]> {
  const sizes: number[] = [];
  const stopRecording = sim.drop(({ from, bytes }) => {
    if (from === writer.id) sizes.push(bytes.length);
    return false;
  });
  const key = String(sim.nowMs());
  writer.set(key, INCOMPRESSIBLE);
  await sim.until(() => reader.get(key) !== undefined, timeoutMs);
  expect(Buffer.compare(reader.get(key) as Uint8Array, INCOMPRESSIBLE)).toBe(0);
  stopRecording();
  return sizes;
}

function isMostlyFullSize(sizes: readonly number[]): boolean {
  return sizes.filter((size) => size > 1000).length > sizes.length / 2;
}

test.each([508, 1000, 1131, 1150])(
  "nodes join and replicate when datagrams are limited to %i bytes",
  (limit) =>
    simulateMesh(async (sim) => {
      sim.drop(({ bytes }) => bytes.length > limit);
      const [a, b] = await sim.openAll(["a".repeat(64), "b".repeat(64)], { keys: KEYS });
      await transfer(sim, a, b);
      a.set("tiny", 1);
      await sim.sleep(100);
      expect(b.get("tiny")).toBe(1);
    }),
);

test("a limit that appears mid-transfer in one direction leaves the other direction at full size", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    let largeCount = 0;
    sim.drop(({ from, bytes }) => from === "a" && bytes.length > 512 && ++largeCount > 10);
    await transfer(sim, a, b);
    expect(isMostlyFullSize(await transfer(sim, b, a))).toBe(true);
  }));

test.each([
  ["a size limit", 512, 0],
  ["30% loss", Infinity, 0.3],
  ["a size limit with 10% loss", 512, 0.1],
  ["an outage", Infinity, 1],
])("a link uses full-size datagrams after %s has ended", (_, limit, lossRate) =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const random = seededRandom("loss");
    sim.drop(({ bytes }) => bytes.length > limit || random() < lossRate);
    if (lossRate === 1) sim.cluster.after(3000, () => sim.heal());
    await transfer(sim, a, b, 30_000);
    sim.heal();
    await sim.sleep(2000);
    await transfer(sim, a, b);
    expect(isMostlyFullSize(await transfer(sim, a, b))).toBe(true);
  }),
);

test("large probes cause no suspicion when a limit appears", () =>
  simulateMesh(async (sim) => {
    const nodes = await sim.openAll(["a", "b", "c"]);
    for (const mesh of nodes) mesh.setProbePayload(() => new Uint8Array(800));
    sim.drop(({ bytes }) => bytes.length > 512);
    const hasSuspect = (): boolean =>
      nodes.some(({ peers }) => peers.some(({ status }) => status !== "alive"));
    expect(await sim.cluster.until(hasSuspect, 20_000)).toBe(false);
  }));

test("reassembles shuffled slices, however many earlier bodies have stayed incomplete", () => {
  const random = seededRandom(seedFor("slices"));
  const assembler = new SliceAssembler();
  for (let round = 0; round < 30; round++) {
    const bodies = Array.from({ length: 20 }, () =>
      Buffer.from(randomize(new Uint8Array(500 + randomBelow(random, 600)), random)),
    );
    const intact = new Set(bodies.filter(() => random() < 0.5));
    const slices = bodies.flatMap((body) => sliceBody(body).slice(intact.has(body) ? 0 : 1));
    const received = shuffle(slices, random).flatMap(
      (slice) => assembler.add(slice.subarray(2)) ?? [],
    );
    expect(received.map(hex).sort()).toEqual(Array.from(intact, hex).sort());
  }
});
