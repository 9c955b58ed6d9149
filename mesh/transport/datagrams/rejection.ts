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
 * - `access`: an HTTP peer does not accept the request's host name, or a proxy denies access.
 * - `tls`: only one side uses TLS, its handshake failed, or the peer's certificate is not trusted.
 * - `http`: the HTTP request failed for another reason.
 */
export type RejectionReason =
  | "key"
  | "encryption"
  | "cluster"
  | "version"
  | "identity"
  | "access"
  | "tls"
  | "http";

/** A failed handshake. It is not authenticated, so it must never affect an established mesh. */
export interface Rejection {
  /** The address that this node dialed, or the source address of the refused handshake. */
  readonly address: string;
  /** The cause of the failure. */
  readonly reason: RejectionReason;
  /** Further information, such as the peer's protocol version. */
  readonly detail?: string;
}
