/** Tests discovery through DNS names with many records, `join()` and default IDs. */
import { expect, test, vi } from "vitest";

import { randomBelow, seededRandom, shuffle } from "../../../lib/random.ts";
import { JoinError, Mesh } from "../../../mesh/mod.ts";
import { openUdpTransport } from "../../../mesh/transport/udp/udp_transport.ts";
import { seedFor } from "../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { DIR, durationMs } from "../scenarios.ts";

const SERVICE = { peers: ["service.test:7946"] };

function publish(sim: MeshSimulation, ...names: string[]): void {
  sim.cluster.dns.set(
    "service.test",
    names.map((name) => sim.host(name).ip),
  );
}

/** Returns the options for a new process on a host, without an ID. */
function spawn(sim: MeshSimulation, name: string) {
  return { platform: sim.host(name).spawn().platform, bind: sim.address(name), insecure: true };
}

test("five nodes that share one service name join without waiting for the timeout", () =>
  simulateMesh(async (sim) => {
    const names = ["a", "b", "c", "d", "e"];
    publish(sim, ...names);
    const meshes = await Promise.all(names.map((name) => sim.open(name, SERVICE)));
    expect(await durationMs(sim, Promise.all(meshes.map((mesh) => mesh.joined())))).toBeLessThan(
      3000,
    );
    expect(meshes.map((mesh) => mesh.status().alive)).toEqual([4, 4, 4, 4, 4]);
  }));

test.each<[string, Record<number, string[]>, number]>([
  ["lists this node and a slow source", { 0: ["a", "source"] }, 3000],
  ["lists only this node at first", { 0: ["a"], 4000: ["a", "source"] }, 7000],
  ["first resolves after the timeout", { 8000: ["a", "source"] }, 12_000],
  ["resolves late, and only to this node at first", { 8000: ["a"], 12_500: ["a", "source"] }, 0],
  ["lists the source in only one answer", { 0: ["a", "source"], 100: ["a"] }, 3000],
])("joined() waits for the data if the name %s", (_, answers, silentMs) =>
  simulateMesh(async (sim) => {
    (await sim.open("source")).set("key", 1);
    sim.cluster.after(silentMs, sim.partition(["source"]));
    for (const [atMs, names] of Object.entries(answers))
      sim.cluster.after(Number(atMs), () => publish(sim, ...names));
    const mesh = await sim.open("a", SERVICE);
    await mesh.joined();
    expect(mesh.get("key")).toBe(1);
  }),
);

test("a node that finds only itself starts a new mesh without a warning", () =>
  simulateMesh(async (sim) => {
    publish(sim, "a");
    const mesh = await sim.open("a", SERVICE);
    expect(await durationMs(sim, mesh.joined())).toBeCloseTo(5000, -2);
    expect(mesh.status().seeds).toMatchObject([{ state: "self" }]);
    expect(sim.cluster.warnings).toEqual([]);
  }));

test("a node behind NAT recognizes its advertised address among its seeds", () =>
  simulateMesh(async (sim) => {
    const advertise = "203.0.113.1:7946";
    const mesh = await sim.open("a", { advertise, peers: [advertise] });
    await mesh.joined();
    expect(sim.cluster.warnings).toEqual([]);
  }));

test("a node with peers backs off its lookups, survives a DNS outage and follows new records", () =>
  simulateMesh(async (sim) => {
    await Promise.all([sim.open("b"), sim.open("c")]);
    publish(sim, "b");
    const options = spawn(sim, "a");
    const lookup = vi.spyOn(options.platform, "lookup");
    const mesh = await Mesh.open({ ...options, ...SERVICE });
    await sim.sleep(60_000);
    publish(sim);
    await sim.sleep(60_000);
    expect(lookup.mock.calls.length).toBeLessThan(12);
    expect(mesh.status().seeds).toMatchObject([
      { state: "connected", lastError: { reason: "dns" } },
    ]);
    publish(sim, "c");
    await sim.until(() => mesh.status().alive === 2, 32_000);
    expect(mesh.status().seeds).toMatchObject([{ resolved: [sim.address("c")] }]);
  }));

test("join() merges two running meshes although one address is dead", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const b = await sim.open("b");
    b.set("key", 1);
    await a.joined();
    await a.join([sim.address("dead"), "b.test:7946"]);
    expect(a.status().alive).toBe(1);
    await sim.until(() => a.get("key") === 1, 3000);
  }));

test("join() waits for a slow seed although another address is this node's own", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    (await sim.open("b")).set("key", 1);
    sim.cluster.after(2000, sim.partition(["b"]));
    await a.join([sim.address("a"), sim.address("b")]);
    expect(a.get("key")).toBe(1);
  }));

test("join() rejects with the cause and keeps retrying", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    await expect(mesh.join(["b.test:0"])).rejects.toMatchObject({ code: "ERR_INVALID_VALUE" });
    const joining = mesh.join(["b.test:7946"]);
    await expect(joining).rejects.toThrow(JoinError);
    await expect(joining).rejects.toThrow("the name does not resolve");
    await sim.open("b");
    await sim.until(() => mesh.status().alive === 1, 5000);
  }));

test("join() with ever-changing addresses keeps the configured seeds and a bounded list", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { seeds: ["a"], seedTimeoutMs: 1 });
    const random = seededRandom(seedFor("added seeds"));
    const added: string[] = [];
    while (added.length < 100) {
      const length = 1 + randomBelow(random, 5);
      const addresses = Array.from({ length }, (_, i) => `gone${added.length + i}.test:1`);
      await mesh.join(addresses).catch(() => {});
      const kept = mesh.status().seeds.map(({ address }) => address);
      expect(kept.slice(1)).toEqual([...added.slice(-64), ...addresses]);
      added.push(...addresses);
    }
    expect(mesh.status().seeds[0]).toMatchObject({ state: "self" });
  }));

test("only the three seeds that went missing last are contacted every second", () =>
  simulateMesh(async (sim) => {
    const random = seededRandom(seedFor("polled seeds"));
    const [, , ...others] = await sim.openAll(["a", "b", "c", "d", "e", "f", "g"]);
    for (const mesh of shuffle(others, random)) {
      await mesh.close();
      await sim.sleep(2000 + randomBelow(random, 3000));
    }
    const contactSeconds = new Map(others.map(({ id }) => [id, new Set<number>()]));
    sim.drop(({ from, to }) => {
      if (from === "a") contactSeconds.get(to)?.add(Math.floor(sim.nowMs() / 1000));
      return false;
    });
    await sim.sleep(60_000);
    const isPolled = [...contactSeconds.values()].map(({ size }) => size >= 59);
    expect(isPolled).toEqual([false, false, true, true, true]);
  }));

test("a node without an ID gets a new one on each start and keeps the data in its directory", () =>
  simulateMesh(async (sim) => {
    const first = await Mesh.open({ ...spawn(sim, "a"), dir: DIR });
    first.counter("starts").add(1);
    await first.close();
    const second = await Mesh.open({ ...spawn(sim, "a"), dir: DIR });
    second.counter("starts").add(1);
    expect(second.id).not.toBe(first.id);
    expect(second.counter("starts").value).toBe(2);
  }));

test("a node without an ID takes the ID of its custom transport", async () => {
  await using mesh = await Mesh.open({ transport: await openUdpTransport({ self: "custom" }) });
  expect(mesh.id).toBe("custom");
});
