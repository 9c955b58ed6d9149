/** Tests what `replicated()` waits for, and how the wait ends. */
import { expect, test } from "vitest";

import { seededRandom } from "../../lib/random.ts";
import { InvalidTypeError, MeshClosedError } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, durationMs, fill, isPendingAfter, repeat } from "./scenarios.ts";

test.each([64, 1])("every peer reads a write or delete at 20% loss, with fanout %i", (fanout) =>
  simulateMesh(async (sim) => {
    const [a, ...peers] = await sim.openAll(["a", "b", "c", "d"], { fanout });
    const random = seededRandom("loss");
    sim.drop(() => random() < 0.2);
    for (let round = 0; round < 30; round++) {
      const value = round % 3 === 2 ? undefined : round;
      if (value === undefined) a.delete("k");
      else a.set("k", value, { ephemeral: round % 3 === 1 });
      expect(await a.replicated()).toEqual({ confirmed: ["b", "c", "d"], unconfirmed: [] });
      expect(peers.map((peer) => peer.get("k"))).toEqual([value, value, value]);
    }
  }),
);

test("a node without peers resolves with empty lists", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    a.set("k", 1);
    expect(await a.replicated()).toEqual({ confirmed: [], unconfirmed: [] });
  }));

test("later writes do not delay the wait", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    a.set("k", 1);
    const replicated = a.replicated();
    fill(a, 50, 90_000);
    repeat(sim, 1, () => a.counter("c").add());
    expect(await durationMs(sim, replicated)).toBeLessThan(20);
    expect([b.get("k"), b.size]).toEqual([1, 1]);
  }));

test("a write that peers have to pull is confirmed only when they have all of it", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    fill(a, 6000, 200);
    await a.replicated();
    expect(b.size).toBe(6000);
  }));

test("an abort resolves with the peers that have not confirmed, and affects no other call", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b", "c"]);
    sim.partition(["c"]);
    a.set("k", 1);
    const controller = new AbortController();
    sim.cluster.after(300, () => controller.abort());
    const other = a.replicated();
    const { signal } = controller;
    expect(await a.replicated({ signal })).toEqual({ confirmed: ["b"], unconfirmed: ["c"] });
    expect(await a.replicated({ signal })).toEqual({ confirmed: [], unconfirmed: ["b", "c"] });
    expect(await isPendingAfter(sim, 100, other)).toBe(true);
    sim.heal();
    expect(await other).toEqual({ confirmed: ["b", "c"], unconfirmed: [] });
  }));

test("a peer that crashes or leaves ends the wait for that peer, and is not waited for again", () =>
  simulateMesh(async (sim) => {
    const [a, , , d] = await sim.openAll(["a", "b", "c", "d"]);
    sim.kill("c");
    void d.close();
    a.set("k", 1);
    expect(await a.replicated()).toEqual({ confirmed: ["b"], unconfirmed: ["c", "d"] });
    expect(a.peers.map(({ status }) => status).sort()).toEqual(["alive", "dead", "left"]);
    expect(await a.replicated()).toEqual({ confirmed: ["b"], unconfirmed: [] });
  }));

test("a peer that restarts confirms once its new process has the write", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    sim.kill("b");
    a.set("k", 1);
    const replicated = a.replicated();
    await sim.sleep(500);
    const b = await sim.open("b", { seeds: ["a"] });
    expect([await replicated, b.get("k")]).toEqual([{ confirmed: ["b"], unconfirmed: [] }, 1]);
  }));

test("a draining peer confirms, because it still serves reads", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    await b.drain();
    a.set("k", 1);
    expect(await a.replicated()).toEqual({ confirmed: ["b"], unconfirmed: [] });
  }));

test("a peer that does not list the writer yet confirms only once it has its ephemeral keys", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    // Only b declares the other dead, and then ignores its ephemeral keys.
    b.partition(["a"]);
    await sim.until(() => b.peers[0]!.status === "suspect");
    b.removeMember("a");
    b.partition([]);
    a.set("k", 1, { ephemeral: true });
    expect([await a.replicated(), b.get("k")]).toEqual([{ confirmed: ["b"], unconfirmed: [] }, 1]);
  }));

test("5,000 simultaneous calls all complete", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const calls = Array.from({ length: 5000 }, async (_, key) => {
      a.set(String(key), key);
      await a.replicated();
      return b.get(String(key)) === key;
    });
    expect((await Promise.all(calls)).every(Boolean)).toBe(true);
  }));

test("rejects a malformed signal, and with MeshClosedError during and after close()", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"]);
    await expect(a.replicated({ signal: 5 as never })).rejects.toThrow(InvalidTypeError);
    sim.partition(["a"]);
    sim.cluster.after(100, () => void a.close());
    await expect(a.replicated()).rejects.toThrow(MeshClosedError);
    await expect(a.replicated()).rejects.toThrow(MeshClosedError);
  }));
