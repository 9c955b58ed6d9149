/**
 * The transport interface of a mesh, its default UDP transport, and the connection options that
 * members and observers share.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { quote } from "../../lib/format.ts";
import { type NodeId, nodeId } from "../../lib/ids.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import type { MeshFaultPlan } from "../../lib/faults/mesh_plan.ts";
import { NODE_PLATFORM, type Platform } from "../../lib/platform/platform.ts";
import type { AddressRecord } from "./datagrams/address_records.ts";
import type { ClusterSecret, Keyring } from "./datagrams/keyring.ts";
import type { RetryOptions } from "./datagrams/round_trip.ts";
import type { Rejection } from "./datagrams/rejection.ts";
import type { TransportStats } from "./datagrams/stats.ts";
import type { Transport } from "../../lib/transport/transport.ts";
import { openUdpTransport } from "./udp/udp_transport.ts";

export type { ClusterSecret, Keyring } from "./datagrams/keyring.ts";
export type { RetryOptions } from "./datagrams/round_trip.ts";

/**
 * A structured logger, such as a pino logger or `console`. The fields always include a constant
 * `event` name and the local `node` ID.
 */
export interface MeshLogger {
  /** Logs normal operation, such as a member joining. */
  info(fields: object, message: string): void;
  /** Logs a failed member, seed or handshake, or a jump of the wall clock. */
  warn(fields: object, message: string): void;
  /** Logs a disk error, name conflict or merge rule conflict. */
  error(fields: object, message: string): void;
}

/** Identity of a peer that completed a handshake. */
export interface MeshPeerInfo {
  /** The peer's node ID. */
  readonly id: NodeId;
  /** The address the peer responded from. */
  readonly address: string;
  /**
   * A name that changes each time the peer restarts. Omitted if the transport does not track
   * restarts.
   */
  readonly generation?: string;
}

/** A transport for a mesh. Transports that route by node ID can omit all optional properties. */
export interface MeshTransport extends Transport {
  /**
   * Identifies the node's current process. The value must sort higher after each restart. If two
   * nodes share an ID, the node with the higher generation leaves.
   */
  readonly generation?: string;
  /** Address advertised to peers. The mesh reads it once per probe interval and announces changes. */
  readonly address?: string;
  /**
   * Whether the transport retransmits what the network loses. An application message then waits up
   * to 5 seconds for an earlier one, instead of 1 second.
   *
   * @default false
   */
  readonly isReliable?: boolean;
  /** Whether `close()` would wait for acknowledgments. @default false */
  readonly isBusy?: boolean;
  /** A count of the bytes that peers have acknowledged, which shows that a slow transfer goes on. */
  readonly deliveredBytes?: number;
  /** IDs of the peers with which `bulk` messages are currently exchanged over TCP. */
  readonly tcpPeers?: readonly string[];
  /** The reason why the transport could not open its TCP port. */
  readonly tcpError?: Error | undefined;
  /** Encryption keys, if the transport supports encryption. */
  readonly keyring?: Keyring;
  /** Like `close()`, but sends the queued messages without waiting for acknowledgments. */
  closeNow?(): Promise<void>;
  /** Throws if a seed address is malformed or can never be reached. Must not use the network. */
  checkAddress?(address: string): void;
  /** Returns one address for each DNS record of a seed address. */
  resolveAll?(address: string): Promise<readonly AddressRecord[]>;
  /**
   * Starts a handshake with `address`. The peer is reported through `onPeer`, even if it was
   * already connected.
   *
   * @param onConnected Called with the ID of the node that responds, which may be this node.
   * @param attemptsMax Limit on handshake attempts. Defaults to the transport's retry limit.
   */
  connect?(address: string, onConnected?: (id: string) => void, attemptsMax?: number): void;
  /**
   * Checks whether a process listens at `address`, and must not reject. `false` counts as the
   * seed's answer, which lets a new mesh start without it. Return `true` after a timeout, or whenever
   * a firewall may hide a running node.
   */
  isListening?(address: string): Promise<boolean>;
  /** Adds a listener that is called when a handshake is refused by either side. */
  onRejected?(listener: (rejection: Rejection) => void): void;
  /** Sets the listener for send errors that `send()` does not report by rejecting. */
  onSendError?(listener: (error: Error) => void): void;
  /** Makes one handshake attempt that succeeds only if node `id` is at `address`. */
  reconnect?(id: NodeId, address: string, onConnected?: () => void): void;
  /** Returns the traffic counters, for metrics. */
  stats?(): TransportStats;
  /** Releases all resources held for a reaped member. The member may connect again later. */
  removePeer?(id: NodeId): void;
  /** Records a member's address, as learned through gossip. */
  setAddress?(id: NodeId, address: string): void;
  /** Adds a listener that is called when a peer connects, restarts or changes address. */
  onPeer?(listener: (peer: MeshPeerInfo) => void): void;
}

/** Node identity, logging, and options for the built-in UDP transport. */
export interface UdpOptions {
  /**
   * Node ID, unique within the mesh: 1 to 64 letters, digits, `_`, `.` or `-`. It is not stored in
   * `dir`, so a directory can be copied or reopened under any ID.
   *
   * @default `transport.self` with a custom transport, otherwise a new random ID on every start
   */
  readonly id?: string;
  /**
   * UDP address to listen on: a port, `host:port` or `{ host, port }`.
   *
   * @default a free port on 127.0.0.1
   */
  readonly bind?: number | string | { readonly host?: string; readonly port?: number };
  /**
   * Address at which peers reach this node, as `host` or `host:port`. Set it behind NAT or a
   * published container port. A host name is resolved once, at startup.
   *
   * @default the bound address, or the machine's current external IP address if that is a wildcard
   */
  readonly advertise?: string;
  /**
   * Also listens on the TCP port with the number of `bind`, and replicates over TCP while traffic to
   * a peer is heavy. Wherever TCP is blocked or slow, UDP is used instead.
   *
   * @default true
   */
  readonly tcp?: boolean;
  /**
   * Cluster name. Nodes with different names refuse to connect.
   *
   * @default "hearsay", or with the user's key, a name that stands for the project's directory
   */
  readonly cluster?: string;
  /**
   * Logger for seed and membership changes, refused handshakes and disk errors.
   *
   * @default none (problems that need attention become process warnings)
   */
  readonly logger?: MeshLogger;
  /**
   * Encryption keys shared by all nodes. The first key encrypts, and all keys decrypt. Each is 32
   * random bytes or a passphrase of at least 12 characters. Required for non-loopback addresses.
   * Rotate them with {@linkcode Mesh.keyring}.
   *
   * @default on loopback, a random key in the user's configuration directory
   */
  readonly keys?: readonly ClusterSecret[];
  /** Without `keys`, turns off encryption and lets anyone join, on any address. @default false */
  readonly insecure?: boolean;
  /** Retransmission timeouts and retry limit. */
  readonly retry?: RetryOptions;
  /**
   * Faults to inject into outgoing UDP and TCP traffic, for testing. A rule or field that
   * {@linkcode MeshFaultPlan} does not have is rejected with `InvalidValueError`.
   *
   * @default none
   */
  readonly faults?: MeshFaultPlan;
  /** Clocks, randomness, network and disk, for simulation. @default the real operating system */
  readonly platform?: Platform;
}

const PORT_MAX = 65_535;

/**
 * Passes a peer's advertised address to the `use` callback and ignores any error. Skips empty
 * addresses.
 */
export function tryAdvertisedAddress(address: string, use: (address: string) => void): void {
  try {
    if (address !== "") use(address);
  } catch {
    // An invalid address from a peer must not crash this node. The peer may still be reachable at
    // the address that its messages come from.
  }
}

/**
 * Opens the default UDP transport.
 *
 * @throws InvalidValueError if the ID, address or a key is invalid.
 * @throws Error if the socket cannot be bound.
 */
export function openUdp(
  options: UdpOptions & { readonly id: string },
  generation: string,
): Promise<MeshTransport> {
  const { id, bind = 0, keys = [], insecure = false, retry = {}, faults } = options;
  const { advertise, cluster, tcp = true, platform = NODE_PLATFORM } = options;
  return openUdpTransport({
    ...parseBind(bind),
    self: nodeId(id),
    generation,
    keys,
    insecure,
    retry,
    tcp,
    platform,
    ...(advertise !== undefined && { advertise }),
    ...(cluster !== undefined && { cluster }),
    ...(faults !== undefined && { through: withFaults(faults, generation, platform) }),
  });
}

/** Parses the `bind` option. @throws InvalidValueError if the port is out of range. */
function parseBind(bind: NonNullable<UdpOptions["bind"]>): { host?: string; port?: number } {
  const address = typeof bind === "object" ? (bind ?? {}) : parseHostPort(String(bind));
  const { port = 0 } = address;
  if (Number.isInteger(port) && port >= 0 && port <= PORT_MAX) return address;
  throw new InvalidValueError(
    `bind must be a port number (0 to ${PORT_MAX}) or a "host:port" string, got ${quote(bind)}`,
  );
}

/** Parses `port` or `host:port`. */
function parseHostPort(bind: string): { host?: string; port: number } {
  const [, host, digits] = /^(?:\[?(.+?)\]?(?<!:):)?(\d+)$/.exec(bind) ?? [];
  return { ...(host !== undefined && { host }), port: Number(digits) };
}

/** Returns a wrapper that applies a fault plan to outgoing datagrams and TCP frames. */
function withFaults(
  plan: MeshFaultPlan,
  seed: string,
  platform: Platform,
): (datagrams: Transport) => Transport {
  const startedAtMs = platform.nowMs();
  return (inner) => new FaultyTransport({ inner, plan, seed, timers: platform, startedAtMs });
}
