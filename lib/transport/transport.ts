/**
 * The interface that every transport implements.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import type { NodeId } from "../ids.ts";

/**
 * Maximum message size for all transports (128 KiB). Bounds the cost of decoding a malicious
 * message, but still fits the summary of a 500,000-word secret.
 */
export const MESSAGE_BYTES_MAX = 128 * 1024;

/** A description of a message, with which a fault layer applies `carrying` rules and names it in reports. */
export interface MessageLabel {
  /** Message ID in the form `node-generation-seq`. */
  readonly id: string;
  /** Content of the message: `summary`, `update` or `summary+update`. */
  readonly kind: string;
}

/** Options for {@linkcode Transport.send}. */
export interface SendOptions {
  /** Describes the message to `FaultyTransport`. Other transports ignore it. @default none */
  readonly label?: MessageLabel;
  /**
   * Sends the message without acknowledgment or retransmission, so that a failure detector can
   * observe packet loss. Ignored by transports that never retransmit.
   *
   * @default false
   */
  readonly unreliable?: boolean;
  /**
   * Allows a transport to use a separate channel for the message while traffic is heavy. The message
   * may then arrive twice, even if the transport otherwise delivers each message once.
   *
   * @default false
   */
  readonly bulk?: boolean;
  /**
   * Marks the last message to a peer. If a retransmitting transport closes before its queue for that
   * peer has drained, it sends this message once more, ahead of the queue. The message must fit in
   * one datagram, and may arrive twice. A later final message replaces an earlier one.
   *
   * @default false
   */
  readonly final?: boolean;
}

/** The reason a transport dropped messages. Loss is not an error, since delivery is best effort. */
export type LossReason =
  /** The receiver's inbox is full. */
  | "inbox-full"
  /** The peer is unreachable or timed out. */
  | "unreachable"
  /** The local send queue is full. */
  | "outbox-full";

/** A transport-specific identifier of a message's origin, such as an address. */
export type MessageSource = string;

/** Callbacks through which a transport reports to its owner. */
export interface TransportHandlers {
  /** Called for each received message. The bytes may have been corrupted in transit. */
  message(bytes: Uint8Array, source: MessageSource): void;
  /** Called for input that is not a valid message. The transport has already discarded it. */
  malformed(evidence: Uint8Array, reason: string, source: MessageSource): void;
  /**
   * Called when the transport detects that messages sent to a node were lost. Most losses go
   * undetected.
   */
  lost(to: NodeId, count: number, reason: LossReason): void;
}

/**
 * Best-effort message delivery between nodes. A transport may drop, duplicate, delay or reorder
 * messages without raising an error. Messages are always bytes, even in memory.
 */
export interface Transport {
  /** The local node ID. */
  readonly self: NodeId;
  /** Starts delivering messages to `handlers`. Call it once, before the first `send`. */
  start(handlers: TransportHandlers): Promise<void>;
  /**
   * Sends a message. Resolves once it has been handed off or dropped; this does not confirm
   * delivery.
   *
   * @throws InvalidValueError if the message exceeds {@linkcode MESSAGE_BYTES_MAX}.
   * @throws TransportClosedError after {@linkcode close}.
   */
  send(to: NodeId, bytes: Uint8Array, options?: SendOptions): Promise<void>;
  /** Stops delivery and releases all resources. Idempotent. */
  close(): Promise<void>;
}

/** Thrown when an operation is attempted on a closed transport. */
export class TransportClosedError extends Error {
  override readonly name = "TransportClosedError";
  /** Stable identifier of this error. */
  readonly code = "ERR_TRANSPORT_CLOSED";

  /** @param self ID of the node that owns the transport. */
  constructor(self: NodeId) {
    super(`cannot send from ${self}: the transport is closed`);
  }
}

/** Creates the error for a message that exceeds {@linkcode MESSAGE_BYTES_MAX}. */
export function messageTooLargeError(bytes: number): RangeError {
  return new InvalidValueError(`message must be at most ${MESSAGE_BYTES_MAX} bytes, got ${bytes}`);
}

/**
 * Rejects the `keys` option on behalf of a component that cannot encrypt. Ignoring the option would
 * send plaintext that the caller believes to be encrypted.
 *
 * @throws InvalidValueError if `options.keys` is set.
 */
export function rejectKeys(options: object, component: string, advice: string): void {
  if ("keys" in options && options.keys !== undefined)
    throw new InvalidValueError(
      `cannot use keys with ${component}, which does not encrypt: ${advice}`,
    );
}
