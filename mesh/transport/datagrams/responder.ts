/**
 * The responder's side of the handshake. A HELLO may be a replay, so it only creates a half-open
 * session, which becomes established when the initiator's first data arrives. Checks run from
 * cheapest to most expensive. No response is larger than its HELLO, so an attacker who forges the
 * source address cannot use this node to amplify traffic.
 *
 * @module
 */
import { ByteWriter } from "../../../lib/bytes.ts";
import type { NodeId } from "../../../lib/ids.ts";
import { HandshakeAdmission } from "./admission.ts";
import {
  type ControlDatagram,
  describeVersions,
  encodeControl,
  hasValidMac,
  HELLO_REPLY,
  PROTOCOL_VERSION,
  REJECT,
  REJECT_REASONS,
  RETRY,
} from "./control.ts";
import { DEFAULT_CLUSTER, type HandshakeOptions } from "./handshake_options.ts";
import {
  clusterTagOf,
  decodeHello,
  decodeIdentity,
  encodeIdentity,
  type Hello,
  noiseOptionsOf,
} from "./hello.ts";
import { acceptNoise } from "./noise.ts";
import { CHECKSUM_BYTES, type ClusterKey, KEY_BYTES } from "./seal.ts";
import { Session } from "./session.ts";
import type { SessionTable } from "./session_table.ts";

/**
 * Maximum number of cached replies, and therefore of half-open sessions. At the rate that
 * {@linkcode HandshakeAdmission} allows, an attacker who replays HELLOs needs a minute to push a genuine
 * handshake out of the cache.
 */
const REPLIES_MAX = 1024;

interface Reply {
  readonly datagram: Uint8Array;
  readonly to: NodeId;
  /** Local token of the session that the reply created. */
  readonly token: number;
}

/** A HELLO and the address that it came from. */
interface Request extends ControlDatagram {
  readonly source: string;
}

type OwnHelloListener = (token: number, source: string) => void;

export class Responder {
  readonly #options: HandshakeOptions;
  readonly #cluster: string;
  readonly #sessions: SessionTable;
  readonly #onOwnHello: OwnHelloListener;
  readonly #admission: HandshakeAdmission;
  /** Recent replies by the initiator's ephemeral key, oldest first. */
  readonly #replies = new Map<string, Reply>();

  /** @param onOwnHello Called for a HELLO that this process sent. */
  constructor(options: HandshakeOptions, sessions: SessionTable, onOwnHello: OwnHelloListener) {
    this.#options = options;
    this.#cluster = options.cluster ?? DEFAULT_CLUSTER;
    this.#sessions = sessions;
    this.#onOwnHello = onOwnHello;
    this.#admission = new HandshakeAdmission(options);
  }

  /** Handles a HELLO. Returns false if it is malformed or refused. */
  receive(control: ControlDatagram, source: string): boolean {
    const { keys } = this.#options;
    const request = { ...control, source };
    if (request.version !== PROTOCOL_VERSION) return this.#reject(request, "version");
    const hello = decodeHello(request.body);
    if (hello === undefined) return false;
    if (hello.isEncrypted !== keys.first.isEncrypted) return this.#reject(request, "encryption");
    if (hello.clusterTag !== clusterTagOf(this.#cluster)) return this.#reject(request, "cluster");
    const key = keys.all.find((each) => hasValidMac(request, each));
    if (key === undefined) return this.#reject(request, "key");
    const cached = this.#replies.get(ephemeralKeyOf(hello));
    if (cached !== undefined) this.#sendReply(request, cached, key);
    else if (this.#admission.admit(hello.cookie)) return this.#accept(request, hello, key);
    else this.#sendRetry(request, key);
    return true;
  }

  #accept(request: Request, hello: Hello, key: ClusterKey): boolean {
    const { self, generation, randomBytes } = this.#options;
    const noise = acceptNoise(noiseOptionsOf(key, this.#cluster), hello.message);
    // The MAC has confirmed the key and the protocol version. The only other input of the Noise
    // handshake that can differ is the cluster name.
    if (noise === undefined) return this.#reject(request, "cluster");
    const peer = decodeIdentity(noise.payload);
    if (peer === undefined) return false;
    if (peer.id === self && peer.generation === generation) {
      this.#onOwnHello(peer.token, request.source);
      return true;
    }
    if (peer.to !== undefined && peer.to !== self) return this.#reject(request, "identity");
    const token = this.#sessions.newToken();
    const payload = encodeIdentity({ id: self, generation, token });
    const response = noise.respond(randomBytes(KEY_BYTES), payload);
    if (response === undefined) return false;
    const startedAtMs = this.#options.environment.nowMs();
    this.#sessions.add(
      new Session({ key, keys: response.keys, token, peer, isInitiator: false, startedAtMs }),
    );
    const datagram = encodeControl(HELLO_REPLY, request.token, response.message, key);
    const reply = { datagram, to: peer.id, token };
    this.#cache(hello, reply);
    this.#sendReply(request, reply, key);
    return true;
  }

  #cache(hello: Hello, reply: Reply): void {
    this.#replies.set(ephemeralKeyOf(hello), reply);
    if (this.#replies.size <= REPLIES_MAX) return;
    const [ephemeralKey, oldest] = this.#replies.entries().next().value!;
    this.#replies.delete(ephemeralKey);
    this.#sessions.endIfHalfOpen(oldest.token);
  }

  #sendReply(request: Request, { datagram, to }: Reply, key: ClusterKey): void {
    if (!this.#trySend(request, datagram, to)) this.#sendRetry(request, key);
  }

  #sendRetry(request: Request, key: ClusterKey): void {
    const body = new ByteWriter().fixed(this.#admission.cookie).finish();
    this.#trySend(request, encodeControl(RETRY, request.token, body, key));
  }

  #reject(request: Request, reason: (typeof REJECT_REASONS)[number]): false {
    const body = Uint8Array.of(REJECT_REASONS.indexOf(reason));
    this.#trySend(request, encodeControl(REJECT, request.token, body));
    this.#options.onRejected?.({
      address: request.source,
      reason,
      ...(reason === "version" && { detail: describeVersions(request.version) }),
    });
    return false;
  }

  /** Sends a response unless it is larger than the request, whose source address may be forged. */
  #trySend({ bytes, source }: Request, response: Uint8Array, to?: NodeId): boolean {
    if (response.length > bytes.length + CHECKSUM_BYTES) return false;
    this.#options.transmit(response, source, to);
    return true;
  }
}

function ephemeralKeyOf({ message }: Hello): string {
  return Buffer.from(message.subarray(0, KEY_BYTES)).toString("latin1");
}
