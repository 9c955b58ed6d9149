/**
 * Determines when a node is ready to serve clients: after its initial sync, or as soon as it finds
 * that no peer is reachable.
 *
 * @module
 */
import { once } from "node:events";
import { connect } from "node:net";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import type { Mesh } from "../../robots/mesh/mesh.ts";
import { HttpTransport } from "../../robots/transport/http/http_transport.ts";
import { urlOf } from "../../robots/transport/http/post_medium.ts";

/**
 * TCP connect timeout. It can be short because the kernel accepts connections even when the peer is
 * busy.
 */
const CONNECT_TIMEOUT_MS = 1000;

/** Retry interval for peers that have never been reached. */
const PROBE_INTERVAL_MS = 5000;

/**
 * How long to wait for a reachable peer to join the mesh. Some peers never join, for example
 * because they only gossip JSON or use a different cluster key.
 */
const JOIN_TIMEOUT_MS = 15_000;

/**
 * Resolves when the node is ready, and rejects if the mesh closes first.
 *
 * @param unreached URLs of the peers to probe. Each URL is removed from the set once its peer
 *   accepts a connection. Clear the set to stop probing.
 */
export async function waitUntilReady(mesh: Mesh, unreached: Set<string>): Promise<void> {
  const reachable = await Promise.all([...unreached].map((url) => probe(url, unreached)));
  if (!reachable.includes(true)) return;
  const joining = mesh.joined().then(() => true);
  for (;;) {
    const hasJoined = await Promise.race([joining, sleep(JOIN_TIMEOUT_MS, false, { ref: false })]);
    if (hasJoined || mesh.status().alive === 0) return;
  }
}

/** An HTTP transport that detects stopped seeds, so that the mesh does not wait for them. */
export class ProbingHttpTransport extends HttpTransport {
  isListening(address: string): Promise<boolean> {
    return isListening(urlOf(address, this.address));
  }
}

async function probe(url: string, unreached: Set<string>): Promise<boolean> {
  const isReached = await isListening(url);
  if (isReached) unreached.delete(url);
  if (unreached.has(url)) setTimeout(() => void probe(url, unreached), PROBE_INTERVAL_MS).unref();
  return isReached;
}

async function isListening(url: string): Promise<boolean> {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "");
  const socket = connect({ host, port: Number(port) || (protocol === "https:" ? 443 : 80) });
  socket.on("error", () => {});
  const timeout = sleep(CONNECT_TIMEOUT_MS, undefined, { ref: false });
  await Promise.race([once(socket, "connect"), timeout]).catch(() => {});
  // Let pending I/O events run first. After an event loop stall, the timeout can fire even though
  // the connection has succeeded.
  await setImmediate();
  const isOpen = socket.readyState === "open";
  socket.destroy();
  return isOpen;
}
