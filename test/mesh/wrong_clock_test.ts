/** Tests that a write made with a wrong clock does not affect what other nodes write afterward. */
import { describe, expect, test } from "vitest";

import { SCORE_RULES, type ScoreRule } from "../../apps/scores/core/shared_scores.ts";
import { ScoresService } from "../../apps/scores/service.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { ScoresClient } from "../support/scores_client.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const YEAR_MS = 365 * 86_400_000;

/** Runs a node whose clock is off by `skewMs`. It writes before it has joined, and then leaves. */
async function visit(
  sim: MeshSimulation,
  skewMs: number,
  write: (mesh: Mesh) => unknown,
): Promise<void> {
  sim.host("wrong").clockSkewMs = skewMs;
  const mesh = await sim.open("wrong");
  await write(mesh);
  await mesh.join([sim.address("a")]);
  await mesh.drain();
  await sim.sleep(2000);
  await mesh.close();
}

function add(mesh: Mesh, ttlMs: number): void {
  mesh.map("hits", { merge: "sum" }).add("k", 1, { ttlMs });
}

function serve(mesh: Mesh, merge: ScoreRule): ScoresClient {
  return ScoresClient.of(new ScoresService(mesh, mesh.status().address, { peers: [], merge }));
}

describe.each([YEAR_MS, -YEAR_MS])("after a node that was off by %i ms", (skewMs) => {
  test("log entries have the right time, and concurrent ones are ordered by it", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      await sim.sleep(5000);
      await visit(sim, skewMs, (mesh) => mesh.log("l").append("wrong"));
      sim.partition(["a"]);
      const expected: object[] = [{ value: "wrong" }];
      for (const [value, mesh] of [b, b, b, a].entries()) {
        expected.push({ value, atMs: Math.trunc(mesh.nowMs()) });
        mesh.log("l").append(value);
        await sim.sleep(100);
      }
      sim.heal();
      await sim.sleep(5000);
      for (const mesh of [a, b]) expect([...mesh.log("l").entries()]).toMatchObject(expected);
    }));

  test("the later of two concurrent writes wins, even if only one writer saw that node", () =>
    simulateMesh(async (sim) => {
      const [a, , c] = await sim.openAll(["a", "b", "c"]);
      await sim.sleep(5000);
      sim.partition(["c"]);
      await visit(sim, skewMs, (mesh) => mesh.set("k", "wrong"));
      for (const mesh of [a, c]) {
        for (const key of ["k", "other"]) mesh.set(key, mesh.id);
        await sim.sleep(100);
      }
      sim.heal();
      await sim.sleep(20_000);
      expect(Object.fromEntries(a.entries())).toEqual({ k: "c", other: "c" });
    }));

  test("a write still wins over that node's ephemeral value", () =>
    simulateMesh(async (sim) => {
      const [a] = await sim.openAll(["a", "b"]);
      await sim.sleep(5000);
      sim.host("wrong").clockSkewMs = skewMs;
      const wrong = await sim.open("wrong", { seeds: ["a"] });
      wrong.set("k", "wrong", { ephemeral: true });
      await sim.until(() => a.get("k") === "wrong");
      a.set("k", "a", { ephemeral: true });
      await sim.sleep(2000);
      expect([a.get("k"), wrong.get("k")]).toEqual(["a", "a"]);
    }));

  test("that node can return with a corrected clock, and deadlines and sums are right", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      await sim.sleep(5000);
      await visit(sim, skewMs, (mesh) => add(mesh, 1000));
      sim.host("wrong").clockSkewMs = 0;
      const corrected = await sim.open("wrong", { seeds: ["a"] });
      await corrected.joined();
      for (const mesh of [a, corrected]) add(mesh, 10_000);
      await sim.sleep(9500);
      expect([b.map("hits", { merge: "sum" }).get("k"), b.status().alive]).toEqual([2, 2]);
      await sim.sleep(600);
      expect(b.map("hits", { merge: "sum" }).has("k")).toBe(false);
    }));

  test.each(SCORE_RULES)("the next score has the right timestamp with --merge %s", (merge) =>
    simulateMesh(async (sim) => {
      const [a] = await sim.openAll(["a", "b"]);
      const client = serve(a, merge);
      await sim.sleep(5000);
      await visit(sim, skewMs, (mesh) => serve(mesh, merge).submit("eve", 1));
      const timestamp = BigInt(Math.trunc(a.nowMs())) * 1_000_000n;
      await client.submit("eve", 2);
      expect((await client.leaderboard()).players).toMatchObject([{ timestamp }]);
    }),
  );
});

test("a wall clock that is set back on an isolated node does not move its only peer's time", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    await sim.sleep(5000);
    sim.partition(["a"]);
    await sim.until(() => b.status().alive === 0);
    sim.host("b").clockSkewMs = -YEAR_MS;
    expect(b.nowMs()).toBeCloseTo(a.nowMs() - YEAR_MS, -2);
    await sim.sleep(5000);
    sim.heal();
    await sim.sleep(20_000);
    const trueMs = sim.process("a").platform.wallMs();
    expect(a.status().alive).toBe(1);
    for (const mesh of [a, b]) expect(mesh.nowMs()).toBeCloseTo(trueMs, -2);
  }));

test.each([-YEAR_MS, YEAR_MS])(
  "a TTL is right if the writer's only peer is older and has a clock that is off by %i ms",
  (skewMs) =>
    simulateMesh(async (sim) => {
      sim.host("wrong").clockSkewMs = skewMs;
      const wrong = await sim.open("wrong");
      await sim.sleep(10_000);
      const a = await sim.open("a", { seeds: ["wrong"] });
      await a.joined();
      a.set("short", 1, { ttlMs: 5000 });
      a.set("long", 1, { ttlMs: 60_000 });
      const keys = (): unknown =>
        [a, wrong].map((mesh) => Array.from(mesh.entries(), ([key]) => key));
      await sim.sleep(6100);
      expect(keys()).toEqual([["long"], ["long"]]);
      sim.host("wrong").clockSkewMs = 0;
      await sim.sleep(50_000);
      expect(keys()).toEqual([["long"], ["long"]]);
      await sim.sleep(5000);
      expect(keys()).toEqual([[], []]);
    }),
);
