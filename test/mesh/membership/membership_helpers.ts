/**
 * Helpers for tests of the member list.
 *
 * @module
 */
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";
import { MemoryNetwork } from "../../../crdt/mod.ts";
import type { MeshSimulation } from "../../support/simulated_mesh.ts";

/** Returns an array that collects the node's future membership events, such as `b joined`. */
export function recordEvents(mesh: Mesh): string[] {
  const events: string[] = [];
  mesh.on("peer", ({ id, kind }) => events.push(`${id} ${kind}`));
  return events;
}

/** Returns whether each of the nodes sees as many live members as there are nodes. */
export function areConnected(nodes: readonly Mesh[]): boolean {
  return nodes.every((mesh) => mesh.status().alive === nodes.length - 1);
}

/** Creates a network that routes by node ID and delivers messages in virtual time. */
export function createMemoryNetwork(sim: MeshSimulation): MemoryNetwork {
  return new MemoryNetwork({ schedule: (deliver) => void sim.cluster.after(1, deliver) });
}

/** Opens a node with a custom transport on a simulated host. */
export function openWithTransport(
  sim: MeshSimulation,
  options: MeshOptions & { readonly id: string },
): Promise<Mesh> {
  return Mesh.open({ ...options, platform: sim.host(options.id).spawn().platform });
}
