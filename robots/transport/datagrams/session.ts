/**
 * A session between two processes. Each session has its own encryption keys and datagram sequence
 * numbers.
 *
 * ```text
 * HELLO        zeros (4), nonce (12), sealed: id, generation, token (4), secret (16)
 * HELLO_REPLY  initiator's token (4), nonce (12), sealed: responder's fields, initiator's secret
 * DATA         receiver's token (4), sequence number (6), sealed: content
 * ```
 *
 * The keys are derived from the secrets that both sides send during the handshake. Traffic recorded
 * in another session is therefore never accepted, and replaying a HELLO cannot establish a session.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../crdt/bytes.ts";
import { isRobotId, type RobotId } from "../../engine/ids.ts";
import { type ClusterKey, NONCE_BYTES, type Seal } from "./seal.ts";
import { REPLAY_WINDOW_SIZE, ReplayWindow } from "./replay_window.ts";

export const HELLO = 1;
export const HELLO_REPLY = 2;
export const DATA = 3;

export const SECRET_BYTES = 16;

/**
 * Byte offset of the nonce or sequence number, which follows the datagram kind and session token.
 */
const SEQ_OFFSET = 5;
const SEQ_BYTES = 6;
const DATA_HEAD_BYTES = SEQ_OFFSET + SEQ_BYTES;
const HELLO_HEAD_BYTES = SEQ_OFFSET + NONCE_BYTES;

const EMPTY = new Uint8Array();

/** The parameters that each node sends during a handshake. */
export interface Hello {
  readonly id: RobotId;
  readonly generation: string;
  /** Session identifier that the peer must include in each datagram. */
  readonly token: number;
  readonly secret: Uint8Array;
}

/** Encodes a HELLO message. If `remote` is given, encodes a HELLO_REPLY instead. */
export function sealHello(
  key: ClusterKey,
  nonce: Uint8Array,
  local: Hello,
  remote?: Hello,
): Uint8Array {
  const kind = remote === undefined ? HELLO : HELLO_REPLY;
  const head = new ByteWriter()
    .fixed(kind, 1)
    .fixed(remote?.token ?? 0)
    .raw(nonce);
  const body = new ByteWriter()
    .text(local.id)
    .text(local.generation)
    .fixed(local.token)
    .raw(local.secret);
  return key.handshake.seal(head.finish(), nonce, body.raw(remote?.secret ?? EMPTY).finish());
}

/**
 * Decodes a HELLO or HELLO_REPLY message. For a reply, `secret` must be the secret from the
 * original HELLO. Returns `undefined` if the datagram is invalid.
 */
export function openHello(
  key: ClusterKey,
  datagram: Uint8Array,
  secret: Uint8Array = EMPTY,
): Hello | undefined {
  const nonce = datagram.subarray(SEQ_OFFSET, HELLO_HEAD_BYTES);
  const body = key.handshake.open(datagram, HELLO_HEAD_BYTES, nonce);
  if (body === undefined) return undefined;
  const reader = new ByteReader(body);
  const id = reader.text();
  const generation = reader.text();
  const remote = { generation, token: reader.fixed(), secret: reader.raw(SECRET_BYTES) };
  const echoesSecret = Buffer.compare(reader.raw(secret.length), secret) === 0;
  return reader.end && echoesSecret && isRobotId(id) ? { id, ...remote } : undefined;
}

/** Returns the session token of a datagram, which is 0 for a HELLO. */
export function tokenOf(datagram: Uint8Array): number {
  return new ByteReader(datagram.subarray(1)).fixed();
}

export interface SessionOptions {
  readonly key: ClusterKey;
  readonly local: Hello;
  readonly remote: Hello;
  /** Whether the local node initiated the handshake. */
  readonly isInitiator: boolean;
}

export class Session {
  readonly key: ClusterKey;
  readonly token: number;
  readonly peer: Hello;
  readonly isInitiator: boolean;
  readonly #sealing: Seal;
  readonly #opening: Seal;
  readonly #seen = new ReplayWindow();
  #sent = 0;

  constructor({ key, local, remote, isInitiator }: SessionOptions) {
    this.key = key;
    this.token = local.token;
    this.peer = remote;
    this.isInitiator = isInitiator;
    const [initiator, responder] = isInitiator ? [local, remote] : [remote, local];
    const salt = Buffer.concat([initiator.secret, responder.secret]);
    const toResponder = key.derive(salt, "from greeter");
    const toInitiator = key.derive(salt, "to greeter");
    this.#sealing = isInitiator ? toResponder : toInitiator;
    this.#opening = isInitiator ? toInitiator : toResponder;
  }

  /** Wraps `body` in a data datagram for the peer. */
  seal(body: Uint8Array): Uint8Array {
    const head = Buffer.allocUnsafe(DATA_HEAD_BYTES);
    head[0] = DATA;
    head.writeUInt32LE(this.peer.token, 1);
    head.writeUIntLE(this.#sent++, SEQ_OFFSET, SEQ_BYTES);
    return this.#sealing.seal(head, nonceOf(head), body);
  }

  /** Returns the content of a datagram, or `undefined` if it is forged, corrupt or replayed. */
  open(datagram: Uint8Array): Uint8Array | undefined {
    if (datagram.length < DATA_HEAD_BYTES) return undefined;
    const nonce = nonceOf(datagram);
    const seq = Buffer.from(nonce.buffer).readUIntLE(0, SEQ_BYTES);
    if (seq < this.#seen.floor) return undefined;
    const body = this.#opening.open(datagram, DATA_HEAD_BYTES, nonce);
    if (body === undefined) return undefined;
    if (seq >= this.#seen.floor + REPLAY_WINDOW_SIZE)
      this.#seen.advanceTo(seq - REPLAY_WINDOW_SIZE + 1);
    return this.#seen.add(seq) ? body : undefined;
  }
}

/** Builds the nonce by zero-padding the datagram's sequence number. */
function nonceOf(datagram: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(datagram.subarray(SEQ_OFFSET, DATA_HEAD_BYTES));
  return nonce;
}
