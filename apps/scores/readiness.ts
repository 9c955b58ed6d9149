/**
 * Determines when a node is ready to serve clients: after its initial sync, or as soon as it finds
 * that no peer is reachable.
 *
 * @module
 */
import { once } from "node:events";
import { connect, isIP } from "node:net";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import type { Mesh } from "../../mesh/mod.ts";
import { NODE_PLATFORM } from "../../lib/platform/platform.ts";
import { isLoopbackIp, isOwnIp } from "../../lib/platform/reachable_host.ts";
import { connectHostOf, HttpTransport, urlOf } from "../../mesh/transport/http/http_transport.ts";

/**
 * TCP connect timeout. It can be short because the kernel accepts connections even when the peer is
 * busy.
 */
const CONNECT_TIMEOUT_MS = 1000;

/**
 * How long to wait for a reachable peer to join the mesh. Peers that only gossip JSON never do.
 */
const JOIN_TIMEOUT_MS = 15_000;

/** Interval between checks for a network address. */
const ADDRESS_POLL_MS = 500;

/**
 * Resolves when the node is ready, and rejects if the mesh closes first.
 *
 * @param seeds URLs of the seed peers.
 */
export async function waitUntilReady(mesh: Mesh, seeds: readonly string[]): Promise<void> {
  // Remote seeds appear to be down until the machine has an address, but they may hold scores.
  const hasRemoteSeed = seeds.map(connectHostOf).some((host) => isIP(host) > 0 && !isOwnIp(host));
  if (hasRemoteSeed) await waitForAddress(mesh);
  const reachable = await Promise.all(seeds.map(isListening));
  if (!reachable.includes(true)) return;
  const joining = mesh.joined().then(() => true);
  for (;;) {
    const hasJoined = await Promise.race([joining, sleep(JOIN_TIMEOUT_MS, false, { ref: false })]);
    if (hasJoined) return;
    // A seed that refuses this node, or a peer that is cut off, may hold scores that it lacks.
    const awaitsPeer = mesh.peers.some(({ status }) => status !== "left");
    if (!awaitsPeer && mesh.status().joinError === undefined) return;
  }
}

/** Waits while the node advertises a loopback address and has not joined the mesh. */
async function waitForAddress(mesh: Mesh): Promise<void> {
  const joining = mesh.joined().then(() => true);
  // Avoid an unhandled rejection if the node already has an address.
  joining.catch(() => {});
  while (isLoopbackIp(connectHostOf(urlOf(mesh.status().address))))
    if (await Promise.race([joining, sleep(ADDRESS_POLL_MS, false, { ref: false })])) return;
}

/** An HTTP transport that detects stopped seeds, so that the mesh does not wait for them. */
export class ProbingHttpTransport extends HttpTransport {
  isListening(address: string): Promise<boolean> {
    return isListening(urlOf(address, this.address));
  }
}

async function isListening(url: string): Promise<boolean> {
  const { protocol, port } = new URL(url);
  const host = connectHostOf(url);
  // Resolve first, so that a slow name server is not mistaken for a stopped peer.
  const ips = isIP(host) > 0 ? [host] : await NODE_PLATFORM.lookup(host).catch(() => []);
  const portNumber = Number(port) || (protocol === "https:" ? 443 : 80);
  return (await Promise.all(ips.map((ip) => acceptsConnection(ip, portNumber)))).includes(true);
}

async function acceptsConnection(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port });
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
