/**
 * Cuts off a minority of a healthy mesh, in one or both directions, and checks its return.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

/** Long enough for a lone node to declare several peers dead. */
const ISOLATION_MS_MAX = 45_000;

/** Time allowed for all nodes to see each other again, even if they have reaped each other. */
const HEAL_MS_MAX = 60_000;

/** Time after healing within which a stale death report would take effect. */
const AFTERMATH_MS = 8000;

/** Checks that the mesh heals, and that no node declares a node on its own side dead. */
export async function checkIsolation(
  clients: readonly MeshClient[],
  { cluster, random, count }: WorkloadContext<MeshClient>,
): Promise<void> {
  const ids = clients.map(({ id }) => id);
  const minority = new Set(ids.slice(0, 1 + randomBelow(random, Math.floor(ids.length / 2))));
  const isSameSide = (a: string, b: string): boolean => minority.has(a) === minority.has(b);
  const subscriptions = clients.map(({ mesh, fail }) =>
    mesh.on("peer", ({ kind, id }) => {
      if (kind === "failed" && ids.includes(id) && isSameSide(mesh.id, id))
        fail("no_false_death", `declared ${id} dead, although it was always reachable`);
    }),
  );
  const lost = pick(["all", "inbound", "outbound"], random);
  count("isolations");
  clients[0]!.note(`loses ${lost} traffic as part of [${[...minority].join(", ")}]`);
  const heal = cluster.network.drop(
    ({ from, to }) =>
      !isSameSide(from, to) && (lost === "all" || minority.has(lost === "inbound" ? to : from)),
  );
  await cluster.sleep(randomBelow(random, ISOLATION_MS_MAX));
  heal();
  const isHealed = (): boolean =>
    clients.every(({ mesh }) => mesh.status().alive >= ids.length - 1);
  if (!(await cluster.until(isHealed, HEAL_MS_MAX)))
    clients[0]!.fail("convergence", `the partition did not heal within ${HEAL_MS_MAX} ms`);
  await cluster.sleep(AFTERMATH_MS);
  for (const unsubscribe of subscriptions) unsubscribe();
}
