/** Tests that state and traffic stay bounded despite dead members and many restarts. */
import { hash } from "node:crypto";
import { expect, test } from "vitest";

import { DotStore } from "../../mesh/dots/dot_store.ts";
import { seededRandom } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { encodeRecords } from "../../mesh/replication/replica_journal.ts";
import { KIND, prefixOf } from "../../mesh/base/values.ts";
import { openJournal } from "../../lib/storage/journal.ts";
import { runs } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { countBytes, DIR, durationMs, IDLE_MS, isPendingAfter } from "./scenarios.ts";

/** The documented limit on the permanent state of a generation that has written. */
const GENERATION_BYTES_MAX = 64;

/** Returns the bytes that node `a` receives in a minute without writes. */
async function measureIdleBytes(sim: MeshSimulation): Promise<number> {
  await sim.sleep(IDLE_MS);
  const receivedBytes = countBytes(sim, "a");
  await sim.sleep(60_000);
  return receivedBytes();
}

/** Returns the bytes that a new node receives until it has joined. */
async function measureJoinBytes(sim: MeshSimulation, id: string, seed: string): Promise<number> {
  const receivedBytes = countBytes(sim, id);
  const mesh = await sim.open(id, { seeds: [seed] });
  await mesh.joined();
  await mesh.close();
  return receivedBytes();
}

/** Writes the journal of node `a` directly, because thousands of real restarts would take minutes. */
async function writeGenerations(sim: MeshSimulation, count: number): Promise<void> {
  const journal = await openJournal(DIR, { fileSystem: sim.host("a").disk.fileSystem });
  for (let generation = 0; generation < count; generation++) {
    const store = new DotStore(hash("sha256", String(generation), "base64url").slice(0, 12));
    store.set(prefixOf(KIND.last, "") + generation, "1", {
      era: 0,
      wallMs: 1,
      counter: 0,
      node: "a",
    });
    for (const record of encodeRecords(store.commit())) journal.append(record);
  }
  await journal.close();
}

test.each([{ ephemeral: false }, { ephemeral: true }])(
  "deleted keys with %j are freed although a member is dead",
  (options) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b", "dead"]);
      sim.kill("dead");
      const idleBytes = await measureIdleBytes(sim);
      for (let batch = 0; batch < runs(4, 20); batch++) {
        for (let key = 0; key < 1000; key++) a.set(`${batch}/${key}`, true, options);
        await a.flush();
        for (const [key] of a.entries()) a.delete(key);
      }
      expect(await measureIdleBytes(sim)).toBeLessThan(1.2 * idleBytes);
      for (const mesh of [a, b])
        expect(mesh.status().storage).toMatchObject({ entries: 0, tombstones: 0 });
      expect(await measureJoinBytes(sim, "new", "b")).toBeLessThan(5000);
    }),
);

test.each(["kill", "close"])(
  "ephemeral keys do not accumulate when servers stop by %s and return under new names",
  (method) =>
    simulateMesh(async (sim) => {
      const servers: Mesh[] = [];
      const start = async (id: string): Promise<void> => {
        const mesh = await sim.open(id, { seeds: servers.map((server) => server.id) });
        for (let user = 0; user < 200; user++) mesh.set(`${id}/${user}`, true, { ephemeral: true });
        servers.push(mesh);
        await sim.sleep(20_000);
      };
      for (const id of ["web-a", "web-b", "web-c"]) await start(id);
      const joinBytes = await measureJoinBytes(sim, "before", "web-a");
      for (let round = 0; round < 18; round++) {
        const oldest = servers.shift()!;
        if (method === "close") await oldest.close();
        else sim.kill(oldest.id);
        await start(`web-${round}`);
      }
      for (const mesh of servers)
        expect(mesh.status().storage).toMatchObject({
          entries: 600,
          tombstones: 0,
          generations: 0,
        });
      expect(await measureJoinBytes(sim, "after", "web-17")).toBeLessThan(1.5 * joinBytes);
    }),
);

test("only generations that write leave state behind, and each increment counts once", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const count = runs(50, 500);
    for (let round = 0; round < 2 * count; round++) {
      const b = await sim.open("b", { seeds: ["a"] });
      await b.joined();
      if (round % 2 === 0) {
        b.set("same", round);
        b.map("best", { merge: "max" }).add("score", round);
        b.counter("votes").add();
      }
      await b.flush();
      sim.kill("b");
    }
    await sim.sleep(IDLE_MS);
    expect(a.counter("votes").value).toBe(count);
    expect(a.status().storage).toMatchObject({
      entries: count + 2,
      tombstones: 0,
      generations: count,
    });
  }));

/** Measures the traffic of a mesh in which the given number of generations have written. */
function measureTraffic(
  generations: number,
): Promise<Record<"idleBytes" | "writeBytes" | "joinBytes", number>> {
  return simulateMesh(async (sim) => {
    await writeGenerations(sim, generations);
    const a = await sim.open("a", { dir: DIR });
    const b = await sim.open("b", { seeds: ["a"] });
    await b.joined();
    expect(b.status().storage.generations).toBe(generations);
    for (const [key] of b.entries()) b.delete(key);
    expect(await durationMs(sim, b.flush())).toBeLessThan(1000);
    expect(a.status().keyCount).toBe(0);
    const idleBytes = await measureIdleBytes(sim);
    const receivedBytes = countBytes(sim, "a");
    for (let value = 0; value < 100; value++) {
      for (const mesh of [a, b]) mesh.set(mesh.id, value);
      await Promise.all([b.flush(), sim.sleep(20)]);
    }
    return {
      idleBytes,
      writeBytes: receivedBytes(),
      joinBytes: await measureJoinBytes(sim, "c", "a"),
    };
  });
}

test("10,000 generations add no traffic to an idle mesh or a write, and little to a join", async () => {
  const few = await measureTraffic(1);
  const many = await measureTraffic(10_000);
  expect(many.idleBytes).toBeLessThan(1.2 * few.idleBytes);
  expect(many.writeBytes).toBeLessThan(1.2 * few.writeBytes);
  expect(many.joinBytes).toBeLessThan(10_000 * GENERATION_BYTES_MAX);
});

test.each([runs(10_000, 60_000)])(
  "nodes with %i generations catch up after a restart despite packet loss",
  (generations) =>
    simulateMesh(
      async (sim) => {
        await writeGenerations(sim, generations);
        sim.host("b").disk.restore(sim.host("a").disk.copy());
        const random = seededRandom("loss");
        sim.drop(() => random() < 0.05);
        const a = await sim.open("a", { dir: DIR });
        a.delete("0");
        const b = await sim.open("b", { seeds: ["a"], dir: DIR });
        b.delete("1");
        expect(
          await isPendingAfter(
            sim,
            60_000,
            b.joined().then(() => b.drain()),
          ),
        ).toBe(false);
        for (const mesh of [a, b]) expect(mesh.status().keyCount).toBe(generations - 2);
      },
      { latencyMs: 10 },
    ),
);

test("members that come and go without writing do not keep tombstones alive", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    a.set("k", 1);
    await sim.sleep(10);
    a.delete("k");
    for (let visit = 0; visit < 4; visit++) {
      const visitor = await sim.open("visitor", { seeds: ["a"] });
      await visitor.joined();
      await visitor.close();
      await sim.sleep(20_000);
    }
    expect(a.status().storage.tombstones).toBe(0);
  }));
