/**
 * Status and event types of the mesh API.
 *
 * @module
 */
import type { Change } from "./collections.ts";
import type { NameConflictError } from "./errors.ts";
import type { MemberStatus } from "./member.ts";
import type { MemberEventKind } from "./membership.ts";

/** Another member of the mesh, as seen by this node. */
export interface MeshPeer {
  /** The peer's node ID. */
  readonly id: string;
  /** Transport address, or an empty string if the transport routes by node ID. */
  readonly address: string;
  /** State according to the failure detector. */
  readonly status: MemberStatus;
  /**
   * Offset of the peer's wall clock from the mesh's shared clock in milliseconds; positive if the
   * peer is ahead.
   */
  readonly clockSkewMs: number;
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
  /** IDs of the observers subscribed to this node. */
  readonly observers: readonly string[];
  /**
   * IDs of live members, possibly including this node, whose wall clocks differ by a second or more
   * from the majority. Without a majority, mesh time is the reference.
   */
  readonly skewedNodes: readonly string[];
  /** IDs of the members blocked by `Mesh.partition()`. */
  readonly partitionedFrom: readonly string[];
}

/** A membership change. */
export interface PeerEvent {
  /** The kind of change. */
  readonly kind: MemberEventKind;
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
  /** A key in the default map was set or removed, locally or remotely. */
  readonly change: Change;
  /** A member has joined, left, failed or returned. */
  readonly peer: PeerEvent;
  /** A peer's probe carried a payload; see {@linkcode Mesh.setProbePayload}. */
  readonly probePayload: ProbePayloadEvent;
  /** Concurrent writes to a key in the default map were resolved. Carries the winning write. */
  readonly conflict: Change;
  /**
   * This node left the mesh because another node has the same ID. If there is no listener, a
   * process warning is emitted instead.
   */
  readonly nameConflict: NameConflictError;
}
