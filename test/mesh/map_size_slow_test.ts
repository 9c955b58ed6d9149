/** Compares a map's `sizeBytes` with the memory that the map really uses. */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { heapBytes } from "../support/hostile.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

const TTL = { ttlMs: 3_600_000 };

/** Allows for compiled code and the buffers of the transport. */
const SLACK_BYTES = 2 * 1024 * 1024;

const WORKLOADS: Record<string, readonly [count: number, (mesh: Mesh, key: string) => number]> = {
  "small values": [
    10_000,
    (mesh, key) => {
      mesh.map("m").set(key, 1);
      return mesh.map("m").sizeBytes;
    },
  ],
  "renewed values": [
    10_000,
    (mesh, key) => {
      mesh.map("m").set(key, 1, { ttlMs: 60_000 });
      mesh.map("m").touch(key, TTL);
      return mesh.map("m").sizeBytes;
    },
  ],
  "expiring sums": [
    10_000,
    (mesh, key) => {
      mesh.map("m", { merge: "sum" }).add(key, 1, TTL);
      return mesh.map("m", { merge: "sum" }).sizeBytes;
    },
  ],
  "large values that replace each other": [
    250,
    (mesh, key) => {
      mesh.map("m").set("page", key.padEnd(100_000, "x"), TTL);
      return mesh.map("m").sizeBytes;
    },
  ],
};

test.each(Object.entries(WORKLOADS))("sizeBytes covers the memory of %s", (_, [count, write]) =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const before = heapBytes();
    let sizeBytes = 0;
    for (let i = 0; i < count; i++) sizeBytes = write(mesh, `key${i}`);
    await sim.sleep(100);
    expect(heapBytes() - before).toBeLessThan(sizeBytes + SLACK_BYTES);
    await mesh.close();
  }),
);

test("a node frees deleted values that it has just sent to a joining peer", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const before = heapBytes();
    for (let i = 0; i < 100; i++) a.set(`key${i}`, "x".repeat(100_000));
    const b = await sim.open("b", { seeds: ["a"] });
    await b.joined();
    a.clear();
    await a.replicated();
    expect(heapBytes() - before).toBeLessThan(3 * SLACK_BYTES);
  }));
