/**
 * Traffic counters of a datagram transport.
 *
 * @module
 */

/** Totals since the transport was opened. Sizes exclude UDP, TCP, IP and HTTP headers. */
export interface TransportStats {
  /** Size of all datagrams and TCP data sent, including handshakes and retransmissions. */
  readonly sentBytes: number;
  /** Size of all datagrams and TCP data received, including rejected ones. */
  readonly receivedBytes: number;
  /** Number of times a segment was sent again because it was not acknowledged. */
  readonly retransmissions: number;
  /** Number of datagrams discarded as malformed, unauthenticated, duplicated or outdated. */
  readonly rejectedDatagrams: number;
}
