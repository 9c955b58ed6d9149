/** Tests that an ephemeral key exists exactly while one of its owners is alive. */
import { describe, expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { DIR } from "./scenarios.ts";

const EPHEMERAL = { ephemeral: true };

/** Long enough to detect a failure or a healed partition. */
const SETTLE_MS = 40_000;

describe.each<[string, (mesh: Mesh, sim: MeshSimulation) => unknown]>([
  ["leaves", (mesh) => mesh.close()],
  ["is killed", (mesh, sim) => sim.kill(mesh.id)],
  ["deletes it", (mesh) => mesh.delete("online")],
])("a key that two nodes set", (action, withdraw) => {
  test.each(["first", "second"])(`stays if only the %s one ${action}`, (id) =>
    simulateMesh(async (sim) => {
      const [first, second, reader] = await sim.openAll(["first", "second", "reader"]);
      for (const owner of [first, second]) {
        owner.set("online", owner.id, EPHEMERAL);
        await sim.sleep(100);
      }
      expect(reader.get("online")).toBe("second");
      const [withdrawn, remaining] = id === "first" ? [first, second] : [second, first];
      await withdraw(withdrawn, sim);
      await sim.sleep(SETTLE_MS);
      for (const mesh of [remaining, reader]) expect(mesh.get("online")).toBe(remaining.id);
      await withdraw(remaining, sim);
      await sim.sleep(SETTLE_MS);
      expect(reader.get("online")).toBeUndefined();
    }),
  );
});

test("a key disappears while its owner is unreachable and returns with it", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b", "c"]);
    const seen: unknown[] = [];
    b.on("change", ({ value }) => seen.push(value));
    a.set("online", true, EPHEMERAL);
    for (const step of [() => sim.partition(["a"]), () => sim.heal(), () => sim.kill("a")]) {
      await sim.sleep(SETTLE_MS);
      step();
    }
    await sim.until(() => b.status().keyCount === 0);
    expect(seen).toEqual([true, undefined, true, undefined]);
  }));

test("a key does not survive a quick restart of its owner, even with dir", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    a.set("online", true, EPHEMERAL);
    await Promise.all([a.flush(), a.drain()]);
    expect(b.get("online")).toBe(true);
    sim.kill("a");
    const restarted = await sim.open("a", { seeds: ["b"], dir: DIR });
    await restarted.joined();
    expect([restarted.get("online"), b.get("online")]).toEqual([undefined, undefined]);
  }));

test("a key reaches peers if its owner restarted with its clock set back", () =>
  simulateMesh(async (sim) => {
    const [, b] = await sim.openAll(["a", "b"]);
    sim.kill("a");
    sim.host("a").clockSkewMs = -3_600_000;
    const a = await sim.open("a", { seeds: ["b"] });
    a.set("online", true, EPHEMERAL);
    await a.flush();
    await sim.sleep(5000);
    expect([a.get("online"), b.get("online")]).toEqual([true, true]);
  }));

test("an ephemeral write replaces a durable value, and only its owner can remove it", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    b.set("key", "durable");
    await b.flush();
    a.set("key", "ephemeral", EPHEMERAL);
    await a.flush();
    expect([b.delete("key"), b.get("key")]).toEqual([false, "ephemeral"]);
    await a.close();
    await sim.sleep(1000);
    expect(b.get("key")).toBeUndefined();
  }));
