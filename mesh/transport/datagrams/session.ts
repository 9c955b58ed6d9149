/**
 * A session between two processes. Each session has its own encryption keys and datagram sequence
 * numbers.
 *
 * ```text
 * DATA  kind (1), receiver's token (4), sequence number (6), sealed content
 * ```
 *
 * The keys come from an ephemeral key exchange, so traffic recorded in another session is never
 * accepted. The sequence number is the Noise nonce (section 11.4, out-of-order messages).
 *
 * @module
 */
import { ByteReader } from "../../../lib/bytes.ts";
import type { PeerIdentity } from "./hello.ts";
import type { TransportKeys } from "./noise.ts";
import { type ClusterKey, NONCE_BYTES, Seal } from "./seal.ts";
import { REPLAY_WINDOW_SIZE, ReplayWindow } from "./replay_window.ts";

/** The kind of a data datagram. The other kinds are in control.ts. */
export const DATA = 8;

/** Byte offset of the sequence number, which follows the datagram kind and session token. */
const SEQ_OFFSET = 5;
const SEQ_BYTES = 6;
const DATA_HEAD_BYTES = SEQ_OFFSET + SEQ_BYTES;

/** Returns the session token of a datagram. */
export function tokenOf(datagram: Uint8Array): number {
  return new ByteReader(datagram.subarray(1)).fixed();
}

export interface SessionOptions {
  readonly key: ClusterKey;
  readonly keys: TransportKeys;
  /** Locally assigned session ID, which the peer includes in every datagram that it sends. */
  readonly token: number;
  readonly peer: PeerIdentity;
  /** Whether the local node initiated the handshake. */
  readonly isInitiator: boolean;
  /** Time at which this side sent its first handshake message. */
  readonly startedAtMs: number;
}

/** The seals of one end of a TCP stream; see stream.ts. */
export interface StreamSeals {
  readonly sending: Seal;
  readonly receiving: Seal;
}

export class Session {
  /** The highest stream numbers that this side has used and accepted. */
  lastSentStream = 0;
  lastReceivedStream = 0;
  readonly key: ClusterKey;
  readonly token: number;
  readonly peer: PeerIdentity;
  readonly isInitiator: boolean;
  /** Time at which this side sent its first handshake message. */
  readonly startedAtMs: number;
  readonly #sealing: Seal;
  readonly #opening: Seal;
  readonly #seen = new ReplayWindow();
  /** Scratch buffers, which avoid allocations for each datagram. */
  readonly #head = Buffer.alloc(DATA_HEAD_BYTES);
  readonly #nonce = Buffer.alloc(NONCE_BYTES);
  #sent = 0;

  constructor({ key, keys, token, peer, isInitiator, startedAtMs }: SessionOptions) {
    this.key = key;
    this.token = token;
    this.peer = peer;
    this.startedAtMs = startedAtMs;
    this.isInitiator = isInitiator;
    this.#sealing = new Seal(keys.sending, key.isEncrypted);
    this.#opening = new Seal(keys.receiving, key.isEncrypted);
  }

  /** Wraps `body` in a data datagram for the peer. */
  seal(body: Uint8Array): Uint8Array {
    const head = this.#head;
    head[0] = DATA;
    head.writeUInt32LE(this.peer.token, 1);
    head.writeUIntBE(this.#sent++, SEQ_OFFSET, SEQ_BYTES);
    return this.#sealing.seal(head, this.#nonceOf(head), body);
  }

  /**
   * Authenticates a datagram and returns its content. Returns `"duplicate"` for an authentic
   * datagram that was already received, and `"invalid"` for one that fails authentication or is
   * older than the replay window.
   */
  open(datagram: Uint8Array): Uint8Array | "duplicate" | "invalid" {
    if (datagram.length < DATA_HEAD_BYTES) return "invalid";
    const nonce = this.#nonceOf(datagram);
    const seq = nonce.readUIntBE(NONCE_BYTES - SEQ_BYTES, SEQ_BYTES);
    if (seq < this.#seen.floor) return "invalid";
    const body = this.#opening.open(datagram, DATA_HEAD_BYTES, nonce);
    if (body === undefined) return "invalid";
    if (seq >= this.#seen.floor + REPLAY_WINDOW_SIZE)
      this.#seen.advanceTo(seq - REPLAY_WINDOW_SIZE + 1);
    return this.#seen.add(seq) ? body : "duplicate";
  }

  /** Derives the seals for a stream of which this side is the sender or the receiver. */
  streamSeals(streamNumber: number, role: "sender" | "receiver"): StreamSeals {
    // The nonce of a datagram starts with zeros. Both sides number their streams from 1, so the
    // first byte also keeps the key for messages apart from the key for acknowledgments.
    const [messages, acks] = [1, 2].map((purpose) => {
      const nonce = Buffer.alloc(NONCE_BYTES);
      nonce[0] = purpose;
      nonce.writeUInt32BE(streamNumber, 1);
      return nonce;
    });
    const [sent, received] = role === "sender" ? [messages!, acks!] : [acks!, messages!];
    return { sending: this.#sealing.derive(sent), receiving: this.#opening.derive(received) };
  }

  /** Returns the datagram's zero-padded sequence number. It is valid until the next call. */
  #nonceOf(datagram: Uint8Array): Buffer {
    for (let i = 0; i < SEQ_BYTES; i++)
      this.#nonce[NONCE_BYTES - SEQ_BYTES + i] = datagram[SEQ_OFFSET + i]!;
    return this.#nonce;
  }
}
