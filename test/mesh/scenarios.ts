/**
 * Workloads, network conditions and assertions for the mesh tests that run in virtual time.
 *
 * @module
 */
import { expect } from "vitest";

import { seededRandom } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";

/** The data directory on a simulated host. */
export const DIR = "/data";

/** Idle time after which all tombstones have been dropped. */
export const IDLE_MS = 120_000;

/** Sets the keys `0` to `count - 1` to pseudorandom bytes, which the transport cannot compress. */
export function fill(mesh: Mesh, count: number, valueBytes = 10): void {
  const random = seededRandom(mesh.id);
  for (let key = 0; key < count; key++)
    mesh.set(
      String(key),
      new Uint8Array(valueBytes).map(() => 256 * random()),
    );
}

/** Records a distinct positive number in one collection of each type. */
export function writeEverywhere(mesh: Mesh, value: number): void {
  mesh.set(String(value), value);
  mesh.valueSet("set").add(value);
  mesh.log("log").append(value);
  mesh.counter("counter").add(value);
  mesh.map("sum", { merge: "sum" }).add("key", value);
  mesh.map("max", { merge: "max" }).add("key", value);
}

/** Checks that all nodes settle on exactly the given {@linkcode writeEverywhere} values. */
export async function expectConvergence(
  sim: MeshSimulation,
  meshes: readonly Mesh[],
  values: readonly number[],
): Promise<void> {
  // Wait a fixed time, because a correct state could still be destroyed by garbage collection.
  await sim.sleep(IDLE_MS);
  const all = sorted(values);
  const sum = values.reduce((a, b) => a + b);
  const expected = { map: all, set: all, log: all, counter: sum, sum, max: all.at(-1) };
  for (const mesh of meshes) expect(contentsOf(mesh), `node ${mesh.id}`).toEqual(expected);
}

/** Calls `action` periodically for the rest of the simulation. */
export function repeat(sim: MeshSimulation, intervalMs: number, action: () => void): void {
  action();
  sim.cluster.after(intervalMs, () => repeat(sim, intervalMs, action));
}

/** Returns the virtual time until `promise` resolves. */
export async function durationMs(sim: MeshSimulation, promise: Promise<unknown>): Promise<number> {
  const startMs = sim.nowMs();
  await promise;
  return sim.nowMs() - startMs;
}

export function isPendingAfter(
  sim: MeshSimulation,
  delayMs: number,
  promise: Promise<unknown>,
): Promise<boolean> {
  return Promise.race([promise.then(() => false), sim.sleep(delayMs).then(() => true)]);
}

/** Starts counting the bytes sent to `host`, and returns a function that reads the count. */
export function countBytes(sim: MeshSimulation, host: string): () => number {
  let count = 0;
  sim.drop(({ to, bytes }) => {
    if (to === host) count += bytes.length;
    return false;
  });
  return () => count;
}

/** Drops the datagrams to `host` that exceed a token bucket, which holds one second of traffic. */
export function limitBandwidth(sim: MeshSimulation, host: string, bytesPerSecond: number): void {
  let refilledAtMs = 0;
  sim.drop(({ to, bytes }) => {
    if (to !== host) return false;
    if (refilledAtMs > sim.nowMs() + 1000) return true;
    refilledAtMs = Math.max(refilledAtMs, sim.nowMs()) + (1000 * bytes.length) / bytesPerSecond;
    return false;
  });
}

function contentsOf(mesh: Mesh): object {
  return {
    map: sorted(Array.from(mesh.entries(), ([, value]) => Number(value))),
    set: sorted(mesh.valueSet<number>("set").values()),
    log: sorted(Array.from(mesh.log<number>("log").entries(), ({ value }) => value)),
    counter: mesh.counter("counter").value,
    sum: mesh.map("sum", { merge: "sum" }).get("key"),
    max: mesh.map("max", { merge: "max" }).get("key"),
  };
}

function sorted(values: Iterable<number>): number[] {
  return [...values].sort((a, b) => a - b);
}
