/**
 * Unauthenticated traffic from outside the cluster, which a node must ignore.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import {
  encodeControl,
  HELLO,
  HELLO_REPLY,
  REJECT,
  RESET,
  RETRY,
} from "../../../mesh/transport/datagrams/control.ts";
import { DATA } from "../../../mesh/transport/datagrams/session.ts";
import type { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

/** An address that is reserved for documentation (RFC 5737), so no simulated host has it. */
export const STRANGER_IP = "192.0.2.1";

/** How long the attacker sends copies of datagrams. Long enough to hijack an unprotected route. */
const RACE_MS = 1000;

/** Delivers random bytes in a valid envelope, sometimes from source port 0. */
export function receiveStrayDatagram({ node, note }: MeshClient, random: Random): void {
  const body = Buffer.alloc(pick([1, 12, 80, 1500], random)).map(() => randomBelow(random, 256));
  const kind = pick([HELLO, HELLO_REPLY, RETRY, REJECT, RESET, DATA], random);
  const bytes = encodeControl(kind, randomBelow(random, 2 ** 32), body);
  const sourcePort = pick([0, 53], random);
  note(`receives ${bytes.length} stray bytes from port ${sourcePort}`);
  deliver(node, bytes, sourcePort);
}

/** Delivers copies of the node's incoming datagrams from another address, ahead of the originals. */
export function raceDatagrams({ node, note }: MeshClient, cluster: SimulatedCluster): void {
  note("receives copies of its datagrams from a stranger");
  const stop = cluster.network.drop(({ to, bytes }) => {
    if (to !== node.process.host.networkInterface.name) return false;
    const copy = Buffer.from(bytes);
    cluster.after(0, () => deliver(node, copy, 53));
    return false;
  });
  cluster.after(RACE_MS, stop);
}

function deliver(node: MeshClient["node"], bytes: Uint8Array, sourcePort: number): void {
  const port = Number(node.options.bind.split(":").at(-1));
  node.process.host.networkInterface.receiverAt(port)?.(bytes, STRANGER_IP, sourcePort);
}
