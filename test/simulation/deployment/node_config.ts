/**
 * Translates a node's plan into the options that its application is opened with.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import { KEY_BYTES } from "../../../mesh/transport/datagrams/seal.ts";
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { Deployment } from "./deployment.ts";
import type { NodeConfig } from "./deployed_node.ts";

export const PORT = 7946;

/** A nested path, so that applications must create and sync its parent too. */
export const DATA_DIRECTORY = "/data/node";

/** A raw key, because deriving one from a passphrase is deliberately slow. */
const CLUSTER_KEY = new Uint8Array(KEY_BYTES).fill(1);

export function nodeConfig(
  cluster: SimulatedCluster,
  deployment: Deployment,
  index: number,
): NodeConfig {
  const { nodes, isEncrypted, bootstrapExpect } = deployment;
  const { hasDir } = nodes[index]!;
  const id = robotName(index);
  return {
    id,
    bind: `${cluster.host(id).ip}:${PORT}`,
    peers: seedHosts(cluster, deployment, index).map((host) => `${host}:${PORT}`),
    keys: isEncrypted ? [CLUSTER_KEY] : [],
    insecure: !isEncrypted,
    bootstrapExpect,
    ...(hasDir && { dir: DATA_DIRECTORY }),
  };
}

/** Returns the IP addresses that a `peers` option currently stands for. */
export function seedIpsOf({ dns }: SimulatedCluster, peers: readonly string[]): string[] {
  return peers.map((peer) => peer.split(":")[0]!).flatMap((host) => dns.get(host) ?? [host]);
}

/** Returns the hosts of a node's seeds, and registers their service name if they have one. */
function seedHosts(
  cluster: SimulatedCluster,
  { nodes, usesServiceName = false }: Deployment,
  index: number,
): string[] {
  const { seeds, usesDns } = nodes[index]!;
  const hosts = seeds.map((seed) => cluster.host(robotName(seed)));
  const ips = hosts.map(({ ip }) => ip);
  if (!usesDns || ips.length === 0) return ips;
  if (!usesServiceName) return hosts.map(({ hostname }) => hostname);
  const name = `service-${seeds.join("-")}.test`;
  cluster.dns.set(name, ips);
  return [name];
}
