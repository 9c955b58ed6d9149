/**
 * Checks expiry against true time while one node's clock is far ahead. The nodes form their own
 * mesh, so that the others are known to be healthy.
 *
 * @module
 */
import { shuffle } from "../../../lib/random.ts";
import { Mesh } from "../../../mesh/mod.ts";
import type { NodeOptions, WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { SKEW_BOUND_MS } from "./expiry_model.ts";
import { pick } from "./updates.ts";

const FAST_BY_MS = 86_400_000;

/** Long enough for a new mesh to form, or for a write to reach every disk. */
const PROPAGATION_MS = 2000;

/** A node follows its own clock once it has restarted alone or declared its peers dead. */
const ISOLATIONS = [
  { isolationMs: 0, restarts: true },
  { isolationMs: 3000, restarts: true },
  { isolationMs: 25_000, restarts: false },
];

/** Time between the end of the isolation and the deadline. */
const REJOIN_MS = 15_000;

/** @param hosts Three or more unused hosts. */
export async function checkFastClock(
  hosts: readonly NodeOptions[],
  { cluster, random, fail, count }: WorkloadContext<MeshClient>,
): Promise<void> {
  const peers = hosts.map(({ bind }) => bind);
  const open = (host: NodeOptions): Promise<Mesh> => Mesh.open({ ...host, peers, dir: "/data" });
  const order = shuffle([...hosts], random);
  const correct = await Promise.all(order.map(open));
  let fast = correct.pop()!;
  await cluster.sleep(PROPAGATION_MS);

  const { isolationMs, restarts } = pick(ISOLATIONS, random);
  const ttlMs = PROPAGATION_MS + isolationMs + REJOIN_MS;
  const deadlineMs = cluster.nowMs() + ttlMs;
  pick([fast, ...correct], random).set("key", "value", { ttlMs });
  await cluster.sleep(PROPAGATION_MS);

  const host = cluster.host(fast.id);
  host.clockSkewMs = FAST_BY_MS;
  cluster.after(isolationMs, cluster.network.partition([fast.id]));
  if (restarts) fast = await open({ ...order.at(-1)!, platform: host.spawn().platform });
  const all = [fast, ...correct];
  cluster.after(isolationMs, () =>
    count("expiry: key hidden by a fast clock", Number(!hasKey(fast))),
  );

  const remainingMs = deadlineMs - cluster.nowMs();
  if (await cluster.until(() => !correct.every(hasKey), remainingMs - SKEW_BOUND_MS))
    fail("expiry_clock_skew", `the fast clock of ${fast.id} expired a key on another node`);
  if (!hasKey(fast)) fail("expiry_clock_skew", `${fast.id} lacks a key after it has rejoined`);
  await cluster.sleep(2 * SKEW_BOUND_MS);
  if (all.some(hasKey)) fail("expiry_clock_skew", "a key outlived its TTL and the skew bound");
  // A restart may begin the countdown again.
  if (!(await cluster.until(() => all.every(isEmpty), ttlMs)))
    fail("bounded_storage", "a node still stores an expired key");
  count("expiry: fast clock tolerated");
  await Promise.all(all.map((mesh) => mesh.close()));
}

function hasKey(mesh: Mesh): boolean {
  return mesh.get("key") !== undefined;
}

function isEmpty(mesh: Mesh): boolean {
  return mesh.status().storage.entries === 0;
}
