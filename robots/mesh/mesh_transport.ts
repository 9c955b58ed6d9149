/**
 * What a mesh sends its messages with: UDP, unless it is given something else.
 *
 * @module
 */
import { quote } from "../engine/format.ts";
import { type RobotId, robotId } from "../engine/ids.ts";
import { FaultyTransport } from "../faults/faulty_transport.ts";
import type { FaultPlan } from "../faults/plan.ts";
import { REAL_TIME } from "../platform/clock.ts";
import type { ClusterSecret, Keyring } from "../transport/datagrams/keyring.ts";
import type { RetryOptions } from "../transport/datagrams/pace.ts";
import type { Transport } from "../transport/transport.ts";
import { openUdpTransport } from "../transport/udp/udp_transport.ts";

export type { ClusterSecret, Keyring } from "../transport/datagrams/keyring.ts";
export type { RetryOptions } from "../transport/datagrams/pace.ts";

/** Who answers at an address. */
export interface MeshPeerInfo {
  readonly id: RobotId;
  readonly address: string;
  /** The name of its present life, where the transport knows it. */
  readonly generation?: string;
}

/** A medium for a mesh. Where names are enough to find a member only the transport's own contract is needed. */
export interface MeshTransport extends Transport {
  /** The name of this life, greater than those of earlier ones: it shows which of two nodes with one name came later. */
  readonly generation?: string;
  /** Where others find this node. */
  readonly address?: string;
  /** If it encrypts. */
  readonly keys?: Keyring;
  /** Finds out who is at an address; `onPeer` tells. */
  greet?(address: string): void;
  /** Where a member is, as others say. */
  learn?(id: RobotId, address: string): void;
  onPeer?(listener: (peer: MeshPeerInfo) => void): void;
}

export interface UdpOptions {
  /** The name of this node: no other one in the mesh has it. */
  readonly id: string;
  /** The UDP port to listen at, or host and port, also as `host:port`. @default any free port of 127.0.0.1 */
  readonly bind?: number | string | { readonly host?: string; readonly port?: number };
  /**
   * Keys that all nodes have: the first one encrypts, all of them decrypt. 32 random bytes each, or a text
   * that nobody can guess. Needed for any address but loopback. {@linkcode Mesh.keys} changes them.
   */
  readonly keys?: readonly ClusterSecret[];
  /** Whether any address will do without a key. @default false */
  readonly insecure?: boolean;
  /** When datagrams without an answer are sent again, and when a peer is given up. */
  readonly retry?: RetryOptions;
  /** What happens to datagrams on their way out, to try out how the mesh copes (docs/faults.md). */
  readonly faults?: FaultPlan;
}

const PORT_MAX = 65_535;

/** Between two greetings of the peers to join through: while alone, and later. */
const GREET_MS = 500;
const GREET_AGAIN_MS = 30_000;

/**
 * Greets these addresses as long as `after` calls back. They may be taken later than this node begins, and two
 * halves of a mesh may have begun without each other.
 */
export function greetRegularly(
  transport: MeshTransport,
  addresses: readonly string[],
  isAlone: () => boolean,
  after: (delayMs: number, action: () => void) => void,
): void {
  if (addresses.length === 0) return;
  for (const address of addresses) transport.greet!(address);
  const delayMs = isAlone() ? GREET_MS : GREET_AGAIN_MS;
  after(delayMs, () => greetRegularly(transport, addresses, isAlone, after));
}

/** Calls `use` with an address advertised by a peer. Ignores an address that is empty or that `use` rejects. */
export function tryAdvertisedAddress(address: string, use: (address: string) => void): void {
  try {
    if (address !== "") use(address);
  } catch {
    // Remote input must not crash this node. The peer may still be reachable at its source address.
  }
}

/** @throws RangeError for a name that no node can have; Error when the address cannot be used. */
export function openUdp(options: UdpOptions, generation: string): Promise<MeshTransport> {
  const { id, bind = 0, keys = [], insecure = false, retry = {}, faults } = options;
  return openUdpTransport({
    ...placeOf(bind),
    self: robotId(id),
    generation,
    keys,
    insecure,
    retry,
    ...(faults !== undefined && { through: under(faults, generation) }),
  });
}

/** @throws RangeError for a port that cannot be. */
function placeOf(bind: NonNullable<UdpOptions["bind"]>): { host?: string; port?: number } {
  const place = typeof bind === "object" ? (bind ?? {}) : written(String(bind));
  const { port = 0 } = place;
  if (Number.isInteger(port) && port >= 0 && port <= PORT_MAX) return place;
  throw new RangeError(
    `cannot listen because bind must be a port from 0 to ${PORT_MAX}, or host:port: got ${quote(bind)}`,
  );
}

/** `5001` or `localhost:5001`. */
function written(bind: string): { host?: string; port: number } {
  const [, host, digits] = /^(?:\[?(.+?)\]?:)?(\d+)$/.exec(bind) ?? [];
  return { ...(host !== undefined && { host }), port: Number(digits) };
}

/** Datagrams under a fault plan. */
function under(plan: FaultPlan, seed: string): (datagrams: Transport) => Transport {
  const startedAtMs = REAL_TIME.nowMs();
  return (inner) => new FaultyTransport({ inner, plan, seed, timers: REAL_TIME, startedAtMs });
}
