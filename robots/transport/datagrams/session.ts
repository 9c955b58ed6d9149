/**
 * What two lives have agreed on: keys that nobody had before, and the numbers of their datagrams.
 *
 * ```text
 * GREETING  zeros (4), nonce (12), sealed: id, life, token (4), secret (16)
 * ANSWER    the greeting's token (4), nonce (12), sealed: the same of whoever answers, the greeting's secret
 * DATA      the receiver's token (4), number (6), sealed: content
 * ```
 *
 * The keys come from both secrets. So nothing that was recorded in another session is ever accepted, and a
 * greeting alone changes nothing: whoever only repeats one cannot go on.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../crdt/bytes.ts";
import { isRobotId, type RobotId } from "../../engine/ids.ts";
import { type ClusterKey, NONCE_BYTES, type Seal } from "./seal.ts";
import { NUMBERS_MAX, SeenNumbers } from "./seen_numbers.ts";

export const GREETING = 1;
export const ANSWER = 2;
export const DATA = 3;

export const SECRET_BYTES = 16;

/** After kind and token come a nonce, or the number of a datagram. */
const NUMBER_AT = 5;
const NUMBER_BYTES = 6;
const DATA_HEAD_BYTES = NUMBER_AT + NUMBER_BYTES;
const HELLO_HEAD_BYTES = NUMBER_AT + NONCE_BYTES;

const NOTHING = new Uint8Array();

/** How a robot introduces itself for one session. */
export interface Introduction {
  readonly id: RobotId;
  readonly generation: string;
  /** What its peer puts into each datagram, so that it knows the session. */
  readonly token: number;
  readonly secret: Uint8Array;
}

/** The greeting of `mine`, or its answer to the greeting of `theirs`. */
export function sealIntroduction(
  key: ClusterKey,
  nonce: Uint8Array,
  mine: Introduction,
  theirs?: Introduction,
): Uint8Array {
  const kind = theirs === undefined ? GREETING : ANSWER;
  const head = new ByteWriter()
    .fixed(kind, 1)
    .fixed(theirs?.token ?? 0)
    .raw(nonce);
  const body = new ByteWriter()
    .text(mine.id)
    .text(mine.generation)
    .fixed(mine.token)
    .raw(mine.secret);
  return key.greeting.seal(head.finish(), nonce, body.raw(theirs?.secret ?? NOTHING).finish());
}

/** Opens a greeting, or an answer to the greeting with `secret`. */
export function openIntroduction(
  key: ClusterKey,
  datagram: Uint8Array,
  secret: Uint8Array = NOTHING,
): Introduction | undefined {
  const nonce = datagram.subarray(NUMBER_AT, HELLO_HEAD_BYTES);
  const body = key.greeting.open(datagram, HELLO_HEAD_BYTES, nonce);
  if (body === undefined) return undefined;
  const reader = new ByteReader(body);
  const id = reader.text();
  const generation = reader.text();
  const theirs = { generation, token: reader.fixed(), secret: reader.raw(SECRET_BYTES) };
  const isAnswer = Buffer.compare(reader.raw(secret.length), secret) === 0;
  return reader.end && isAnswer && isRobotId(id) ? { id, ...theirs } : undefined;
}

/** Who a datagram is for; 0 for a greeting. */
export function tokenOf(datagram: Uint8Array): number {
  return new ByteReader(datagram.subarray(1)).fixed();
}

export interface SessionOptions {
  readonly key: ClusterKey;
  readonly mine: Introduction;
  readonly theirs: Introduction;
  /** Whether the greeting was mine. */
  readonly isGreeter: boolean;
}

export class Session {
  readonly key: ClusterKey;
  readonly token: number;
  readonly peer: Introduction;
  readonly isGreeter: boolean;
  readonly #sealing: Seal;
  readonly #opening: Seal;
  readonly #seen = new SeenNumbers();
  #sent = 0;

  constructor({ key, mine, theirs, isGreeter }: SessionOptions) {
    this.key = key;
    this.token = mine.token;
    this.peer = theirs;
    this.isGreeter = isGreeter;
    const [first, second] = isGreeter ? [mine, theirs] : [theirs, mine];
    const salt = Buffer.concat([first.secret, second.secret]);
    const toSecond = key.derive(salt, "from greeter");
    const toFirst = key.derive(salt, "to greeter");
    this.#sealing = isGreeter ? toSecond : toFirst;
    this.#opening = isGreeter ? toFirst : toSecond;
  }

  /** A datagram for the peer. */
  seal(body: Uint8Array): Uint8Array {
    const head = Buffer.allocUnsafe(DATA_HEAD_BYTES);
    head[0] = DATA;
    head.writeUInt32LE(this.peer.token, 1);
    head.writeUIntLE(this.#sent++, NUMBER_AT, NUMBER_BYTES);
    return this.#sealing.seal(head, nonceOf(head), body);
  }

  /** What is in a datagram of the peer; `undefined` when it is forged, damaged or was here before. */
  open(datagram: Uint8Array): Uint8Array | undefined {
    if (datagram.length < DATA_HEAD_BYTES) return undefined;
    const nonce = nonceOf(datagram);
    const number = Buffer.from(nonce.buffer).readUIntLE(0, NUMBER_BYTES);
    if (number < this.#seen.floor) return undefined;
    const body = this.#opening.open(datagram, DATA_HEAD_BYTES, nonce);
    if (body === undefined) return undefined;
    if (number >= this.#seen.floor + NUMBERS_MAX) this.#seen.raise(number - NUMBERS_MAX + 1);
    return this.#seen.add(number) ? body : undefined;
  }
}

/** The number of a datagram, filled up with zeros. */
function nonceOf(datagram: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(datagram.subarray(NUMBER_AT, DATA_HEAD_BYTES));
  return nonce;
}
