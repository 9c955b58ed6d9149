/**
 * What a chat travels over, with faults that can change while it goes on.
 *
 * @module
 */
import { FaultyTransport } from "../../robots/faults/faulty_transport.ts";
import type { MeshTransport } from "../../robots/mesh/mesh_transport.ts";
import type { ClusterSecret } from "../../robots/transport/datagrams/keyring.ts";
import type { Transport } from "../../robots/transport/transport.ts";
import { openUdpTransport } from "../../robots/transport/udp/udp_transport.ts";

export interface ChatTransport {
  readonly transport: MeshTransport;
  readonly faults: FaultyTransport;
  /** Members to join through. */
  readonly peers: readonly string[];
  /** Ends what the transport leaves open. */
  readonly close?: () => Promise<void>;
}

/** @param id The member; `life`: another one for each start. */
export type OpenTransport = (id: string, generation: string) => Promise<ChatTransport>;

export interface UdpPlace {
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
}

/** Faults happen to datagrams, as they do in networks. */
export function overUdp(
  place: UdpPlace,
  peers: readonly string[],
  keys: readonly ClusterSecret[] = [],
): OpenTransport {
  return async (self, generation) => {
    let faults: FaultyTransport | undefined;
    const through = (inner: Transport): FaultyTransport => {
      faults = new FaultyTransport({ inner, seed: generation });
      return faults;
    };
    const transport = await openUdpTransport({ self, generation, keys, ...place, through });
    return { transport, faults: faults!, peers };
  };
}
