/**
 * Implementations compared by the mesh benchmark: hearsay's mesh, Yjs (see mesh_yjs.ts) and a
 * full-state baseline. In the baseline, each node checks a peer every 10 seconds. If their data
 * differs, the node sends its entire state.
 *
 * @module
 */
import { KvMap } from "../robots/crdt/kv_map.ts";
import { replicate } from "../robots/gossip/replicate.ts";
import { Mesh } from "../robots/mesh/mesh.ts";
import type { MeshPeer } from "../robots/mesh/mesh_status.ts";
import { openUdpTransport } from "../robots/transport/udp/udp_transport.ts";
import type { OpenNode } from "./mesh_node.ts";
import { openYjs } from "./mesh_yjs.ts";

/** Anti-entropy interval of the full-state baseline, which does not push writes. */
const ANTI_ENTROPY_INTERVAL_MS = 10_000;
const NEVER_MS = 2 ** 31 - 1;

const openMesh: OpenNode = async ({ id, addresses }, wire, changed) => {
  const transport = await openUdpTransport({ self: id, through: wire.wrap });
  const mesh = await Mesh.open({ id, transport, peers: addresses.slice(0, 1) });
  let size = 0;
  mesh.on("change", () => {
    size += 1;
    changed();
  });
  mesh.on("peer", changed);
  return {
    address: transport.address,
    get size() {
      return size;
    },
    has: (key) => mesh.get(key) !== undefined,
    set: (key, value) => mesh.set(key, value),
    hasPeers: (others) => mesh.peers.filter(isPresent).length >= others,
  };
};

const openFullState: OpenNode = async ({ id, ids, addresses }, wire, changed) => {
  const transport = await openUdpTransport({ self: id, through: wire.wrap });
  for (const [i, address] of addresses.entries()) transport.setAddress(ids[i]!, address);
  const state = new KvMap(id);
  const options = {
    strategy: "full_state",
    periodMs: ANTI_ENTROPY_INTERVAL_MS,
    pushMs: NEVER_MS,
  } as const;
  replicate(state, transport, ids, { ...options, changed });
  return {
    address: transport.address,
    get size() {
      return state.liveCount;
    },
    has: (key) => state.has(key),
    set: (key, value) => void state.set(key, Buffer.from(value), Date.now()),
    hasPeers: () => true,
  };
};

/**
 * Returns whether a peer is a cluster member. Suspected peers count as members, because no event is
 * emitted when they recover.
 */
function isPresent({ status }: MeshPeer): boolean {
  return status === "alive" || status === "suspect";
}

export const MESH_CONTENDERS = {
  mesh: openMesh,
  full_state: openFullState,
  yjs: openYjs,
} satisfies Record<string, OpenNode>;

export type MeshContenderName = keyof typeof MESH_CONTENDERS;
