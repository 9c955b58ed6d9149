/**
 * Breaks and checks the direct links between members.
 *
 * @module
 */
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { Cancel } from "../../../lib/environment.ts";
import type { Mesh } from "../../../mesh/mod.ts";

/**
 * Time allowed for every pair of members to reconnect. A handshake that began during a fault spreads
 * its attempts over about 30 seconds.
 */
export const RECONNECT_MS = 30_000;

/** Pause between two calls of `replicated()`, which does not wait for an unreachable peer. */
const RETRY_MS = 500;

/** Drops the traffic from one host to another, and optionally the traffic in return. */
export function breakLink(
  { network }: SimulatedCluster,
  source: string,
  target: string,
  isTwoWay: boolean,
): Cancel {
  return network.drop(
    ({ from, to }) =>
      (from === source && to === target) || (isTwoWay && from === target && to === source),
  );
}

/**
 * Calls `replicated()` on each node until all its peers confirm, which proves that every link works.
 * Returns a node on which that does not happen in time, if there is one.
 */
export async function findDisconnected(
  meshes: readonly Mesh[],
  cluster: SimulatedCluster,
): Promise<Mesh | undefined> {
  const waiting = new Set(meshes);
  const confirm = async (mesh: Mesh): Promise<void> => {
    while ((await mesh.replicated()).unconfirmed.length > 0) await cluster.sleep(RETRY_MS);
    waiting.delete(mesh);
  };
  for (const mesh of meshes) void confirm(mesh);
  await cluster.until(() => waiting.size === 0, RECONNECT_MS);
  return waiting.values().next().value;
}

/** Returns the IDs of the peers that a node considers alive or suspects. */
export function livePeersOf({ peers }: Mesh): string[] {
  return peers
    .filter(({ status }) => status === "alive" || status === "suspect")
    .map(({ id }) => id);
}

/** Returns the IDs of the live peers that a node reports as unreachable. */
export function unreachablePeersOf({ peers }: Mesh): string[] {
  return peers
    .filter(({ status }) => status === "alive" || status === "suspect")
    .filter(({ isReachable }) => !isReachable)
    .map(({ id }) => id);
}
