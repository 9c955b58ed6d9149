/**
 * Reliable, unordered peer-to-peer messaging over datagrams. Each message is delivered exactly once
 * despite packet loss, provided that both peers stay reachable and neither restarts.
 *
 * @module
 */
import { generationName } from "../../crdt/generations.ts";
import { type RobotId, robotId } from "../../engine/ids.ts";
import { newGeneration } from "../../engine/generation.ts";
import { NODE_PLATFORM, type Platform } from "../../platform/platform.ts";
import { UserError } from "../../platform/user_error.ts";
import {
  MESSAGE_BYTES_MAX,
  messageTooLargeError,
  type SendOptions,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../transport.ts";
import { Endpoint, type PeerInfo } from "./endpoint.ts";
import { type ClusterSecret, Keyring } from "./keyring.ts";
import type { Link } from "./link.ts";
import { RETRY_DEFAULTS, type RetryOptions } from "./congestion.ts";

/** The underlying channel that carries datagrams. It may drop, duplicate and reorder them. */
export interface DatagramMedium extends Transport {
  /** Address advertised to peers. */
  readonly address: string;
  /** Further source addresses that datagrams from this medium can have. */
  readonly aliases?: readonly string[];
  /** Whether the address is reachable only from this machine. */
  readonly isLocal: boolean;
  /** Sets the address to which datagrams for `id` are sent. */
  route(id: RobotId, address: string): void;
  /** Releases the route to `id` and any other resources held for it. */
  removeRoute(id: RobotId): void;
  /**
   * Calls `use` with the canonical form of `address`, either immediately or after a successful DNS
   * lookup.
   *
   * @throws InvalidValueError if the address is malformed.
   */
  resolve(address: string, use: (resolved: string) => void): void;
}

/** Options shared by the UDP and HTTP transports. */
export interface DatagramTransportOptions {
  /**
   * Identifies this instance of the node. It must be different after each restart.
   *
   * @default a generated name that sorts after earlier ones; see {@linkcode generationName}
   */
  readonly generation?: string;
  /**
   * Encryption keys shared by all nodes. The first key encrypts, and all keys decrypt. Each is 32
   * random bytes or a passphrase of at least 12 characters.
   *
   * @default [] (no encryption)
   */
  readonly keys?: readonly ClusterSecret[];
  /** Allows listening on a non-loopback address without encryption. @default false */
  readonly insecure?: boolean;
  /** Retransmission timeouts and retry limit. */
  readonly retry?: RetryOptions;
  /** Wraps the underlying datagram medium, for example to inject faults. @default no wrapper */
  readonly through?: (datagrams: Transport) => Transport;
  /** Clocks, randomness and UDP sockets, for simulation. @default the real operating system */
  readonly platform?: Platform;
}

/** How long `close()` keeps retransmitting unacknowledged messages. */
const LINGER_MS = 250;

const POLL_INTERVAL_MS = 2;

const SENT = Promise.resolve();

/**
 * A transport that adds handshakes, retransmission, fragmentation and optional AES-256-GCM
 * encryption to a datagram medium.
 */
export class DatagramTransport implements Transport {
  /** The local node ID. */
  readonly self: RobotId;
  /** Identifier of this node instance. It changes on every restart. */
  readonly generation: string;
  /** Address advertised to peers. */
  readonly address: string;
  /** Encryption keys, which can be rotated at any time. */
  readonly keyring: Keyring;
  readonly #platform: Platform;
  readonly #carrier: DatagramMedium;
  readonly #medium: Transport;
  readonly #endpoint: Endpoint;
  readonly #listeners = new Set<(peer: PeerInfo) => void>();
  #handlers: TransportHandlers | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @param carrier The underlying medium. It is closed with this transport.
   * @throws InvalidValueError if a key has an invalid length.
   * @throws KeyRequiredError if the address is not loopback and neither `keys` nor `insecure` is
   *   set.
   */
  constructor(carrier: DatagramMedium, options: DatagramTransportOptions = {}) {
    const { retry, insecure = false, through, platform = NODE_PLATFORM } = options;
    this.#platform = platform;
    this.self = carrier.self;
    this.generation =
      options.generation ??
      generationName({
        id: this.self,
        generation: newGeneration(platform.wallMs(), platform.random),
      });
    this.address = carrier.address;
    this.keyring = new Keyring(options.keys);
    if (!carrier.isLocal && !this.keyring.first.isEncrypted && !insecure) {
      throw new KeyRequiredError(
        `cannot listen on non-loopback address ${this.address} without encryption: set a cluster key or pass "insecure: true"`,
      );
    }
    this.#carrier = carrier;
    this.#medium = through?.(carrier) ?? carrier;
    this.#endpoint = new Endpoint({
      self: this.self,
      generation: this.generation,
      ownAddresses: [carrier.address, ...(carrier.aliases ?? [])],
      environment: platform,
      keys: this.keyring,
      retry: { ...RETRY_DEFAULTS, ...retry },
      randomBytes: platform.randomBytes,
      transmit: (datagram, address, to) => {
        if (to !== undefined) carrier.route(to, address);
        void this.#medium.send(to ?? (address as RobotId), datagram);
      },
      handlers: {
        message: (bytes, source) => this.#handlers?.message(bytes, source),
        lost: (...loss) => this.#handlers?.lost(...loss),
      },
      onPeer: (peer) => {
        for (const listener of this.#listeners) listener(peer);
      },
    });
  }

  /**
   * Starts delivering messages. The source of each message is the sender's ID.
   *
   * @throws TransportClosedError if the transport is closed.
   */
  start(handlers: TransportHandlers): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosedError(this.self));
    this.#handlers = handlers;
    return this.#medium.start({
      message: (datagram, address) => void this.receive(datagram, address),
      malformed: () => {},
      lost: () => {},
    });
  }

  /**
   * Queues a message for `to`. Await the result to respect backpressure; it does not confirm
   * delivery.
   *
   * @throws InvalidValueError if the message exceeds 128 KiB.
   * @throws TransportClosedError if the transport is closed.
   */
  send(to: RobotId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    return this.#endpoint.send(to, bytes, options?.unreliable) ?? SENT;
  }

  /** Does nothing: messages are never redelivered after a restart. */
  discard(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Starts a handshake with `address`. The peer is reported through {@linkcode onPeer}, even if it
   * was already connected.
   *
   * @param onConnected Called with the ID of the node that responds, which may be this node. Not
   *   called if the handshake times out.
   * @param attemptsMax Limit on handshake attempts. Defaults to `retry.retriesMax + 1`.
   * @throws InvalidValueError if the address is malformed.
   */
  connect(address: string, onConnected?: (id: string) => void, attemptsMax?: number): void {
    this.#resolve(address, (resolved) =>
      this.#endpoint.connect(resolved, onConnected, attemptsMax),
    );
  }

  /**
   * Releases the link, sessions, handshakes and address of a peer, and reports its queued messages
   * as lost. If the peer reconnects, a message that it was still retransmitting may arrive twice.
   *
   * @throws InvalidValueError if the ID is malformed.
   */
  removePeer(id: string): void {
    const peer = robotId(id);
    this.#endpoint.removePeer(peer);
    this.#carrier.removeRoute(peer);
  }

  /**
   * Records the address of peer `id`, so that messages can be sent to it.
   *
   * @throws InvalidValueError if the ID or address is malformed.
   */
  setAddress(id: string, address: string): void {
    const peer = robotId(id);
    this.#resolve(address, (resolved) => this.#endpoint.setAddress(peer, resolved));
  }

  /** Adds a listener that is called when a peer first connects, restarts or changes address. */
  onPeer(listener: (peer: PeerInfo) => void): void {
    this.#listeners.add(listener);
  }

  /** Closes the transport after waiting up to 250 ms for pending acknowledgments. Idempotent. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  /** Handles an incoming datagram. Returns the link to the sender if the datagram is authentic. */
  protected receive(datagram: Uint8Array, address: string): Link | undefined {
    return this.#endpoint.receive(datagram, address);
  }

  #resolve(address: string, use: (resolved: string) => void): void {
    this.#carrier.resolve(address, (resolved) => {
      if (!this.#closing) use(resolved);
    });
  }

  async #close(): Promise<void> {
    this.#handlers = undefined;
    this.#endpoint.stopReceiving();
    const { nowMs, after } = this.#platform;
    const endMs = nowMs() + LINGER_MS;
    while (this.#endpoint.isBusy && nowMs() < endMs)
      await new Promise<void>((resolve) => void after(POLL_INTERVAL_MS, resolve));
    this.#endpoint.close();
    await this.#medium.close();
  }
}

/**
 * Thrown when a transport is given a non-loopback address and neither `keys` nor `insecure` is set.
 */
export class KeyRequiredError extends UserError {
  override readonly name = "KeyRequiredError";
  /** Stable identifier of this error. */
  readonly code = "ERR_KEY_REQUIRED";
}
