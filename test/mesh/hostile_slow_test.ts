/**
 * Tests that malicious messages cannot crash or isolate a member of an unencrypted mesh, or exhaust
 * its memory.
 */
import { expect, test, vi } from "vitest";

import { nodeId } from "../../lib/ids.ts";
import { randomBelow, seededRandom } from "../../lib/random.ts";
import { encodeMembership, PING } from "../../mesh/membership/membership_message.ts";
import { MEMBERSHIP, withType } from "../../mesh/node/message.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { heapBytes, mutateDatagram } from "../support/hostile.ts";
import { runs, seedFor } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";

const MESSAGE_COUNT = runs(20_000, 1_000_000);
const IDS = ["a", "b", "c"];

/** Maximum allowed heap growth, regardless of the number of messages. */
const HEAP_GROWTH_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Starts a mesh, records its traffic, floods node `b` and checks the heap growth.
 *
 * @param forge Returns the next malicious message.
 */
async function flood(
  sim: MeshSimulation,
  forge: (index: number, recorded: readonly Uint8Array[]) => Uint8Array,
): Promise<Mesh[]> {
  const network = createMemoryNetwork(sim);
  const transports = IDS.map((id) => network.transport(id));
  const spies = transports.map((transport) => vi.spyOn(transport, "send"));
  const nodes = await Promise.all(
    transports.map((transport) =>
      openWithTransport(sim, { id: transport.self, transport, peers: IDS }),
    ),
  );
  // Run long enough that no node is a newcomer, which would leave after a forged name conflict.
  for (let i = 0; i < 100; i++) {
    nodes[0]!.set(`${i % 10}`, i);
    await sim.sleep(100);
  }
  const recorded = spies.flatMap(({ mock }) => mock.calls.map(([, bytes]) => bytes));
  for (const spy of spies) spy.mockRestore();
  const attacker = network.transport("attacker");
  const before = heapBytes();
  for (let i = 0; i < MESSAGE_COUNT; i++) {
    await attacker.send(nodeId("b"), forge(i, recorded));
    if (i % 100 === 99) await sim.sleep(10);
  }
  expect(heapBytes() - before).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
  return nodes;
}

/** Writes a key and returns whether it reaches every node within a minute. */
function replicates(sim: MeshSimulation, nodes: readonly Mesh[]): Promise<boolean> {
  nodes[0]!.set("x", "still there");
  return sim.cluster.until(() => nodes.every((mesh) => mesh.get("x") === "still there"), 60_000);
}

function livePeerCount({ peers }: Mesh): number {
  return peers.filter(({ id, status }) => IDS.includes(id) && status === "alive").length;
}

test("keeps memory bounded and recovers after a flood of forged, corrupted and replayed messages", () =>
  simulateMesh(async (sim) => {
    const random = seededRandom("hostile");
    const nodes = await flood(sim, (_, recorded) =>
      mutateDatagram(recorded[randomBelow(random, recorded.length)]!, random),
    );
    await sim.until(() => nodes.every((mesh) => livePeerCount(mesh) === 2));
    expect(await replicates(sim, nodes)).toBe(true);
  }));

test("a flood of forged members neither stops replication nor grows the member list without bound", () =>
  simulateMesh(async (sim) => {
    const random = seededRandom(seedFor("forged members"));
    const nodes = await flood(sim, (seq) => {
      const sender = {
        id: `x${seq}`.padEnd(randomBelow(random, 30), "x"),
        generation: 1 + seq,
        incarnation: 0,
        address: "",
        status: "alive",
      } as const;
      const header = { kind: PING, sender, seq, target: "", payload: new Uint8Array() };
      return withType(MEMBERSHIP, encodeMembership(header, []));
    });
    expect(nodes[1]!.peers.length).toBeGreaterThan(1000);
    expect(nodes[1]!.peers.length).toBeLessThan(5000);
    expect(nodes[1]!.status().ignoredMembers).toBeGreaterThan(0);
    expect(nodes[1]!.metrics()).toMatch(/^hearsay_mesh_ignored_members_total [1-9]/m);
    expect(await replicates(sim, nodes)).toBe(true);
  }));
