/**
 * Status and event types of the mesh API.
 *
 * @module
 */
import type { Change } from "../collections/mesh_map.ts";
import type { SendErrors } from "../discovery/diagnostics.ts";
import type { SeedStatus } from "../discovery/seed_status.ts";
import type { NameConflictError } from "../base/errors.ts";
import type { MemberStatus } from "../membership/member.ts";
import type { MemberEventKind } from "../membership/membership.ts";
import type { Backlog } from "../replication/backpressure.ts";
import type { JoinState } from "../replication/join_state.ts";
import type { StorageStatus } from "../collections/mesh_store.ts";

/** Another member of the mesh, as seen by this node. */
export interface MeshPeer {
  /** The peer's node ID. */
  readonly id: string;
  /** Transport address, or an empty string if the transport routes by node ID. */
  readonly address: string;
  /** The peer's status, as determined by the failure detector. */
  readonly status: MemberStatus;
  /**
   * Whether the peer is live and, as far as this node knows, answers it directly. It is false for a
   * live peer behind a broken link. Data still reaches such a peer through the other members, but
   * messages to it are dropped, and `replicated()` does not wait for it.
   */
  readonly isReachable: boolean;
  /** Whether the peer has called `drain()`, so that it no longer counts as a copy of the data. */
  readonly isLeaving: boolean;
  /**
   * The peer's clock skew in milliseconds. Positive if its wall clock is ahead of the mesh's shared
   * clock.
   */
  readonly clockSkewMs: number;
  /**
   * Size of the application messages that are waiting for the peer, including 256 bytes of overhead
   * each. A sender can pause while it is high, because further messages are dropped at 32 MiB.
   */
  readonly messageBacklogBytes: number;
}

/** The result of `Mesh.status()`. */
export interface MeshStatus {
  /** This node's ID. */
  readonly id: string;
  /** Advertised address, or an empty string if the transport routes by node ID. */
  readonly address: string;
  /** Number of keys in the default map, excluding named collections. */
  readonly keyCount: number;
  /** Number of other members whose status is `alive` or `suspect`. */
  readonly alive: number;
  /** Whether `joined()` has resolved, and if not, why it is waiting. */
  readonly join: JoinState;
  /**
   * The message of `join` if a seed has refused this node or one of its peers, which an operator
   * usually has to fix. The wording may change between releases.
   */
  readonly joinError?: string;
  /** Whether `drain()` has been called on this node. */
  readonly isLeaving: boolean;
  /** State and last error of each seed. */
  readonly seeds: readonly SeedStatus[];
  /** Failures to send, for example because the machine has no route to a peer. */
  readonly sendErrors: SendErrors;
  /** Number of times that a new member was ignored because the member list was full. */
  readonly ignoredMembers: number;
  /** IDs of the observers subscribed to this node. */
  readonly observers: readonly string[];
  /**
   * IDs of the live members whose wall clocks differ from the majority's by a second or more,
   * possibly including this node. Empty if no majority agrees; compare `clockSkewMs` instead.
   */
  readonly skewedNodes: readonly string[];
  /** Offset of this node's wall clock from the mesh time in milliseconds; positive if it is ahead. */
  readonly clockSkewMs: number;
  /** Size of the local replica. */
  readonly storage: StorageStatus;
  /** Changes that have not reached a peer or the disk yet. */
  readonly backlog: Backlog;
  /**
   * IDs of the members with which data is currently replicated over TCP, in either direction. All
   * other traffic uses UDP, or the custom transport. A peer whose connection has silently failed
   * can stay in the list for 10 seconds.
   */
  readonly tcpPeers: readonly string[];
  /** IDs of the members blocked by `Mesh.partition()`. */
  readonly partitionedFrom: readonly string[];
}

/** A membership change. */
export interface PeerEvent {
  /**
   * The kind of change. `unreachable` and `reachable` report a change of
   * {@linkcode MeshPeer.isReachable} while the member stays live.
   */
  readonly kind: MemberEventKind | "unreachable" | "reachable";
  /** ID of the affected member. */
  readonly id: string;
}

/** Application data received with a peer's ping or ack. */
export interface ProbePayloadEvent {
  /** ID of the sending member. */
  readonly id: string;
  /** The data that the sender supplied through `Mesh.setProbePayload()`. */
  readonly bytes: Uint8Array;
}

/** Event names and payload types for `Mesh.on()`. */
export interface MeshEvents {
  /** Emitted when this node or a peer sets or removes a key in the default map. */
  readonly change: Change;
  /** Emitted when a member joins, leaves, fails or returns, or the link to it breaks or recovers. */
  readonly peer: PeerEvent;
  /**
   * Emitted when a ping or ack from a peer carries application data; see
   * {@linkcode Mesh.setProbePayload}.
   */
  readonly probePayload: ProbePayloadEvent;
  /**
   * Emitted when a write conflict in the default map is resolved. The payload is the winning write.
   */
  readonly conflict: Change;
  /**
   * Emitted when this node leaves the mesh because another node has the same ID. If there is no
   * listener or logger, a process warning is issued instead.
   */
  readonly nameConflict: NameConflictError;
  /**
   * Emitted when the journal cannot be written (with a system `code` such as `ENOSPC`), and with a
   * `MergeRuleConflictError` when nodes disagree about a map's merge rule. The node keeps running.
   * A node that closes may also emit a `HandoffError`.
   * If there is no listener or logger, a process warning is issued instead.
   */
  readonly error: Error;
}
