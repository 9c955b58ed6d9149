/**
 * Renews a key on one side of a partition, while the nodes on the other side restart or get new
 * neighbors. The nodes form their own mesh, so that the key is known to be renewed in time.
 *
 * @module
 */
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import { randomBelow } from "../../../lib/random.ts";
import { Mesh } from "../../../mesh/mod.ts";
import type { NodeOptions, WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

/** Longer than the detection of a failure, so that a restart can come between it and the deadline. */
const TTL_MS = 14_000;

const RENEWAL_INTERVAL_MS = 2000;

/** Long enough for a write to reach every disk. */
const PROPAGATION_MS = 1000;

/** From the start of the partition to the change on the stale side. */
const CHANGE_DELAYS_MS = [100, 3000, 10_000];

/** A restart begins the countdown to an eviction again, so the partition outlasts one more TTL. */
const STALE_MS = TTL_MS + 8000;

/** Time allowed for the sides to find each other, and for an expired value to be freed. */
const HEAL_MS = 60_000;

/** Time after healing within which a stale eviction would reach the other side. */
const AFTERMATH_MS = 3000;

const CHANGES = ["none", "restart one", "restart all", "add one", "add two"] as const;

interface Replica {
  readonly host: NodeOptions;
  mesh: Mesh;
}

/** @param newHost Starts a process on an unused host. */
export async function checkStaleReplicas(
  newHost: () => NodeOptions,
  { cluster, random, fail, count }: WorkloadContext<MeshClient>,
): Promise<void> {
  const hosts = Array.from({ length: pick([2, 3, 3, 5], random) }, newHost);
  const hasDir = random() < 0.5;
  const hasRandomIds = random() < 0.5;
  const options = {
    ...(hasDir && { dir: "/data" }),
    // With this option, the stale side forms a working mesh even if all its nodes restart.
    ...pick([{}, { bootstrapExpect: 1 }], random),
    reapTimeoutMs: pick([2000, 600_000], random),
    peers: hosts.map(({ bind }) => bind),
  };
  const open = ({ id, ...host }: NodeOptions): Promise<Mesh> => {
    const { platform } = cluster.host(id).spawn();
    return Mesh.open({ ...host, ...options, ...(!hasRandomIds && { id }), platform });
  };
  const start = async (host: NodeOptions): Promise<Replica> => ({ host, mesh: await open(host) });
  const replicas = await Promise.all(hosts.map(start));
  const meshes = (): Mesh[] => replicas.map(({ mesh }) => mesh);
  await Promise.all(meshes().map((mesh) => mesh.joined()));
  for (const key of ["renewed", "deleted"]) pick(meshes(), random).set(key, 1, { ttlMs: TTL_MS });
  await cluster.sleep(PROPAGATION_MS);

  // Either side may be the majority.
  const stale = replicas.slice(1 + randomBelow(random, replicas.length - 1));
  const renewer = replicas[0]!.mesh;
  let cancelRenewals: () => void;
  const renew = (): void => {
    for (const key of ["renewed", "deleted"]) renewer.touch(key, { ttlMs: TTL_MS });
    cancelRenewals = cluster.after(RENEWAL_INTERVAL_MS, renew);
  };
  const staleHosts = new Set(stale.map(({ host }) => host.id));
  const heal = cluster.network.drop(({ from, to }) => staleHosts.has(from) !== staleHosts.has(to));
  renew();
  await cluster.sleep(pick(CHANGE_DELAYS_MS, random));

  const change = pick(CHANGES, random);
  const restarted = change === "restart all" ? stale : change === "restart one" ? [stale[0]!] : [];
  for (const { host } of restarted) cluster.host(host.id).powerCut();
  for (const replica of restarted) replica.mesh = await open(replica.host);
  for (let left = ["add one", "add two"].indexOf(change); left >= 0; left--) {
    const host = newHost();
    staleHosts.add(host.id);
    replicas.push(await start(host));
  }
  renewer.delete("deleted");
  await cluster.sleep(STALE_MS);

  heal();
  const situation = `${stale.length} of ${hosts.length} nodes were cut off (change: ${change})`;
  const isWhole = (mesh: Mesh): boolean =>
    mesh.status().alive === replicas.length - 1 && mesh.get("renewed") !== undefined;
  await cluster.until(() => meshes().every(isWhole), HEAL_MS);
  await cluster.sleep(AFTERMATH_MS);
  if (meshes().some((mesh) => mesh.get("renewed") === undefined))
    fail("renewal", `a renewed key is missing after ${situation}`);
  if (meshes().some((mesh) => mesh.get("deleted") !== undefined))
    fail("no_resurrection", `a deleted key has returned after ${situation}`);
  cancelRenewals!();
  renewer.delete("renewed");

  count(`expiry: renewed key survived stale replicas (change: ${change})`);

  const isLeaving = random() < 0.5;
  if (isLeaving) await replicas.pop()!.mesh.close();
  // A node stays on the roster if it crashed without a directory, or if it took one with it.
  const hasAbsentNode = hasDir ? isLeaving : hasRandomIds && restarted.length > 0;
  if (!(await freesExpiredValues(meshes(), hasAbsentNode, cluster)))
    fail("bounded_storage", `a node still stores an expired key after ${situation}`);
  await Promise.all(meshes().map((mesh) => mesh.close()));
}

/**
 * Lets two values expire in turn, and returns whether the nodes free them. An absent node may keep
 * the first one held, because no roll call has yet shown that the node cannot have it.
 */
async function freesExpiredValues(
  meshes: readonly Mesh[],
  hasAbsentNode: boolean,
  cluster: SimulatedCluster,
): Promise<boolean> {
  for (const key of ["first", "second"]) {
    meshes[0]!.set(key, 1, { ttlMs: PROPAGATION_MS });
    await cluster.sleep(AFTERMATH_MS + PROPAGATION_MS);
  }
  const isFreed = (mesh: Mesh): boolean => {
    const { entries, heldEntries } = mesh.status().storage;
    const mayHold = hasAbsentNode || mesh.peers.some(({ status }) => status === "dead");
    return entries === heldEntries && heldEntries <= Number(mayHold);
  };
  return cluster.until(() => meshes.every(isFreed), HEAL_MS);
}
