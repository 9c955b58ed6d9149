/**
 * The operator's response to a cold start that waits for nodes that will never return.
 *
 * @module
 */
import type { DeployedNode } from "./deployed_node.ts";
import { seedIpsOf } from "./node_config.ts";
import type { ProcedureHooks, WorkloadContext } from "./workload.ts";

/** Time after which the operator reads why the nodes are not ready. It is several seed timeouts. */
const PATIENCE_MS = 20_000;
const POLL_INTERVAL_MS = 500;

/** The longest time for which a node uses a DNS answer. */
const LOOKUP_INTERVAL_MS = 30_000;

/**
 * Waits for a node to join. If none does because of retired nodes and empty disks, corrects the configuration as the
 * nodes' messages say, and returns the nodes that need a restart for it.
 */
export async function unblockColdStart<App>(
  survivors: readonly DeployedNode<App>[],
  hooks: ProcedureHooks<App>,
  { cluster, random, count, note }: WorkloadContext<App>,
): Promise<readonly DeployedNode<App>[]> {
  const hasJoined = ({ running }: DeployedNode<App>): boolean => hooks.isReady(running!.app);
  if (await cluster.until(() => survivors.some(hasJoined), PATIENCE_MS, POLL_INTERVAL_MS))
    return [];
  const ips = new Set(survivors.map(({ host }) => host.ip));
  const isCurrent = (peer: string): boolean =>
    seedIpsOf(cluster, [peer]).every((ip) => ips.has(ip));
  const { bootstrapExpect } = survivors[0]!.config;
  // In all other cases, the nodes must join without help.
  const isBlocked =
    bootstrapExpect === undefined
      ? survivors.some(({ config }) => !config.peers.every(isCurrent))
      : bootstrapExpect > survivors.length;
  if (!isBlocked) return [];

  const setsOption = bootstrapExpect !== undefined || random() < 0.5;
  const remedy = setsOption ? "sets bootstrapExpect" : "removes the retired seeds";
  count(`blocked cold starts: the operator ${remedy}`);
  note(survivors[0]!.index, `cannot start a mesh, so the operator ${remedy}`);
  if (setsOption) {
    for (const node of survivors)
      node.config = { ...node.config, bootstrapExpect: survivors.length };
    return survivors;
  }
  // A name that still has a record for a survivor is corrected in DNS, without a restart.
  for (const [name, records] of cluster.dns) {
    const current = records.filter((ip) => ips.has(ip));
    if (current.length > 0) cluster.dns.set(name, current);
  }
  await cluster.until(() => survivors.some(hasJoined), LOOKUP_INTERVAL_MS, POLL_INTERVAL_MS);
  const outdated = survivors.filter(({ config }) => !config.peers.every(isCurrent));
  for (const node of outdated)
    node.config = { ...node.config, peers: node.config.peers.filter(isCurrent) };
  return outdated;
}
