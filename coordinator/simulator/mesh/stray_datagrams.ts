/**
 * Unauthenticated traffic from outside the cluster, which a node must ignore.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../robots/engine/random.ts";
import { DATA, HELLO, HELLO_REPLY } from "../../../robots/transport/datagrams/session.ts";
import type { MeshClient } from "./client.ts";
import { pick } from "./updates.ts";

/** An address that is reserved for documentation (RFC 5737), so no simulated host has it. */
const SOURCE_IP = "192.0.2.1";

/** Delivers a valid datagram type followed by random bytes, sometimes from source port 0. */
export function receiveStrayDatagram({ node, note }: MeshClient, random: Random): void {
  const bytes = Buffer.alloc(pick([1, 12, 80, 1500], random)).map(() => randomBelow(random, 256));
  bytes[0] = pick([HELLO, HELLO_REPLY, DATA], random);
  const sourcePort = pick([0, 53], random);
  const port = Number(node.options.bind.split(":").at(-1));
  note(`receives ${bytes.length} stray bytes from port ${sourcePort}`);
  node.process.host.networkInterface.receiverAt(port)?.(bytes, SOURCE_IP, sourcePort);
}
