/**
 * Detects a node that sends in a busy loop. Such a run would take too long to reach the idle check.
 *
 * @module
 */
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { MeshClient } from "./client.ts";
import { WRITE_INTERVAL_MS } from "./final_phase.ts";

const WINDOW_MS = 500;

/** Far more than the largest transfer of the workload needs. */
const DATAGRAMS_PER_WINDOW_MAX = 4000;

/** A continuous writer needs this many more, because it may push each write to every peer. */
const PUSHES_PER_PEER_MAX = WINDOW_MS / WRITE_INTERVAL_MS;

/** Checks a node's send rate until its process exits. */
export function watchTraffic(client: MeshClient, cluster: SimulatedCluster): void {
  const { process } = client.node;
  const sentBefore = process.usage.datagramsSent;
  cluster.after(WINDOW_MS, () => {
    const sent = process.usage.datagramsSent - sentBefore;
    if (sent > DATAGRAMS_PER_WINDOW_MAX + PUSHES_PER_PEER_MAX * client.mesh.peers.length)
      client.fail("idle_cost", `sent ${sent} datagrams in ${WINDOW_MS} ms`);
    if (!process.hasExited) watchTraffic(client, cluster);
  });
}
