/**
 * The reasons for which a handshake fails.
 *
 * @module
 */

/**
 * The cause of a failed handshake.
 *
 * - `key`: the responder does not have the initiator's primary key.
 * - `encryption`: only one of the two nodes has keys.
 * - `cluster`: the cluster names differ.
 * - `version`: the wire protocol versions differ.
 * - `identity`: another node responds at a member's address.
 * - `http`: the HTTP request failed.
 */
export type RejectionReason = "key" | "encryption" | "cluster" | "version" | "identity" | "http";

/** A failed handshake. It is not authenticated, so use it only for diagnostics. */
export interface Rejection {
  /** The address that this node dialed, or the source address of the refused handshake. */
  readonly address: string;
  /** The cause of the failure. */
  readonly reason: RejectionReason;
  /** Further information, such as the peer's protocol version. */
  readonly detail?: string;
}
