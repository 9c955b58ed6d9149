/**
 * When a node may be asked: once it has what the others have, or when nobody else is there.
 *
 * @module
 */
import { once } from "node:events";
import { connect } from "node:net";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import type { Mesh } from "../../robots/mesh/mesh.ts";

/** The system accepts connections also for a node that is busy. */
const CONNECT_MS_MAX = 1000;

/** Between two attempts to reach somebody who was never there. */
const REACH_AGAIN_MS = 5000;

/** Somebody listens, and still no member answers: it speaks another language, or has another key. */
const ALONE_MS = 15_000;

/**
 * Resolves then; rejects when the mesh is closed before.
 *
 * @param unreached The addresses of all peers. Each is removed once somebody is there; when there are none left the
 * search ends.
 */
export async function joined(mesh: Mesh, unreached: Set<string>): Promise<void> {
  const areThere = await Promise.all([...unreached].map((url) => reach(url, unreached)));
  if (!areThere.includes(true)) return;
  const joining = mesh.joined().then(() => true);
  for (;;) {
    const hasJoined = await Promise.race([joining, sleep(ALONE_MS, false, { ref: false })]);
    if (hasJoined || mesh.status().alive === 0) return;
  }
}

async function reach(url: string, unreached: Set<string>): Promise<boolean> {
  const isReached = await isThere(url);
  if (isReached) unreached.delete(url);
  if (unreached.has(url)) setTimeout(() => void reach(url, unreached), REACH_AGAIN_MS).unref();
  return isReached;
}

async function isThere(url: string): Promise<boolean> {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "");
  const socket = connect({ host, port: Number(port) || (protocol === "https:" ? 443 : 80) });
  socket.on("error", () => {});
  const waited = sleep(CONNECT_MS_MAX, undefined, { ref: false });
  await Promise.race([once(socket, "connect"), waited]).catch(() => {});
  // If this node was busy meanwhile, it hears of the connection only now.
  await setImmediate();
  const isOpen = socket.readyState === "open";
  socket.destroy();
  return isOpen;
}
