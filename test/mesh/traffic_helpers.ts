/**
 * Workloads and counters for the tests of dissemination and backpressure.
 *
 * @module
 */
import { createHash } from "node:crypto";

import type { Mesh, MeshOptions } from "../../mesh/mod.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import { areConnected } from "./membership/membership_helpers.ts";

const IP_AND_UDP_HEADER_BYTES = 28;

/** Returns reproducible bytes that the transport cannot compress. */
export function noise(seed: string | number, sizeBytes: number): Uint8Array {
  return createHash("shake128", { outputLength: sizeBytes }).update(String(seed)).digest();
}

/** Starts counting all bytes on the network, and returns a function that reads the count. */
export function countTraffic(sim: MeshSimulation): () => number {
  let totalBytes = 0;
  sim.drop(({ bytes }) => {
    totalBytes += bytes.length + IP_AND_UDP_HEADER_BYTES;
    return false;
  });
  return () => totalBytes;
}

/** Opens the nodes `n0`, `n1` and so on, and waits until the traffic of their joins has ended. */
export async function openCluster(
  sim: MeshSimulation,
  size: number,
  options: MeshOptions = {},
): Promise<Mesh[]> {
  const nodes: Mesh[] = [];
  for (let index = 0; index < size; index++)
    nodes.push(await sim.open(`n${index}`, { seeds: ["n0"], ...options }));
  await sim.until(() => areConnected(nodes));
  await sim.sleep(7000);
  return nodes;
}

/** Writes a new key, and resolves with the time until all of `nodes` have it. */
export async function spreadMs(
  sim: MeshSimulation,
  writer: Mesh,
  nodes: readonly Mesh[],
  key: string,
  valueBytes = 100,
): Promise<number> {
  const startMs = sim.nowMs();
  const arrivals = nodes.map(async (node) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const unsubscribe = node.on("change", (change) => {
      if (change.key === key) resolve();
    });
    await promise;
    unsubscribe();
  });
  writer.set(key, noise(key, valueBytes));
  await Promise.all(arrivals);
  return sim.nowMs() - startMs;
}
