/**
 * Breaks the link between two members that both reach a third. The nodes form their own mesh, so
 * that all other links are known to be healthy.
 *
 * @module
 */
import { shuffle } from "../../../lib/random.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { breakLink, findDisconnected, unreachablePeersOf } from "../deployment/links.ts";
import type { NodeOptions, WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

/** Time allowed for a node to report a peer that it needs and cannot reach. It takes about 5 s. */
const REPORT_MS = 7000;

/** Time allowed for a write to take a detour, or for an expired value to be freed. */
const DETOUR_MS = 20_000;

/** Time allowed for a message on a working link. */
const DELIVERY_MS = 1000;

const TTL_MS = 500;

/** @param hosts Three or more unused hosts. */
export async function checkBrokenLink(
  hosts: readonly NodeOptions[],
  { cluster, random, fail, count }: WorkloadContext<MeshClient>,
): Promise<void> {
  const peers = hosts.map(({ bind }) => bind);
  const all = await Promise.all(
    shuffle([...hosts], random).map((host) => Mesh.open({ ...host, peers })),
  );
  await Promise.all(all.map((mesh) => mesh.joined()));
  const ends = all.slice(0, 2);
  const oppositeOf = (mesh: Mesh): Mesh => ends.find((end) => end !== mesh)!;
  const received = new Set<string>();
  for (const mesh of all) {
    mesh.subscribe<string>("topic", ({ value }) => void received.add(value));
    mesh.on("peer", ({ kind, id }) => {
      const isBroken = ends.includes(mesh) && oppositeOf(mesh).id === id;
      if (kind === "failed") fail("no_false_death", `${mesh.id} declared the running ${id} dead`);
      if (kind === "unreachable" && !isBroken)
        fail("reachability", `${mesh.id} reported ${id} as unreachable, although their link works`);
    });
  }
  /** Sends a message in each direction, and checks that it arrives or is reported as dropped. */
  const exchangeMessages = async (round: string, mayDrop: boolean): Promise<void> => {
    for (const mesh of ends) {
      const text = `${round} from ${mesh.id}`;
      const { dropped } = mesh.send(oppositeOf(mesh).id, "topic", text);
      const hasArrived = await cluster.until(() => received.has(text), DELIVERY_MS);
      if (dropped.length > 0 ? hasArrived || !mayDrop : !hasArrived)
        fail("message_delivery", `the ${text} had ${dropped.length} drops; arrived: ${hasArrived}`);
    }
  };

  const heal = breakLink(cluster, ends[0]!.id, ends[1]!.id, random() < 0.5);
  await cluster.sleep(pick([0, 3000, 20_000], random));
  const waiting = new Set(ends);
  const replicate = async (mesh: Mesh): Promise<void> => {
    mesh.set(mesh.id, "value");
    const { unconfirmed } = await mesh.replicated();
    waiting.delete(mesh);
    if (unconfirmed.join() !== oppositeOf(mesh).id)
      fail("read_your_writes", `${mesh.id} lists [${unconfirmed.join()}] as unconfirmed`);
  };
  for (const mesh of ends) void replicate(mesh);
  if (!(await cluster.until(() => waiting.size === 0, REPORT_MS)))
    fail("prompt_completion", `replicated() waits for over ${REPORT_MS} ms on a broken link`);
  await exchangeMessages("message over a broken link", true);

  const hasWrites = (mesh: Mesh): boolean => ends.every(({ id }) => mesh.get(id) !== undefined);
  if (!(await cluster.until(() => all.every(hasWrites), DETOUR_MS)))
    fail("convergence", "a write did not find its way around a broken link");
  // Until a value has a TTL, no node needs a roster entry.
  if (all.some((mesh) => mesh.status().storage.generations > ends.length))
    fail("bounded_storage", "a node stores a generation that has written nothing");
  pick(all, random).set("temporary", "value", { ttlMs: TTL_MS });
  await cluster.sleep(TTL_MS);
  const isFreed = (mesh: Mesh): boolean => mesh.status().storage.entries === ends.length;
  if (!(await cluster.until(() => all.every(isFreed), DETOUR_MS)))
    fail("bounded_storage", "a broken link keeps an expired value in memory");

  heal();
  const disconnected = await findDisconnected(all, cluster);
  if (disconnected !== undefined || all.some((mesh) => unreachablePeersOf(mesh).length > 0))
    fail("reachability", "a peer is still unreachable after its link has healed");
  await exchangeMessages("message over a healed link", false);
  count("broken links");
  await Promise.all(all.map((mesh) => mesh.close()));
}
