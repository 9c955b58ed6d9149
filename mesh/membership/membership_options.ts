/**
 * The options and callbacks with which a node's membership protocol is created.
 *
 * @module
 */
import type { Member, MemberEventKind } from "./member.ts";

/** Timing options for the failure detector. */
export interface MembershipOptions {
  /** Interval between failure detection probes, in milliseconds. @default 1000 */
  readonly probeIntervalMs?: number;
  /**
   * Time to wait for an ack before probing indirectly through other members, in milliseconds.
   *
   * @default probeIntervalMs / 2
   */
  readonly probeTimeoutMs?: number;
  /**
   * Minimum time, in milliseconds, that a suspected member is given to prove that it is alive
   * before it is declared dead. The actual timeout grows with the size of the mesh and shrinks as
   * other members confirm the suspicion.
   *
   * @default 4 * probeIntervalMs
   */
  readonly peerTimeoutMs?: number;
  /**
   * Interval between gossip rounds while membership updates are queued, in milliseconds.
   *
   * @default 200
   */
  readonly rumorIntervalMs?: number;
  /**
   * How long a member that has failed or left stays in the member list, in milliseconds. A reaped
   * member can rejoin at any time.
   *
   * @default 600000 (10 minutes)
   */
  readonly reapTimeoutMs?: number;
}

export interface MembershipEffects {
  /**
   * @param unreliable Disables retransmission, so that the failure detector observes packet loss.
   */
  send(to: string, message: Uint8Array, unreliable: boolean): void;
  changed(kind: MemberEventKind, member: Member): void;
  /** Called when a live member has announced a new address. */
  moved(member: Member): void;
  /** Called when a member's `isLeaving`, `isRefused` or `isBlocked` has changed. */
  flagsChanged(): void;
  /** Called when a live member has stopped answering this node directly, or answers again. */
  reachabilityChanged(member: Member, isReachable: boolean): void;
  /** Called when a member has answered a check, and lists this process as live. */
  listedBy(id: string): void;
  /** Returns the local node's current address. */
  address(): string;
  /** Returns the local node's current {@linkcode Member.dataTag}. */
  dataTag(): number;
  /** Called when a new member is ignored because live members fill the member list. */
  overflowed(member: Member): void;
  /**
   * Called with the payload of each ping or ack from a live member.
   *
   * @param probedAtMs Monotonic time of this node's probe, if the message answers one.
   */
  onProbePayload(member: Member, payload: Uint8Array, probedAtMs: number | undefined): void;
  /** Returns the time on the mesh's shared clock, in milliseconds. */
  nowMs(): number;
  /** Returns a small payload to piggyback on an outgoing ping or ack. */
  probePayload(): Uint8Array;
  /**
   * Called when a peer reports another process with this node's ID and a higher generation number.
   */
  superseded(newer: Member): void;
  /** Called after a failed or departed member has been removed from the member list. */
  reaped(member: Member): void;
  /** Tries to reach a member that has failed or left. Called at a low, bounded rate. */
  reconnect(member: Member): void;
}
