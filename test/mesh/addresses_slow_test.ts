/** Tests nodes that are bound to a wildcard address while the machine's address changes. */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { fill } from "./scenarios.ts";

const bind = "0.0.0.0:7946";

function addressOf(id: string, observer: Mesh): string | undefined {
  return observer.peers.find((peer) => peer.id === id)?.address;
}

function openWithoutAddress(sim: MeshSimulation, name: string, seeds: string[]): Promise<Mesh> {
  sim.setIp(name, undefined);
  return sim.open(name, { bind, seeds });
}

test("nodes that start before their machines have an address outlive their seed", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const b = await openWithoutAddress(sim, "b", ["a"]);
    const c = await openWithoutAddress(sim, "c", ["a"]);
    await sim.sleep(10_000);
    for (const name of ["b", "c"]) sim.setIp(name, sim.host(name).ip);
    await sim.until(() => addressOf("b", c) === sim.address("b"), 5000);
    expect(b.status().address).toBe(sim.address("b"));
    await a.close();
    b.set("later", 1);
    await sim.until(() => c.get("later") === 1, 2000);
  }));

test("peers learn a member's new address without reporting a failure", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"], { bind });
    const events: unknown[] = [];
    for (const mesh of [a, b, c]) mesh.on("peer", (event) => events.push(event));
    sim.setIp("b", "10.99.0.1");
    await sim.until(() => [a, c].every((each) => addressOf("b", each) === "10.99.0.1:7946"), 3000);
    a.set("later", 1);
    await sim.until(() => b.get("later") === 1, 2000);
    await sim.sleep(30_000);
    expect(events).toEqual([]);
  }));

test("a seed whose address appears late does not start an empty mesh", () =>
  simulateMesh(async (sim) => {
    fill(await sim.open("source"), 10, 10);
    const late = await openWithoutAddress(sim, "late", ["late", "source"]);
    await sim.sleep(20_000);
    sim.cluster.after(2000, sim.partition(["source"]));
    sim.setIp("late", sim.host("late").ip);
    await late.joined();
    expect(late.status().keyCount).toBe(10);
  }));

test("send errors appear in the status and the metrics", () =>
  simulateMesh(async (sim) => {
    const [a] = await sim.openAll(["a", "b"], { bind });
    expect(a.status().sendErrors).toEqual({ count: 0 });
    sim.setIp("a", undefined);
    await sim.until(() => a.status().sendErrors.count > 0);
    const { count, lastMessage } = a.status().sendErrors;
    expect(lastMessage).toBe(`send ENETUNREACH ${sim.address("b")}`);
    expect(a.metrics()).toContain(`hearsay_mesh_send_errors_total ${count}\n`);
  }));
