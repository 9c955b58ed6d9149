/**
 * Message and endpoint types of the test network.
 *
 * @module
 */
import type { Message } from "../../node/message.ts";

/** A message with its network-assigned ID. Duplicates share the ID. */
export interface Envelope extends Message {
  readonly id: number;
  /**
   * The sender's raw JSON line, if available. Avoids reserializing the message when forwarding it.
   */
  readonly line?: string;
  /**
   * The node that actually sent the message, if it differs from `src`. Latency, faults and message
   * counts are based on this node.
   */
  readonly writer?: string;
}

/** Endpoint type: a node under test, a workbench client or a built-in service. */
export type EnvelopeKind = "node" | "client" | "service";

/** A receiver of messages. */
export interface Recipient {
  readonly kind: EnvelopeKind;
  deliver(envelope: Envelope): void;
}

/**
 * Reason a message was dropped: random loss, a partition, a stopped receiver or an unknown
 * receiver.
 */
export type EnvelopeLossReason = "loss" | "cut" | "down" | "gone";

/** Observer of network events. Times are in nanoseconds since the start of the run. */
export interface NetworkJournal {
  sent(envelope: Envelope, atNs: number): void;
  received(envelope: Envelope, atNs: number): void;
  lost(envelope: Envelope, atNs: number, reason: EnvelopeLossReason): void;
  /** Called when the network duplicates a message. */
  duplicated(envelope: Envelope, atNs: number): void;
}
