/**
 * Traffic counters of a datagram transport.
 *
 * @module
 */

/** Totals since the transport was opened. Sizes exclude UDP, IP and HTTP headers. */
export interface TransportStats {
  /** Size of all datagrams sent, including handshakes and retransmissions. */
  readonly sentBytes: number;
  /** Size of all datagrams received, including rejected ones. */
  readonly receivedBytes: number;
  /** Number of times a segment was sent again because it was not acknowledged. */
  readonly retransmissions: number;
  /** Number of datagrams discarded as malformed, unauthenticated, duplicated or outdated. */
  readonly rejectedDatagrams: number;
}
