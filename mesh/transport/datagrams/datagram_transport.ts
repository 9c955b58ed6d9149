/**
 * Reliable, unordered peer-to-peer messaging over datagrams. Each message is delivered exactly once
 * despite packet loss, provided that both peers stay reachable and neither restarts.
 *
 * @module
 */
import { generationName } from "../../../lib/generation_name.ts";
import { type NodeId, nodeId } from "../../../lib/ids.ts";
import { newGeneration } from "../../../lib/generation.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { NODE_PLATFORM, type Platform } from "../../../lib/platform/platform.ts";
import type { TcpSocket } from "../../../lib/platform/tcp_port.ts";
import {
  MESSAGE_BYTES_MAX,
  messageTooLargeError,
  type SendOptions,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../../../lib/transport/transport.ts";
import {
  type AddressLocation,
  type AddressRecord,
  checkLocation,
  resolveRecords,
} from "./address_records.ts";
import { Endpoint, type PeerInfo } from "./endpoint.ts";
import { GENERATION_BYTES_MAX } from "./hello.ts";
import { type InitialKeys, initialKeys } from "./initial_keys.ts";
import { type ClusterSecret, Keyring } from "./keyring.ts";
import type { TransportStats } from "./stats.ts";
import type { Link } from "./link.ts";
import type { Rejection } from "./rejection.ts";
import { RETRY_DEFAULTS, type RetryOptions } from "./round_trip.ts";

/** Options for sending on a {@linkcode DatagramMedium}. */
export interface MediumSendOptions extends SendOptions {
  /**
   * Writes the bytes to this connection instead of sending a datagram. Both channels share one
   * method, so that a wrapper which injects faults sees all traffic.
   */
  readonly socket?: TcpSocket;
}

/** TCP connections on the same addresses as the datagrams. */
export interface StreamMedium {
  /** Starts passing incoming connections to `listener`. */
  listen(listener: (socket: TcpSocket) => void): void;
  /** Starts connecting to a resolved address. */
  connect(address: string): TcpSocket;
}

/** The underlying channel that carries datagrams. It may drop, duplicate and reorder them. */
export interface DatagramMedium extends Transport {
  /** Address advertised to peers. It may change. */
  readonly address: string;
  /** Further source addresses that datagrams from this medium can have. */
  readonly aliases?: readonly string[];
  /** Whether the address is reachable only from this machine. */
  readonly isLocal: boolean;
  /** The second channel for bulk messages, if the medium has one. */
  readonly streams?: StreamMedium | undefined;
  /** The reason why `streams` could not be opened. */
  readonly streamError?: Error | undefined;
  /** Sets the listener for datagrams that could not be sent. */
  onSendError?(listener: (error: Error) => void): void;
  /** Sets the address to which datagrams for `id` are sent. */
  route(id: NodeId, address: string): void;
  /** Releases the route to `id` and any other resources held for it. */
  removeRoute(id: NodeId): void;
  /**
   * Calls `use` with the canonical form of `address`, either immediately or after a successful DNS
   * lookup.
   *
   * @throws InvalidValueError if the address is malformed.
   */
  resolve(address: string, use: (resolved: string) => void): void;
  /** Parses an address. @throws InvalidValueError if it is malformed. */
  locate(address: string): AddressLocation;
}

/** Options shared by the UDP and HTTP transports. */
export interface DatagramTransportOptions {
  /**
   * Identifies this instance of the node. It must differ after each restart and fit in 128 bytes.
   *
   * @default a generated name that sorts after earlier ones; see {@linkcode generationName}
   */
  readonly generation?: string;
  /**
   * Encryption keys shared by all nodes. The first key encrypts, and all keys decrypt. Each is 32
   * random bytes or a passphrase of at least 12 characters.
   *
   * @default on loopback, a random key in the user's configuration directory
   */
  readonly keys?: readonly ClusterSecret[];
  /**
   * Cluster name. Nodes with different names refuse to connect.
   *
   * @default "hearsay", or with the user's key, a name that stands for the project's directory
   */
  readonly cluster?: string;
  /** Without `keys`, turns off encryption and lets anyone connect, on any address. @default false */
  readonly insecure?: boolean;
  /** Retransmission timeouts and retry limit. */
  readonly retry?: RetryOptions;
  /** Wraps the medium, including its TCP streams, for example to inject faults. @default none */
  readonly through?: (datagrams: Transport) => Transport;
  /** Clocks, randomness and sockets, for simulation. @default the real operating system */
  readonly platform?: Platform;
}

/** Bounds on how long `close()` keeps retransmitting unacknowledged messages. */
const LINGER_MS_MIN = 250;
const LINGER_MS_MAX = 2000;

/** Round trips for a last message to arrive, including a handshake and a retransmission. */
const LINGER_ROUND_TRIPS = 4;

const POLL_INTERVAL_MS = 2;

const SENT = Promise.resolve();

/**
 * A transport that adds handshakes, retransmission, fragmentation and optional AES-256-GCM
 * encryption to a datagram medium.
 */
export class DatagramTransport implements Transport {
  /** The local node ID. */
  readonly self: NodeId;
  /** Identifier of this node instance. It changes on every restart. */
  readonly generation: string;
  /** Encryption keys, which can be rotated at any time. */
  readonly keyring: Keyring;
  /** Always true, because lost datagrams are retransmitted. */
  readonly isReliable: boolean = true;
  readonly #notes: InitialKeys["notes"];
  readonly #platform: Platform;
  readonly #carrier: DatagramMedium;
  readonly #medium: Transport;
  readonly #endpoint: Endpoint;
  readonly #listeners = new Set<(peer: PeerInfo) => void>();
  readonly #rejectionListeners = new Set<(rejection: Rejection) => void>();
  readonly #traffic = { sentBytes: 0, receivedBytes: 0 };
  readonly #lookups = new AbortController();
  #handlers: TransportHandlers | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @param carrier The underlying medium. It is closed with this transport.
   * @throws InvalidValueError if a key has an invalid length.
   * @throws KeyRequiredError if the address is not loopback and neither `keys` nor `insecure` is
   *   set.
   * @throws UserKeyError if the user's key is needed, and its file is corrupt or not private.
   */
  constructor(carrier: DatagramMedium, options: DatagramTransportOptions = {}) {
    const { retry, through, platform = NODE_PLATFORM } = options;
    this.#platform = platform;
    this.self = carrier.self;
    this.generation =
      options.generation ??
      generationName({
        id: this.self,
        generation: newGeneration(platform.wallMs(), platform.random),
      });
    const generationBytes = Buffer.byteLength(this.generation);
    if (generationBytes > GENERATION_BYTES_MAX)
      throw new InvalidValueError(
        `generation must be at most ${GENERATION_BYTES_MAX} bytes, got ${generationBytes}`,
      );
    const { keys, cluster, notes } = initialKeys(options, carrier, platform);
    this.keyring = new Keyring(keys);
    this.#notes = notes;
    this.#carrier = carrier;
    this.#medium = through?.(carrier) ?? carrier;
    this.#endpoint = new Endpoint({
      self: this.self,
      generation: this.generation,
      cluster,
      get ownAddresses() {
        return [carrier.address, ...(carrier.aliases ?? [])];
      },
      environment: platform,
      keys: this.keyring,
      retry: { ...RETRY_DEFAULTS, ...retry },
      randomBytes: platform.randomBytes,
      transmit: (datagram, address, to) => {
        if (to !== undefined) carrier.route(to, address);
        this.#traffic.sentBytes += datagram.length;
        void this.#medium.send(to ?? (address as NodeId), datagram);
      },
      streams: carrier.streams && {
        connect: (address) => carrier.streams!.connect(address),
        write: (socket, bytes, to) => {
          this.#traffic.sentBytes += bytes.length;
          const sendOptions: MediumSendOptions = { socket };
          void this.#medium.send(to, bytes, sendOptions);
        },
        onReceived: (sizeBytes) => void (this.#traffic.receivedBytes += sizeBytes),
      },
      handlers: {
        message: (bytes, source) => this.#handlers?.message(bytes, source),
        lost: (...loss) => this.#handlers?.lost(...loss),
      },
      onRejected: (rejection) => this.reportRejection(rejection),
      onPeer: (peer) => {
        for (const listener of this.#listeners) listener(peer);
      },
    });
  }

  /** Address advertised to peers. With a wildcard bind, it follows the machine's addresses. */
  get address(): string {
    return this.#carrier.address;
  }

  /** IDs of the peers with which bulk messages are currently exchanged over TCP. */
  get tcpPeers(): readonly string[] {
    return this.#endpoint.streamPeers;
  }

  /** Whether a datagram to a responsive peer is unacknowledged, so that `close()` would wait. */
  get isBusy(): boolean {
    return this.#endpoint.isBusy;
  }

  /** Total size of the data that the current peers have acknowledged, apart from that sent over TCP. */
  get deliveredBytes(): number {
    return this.#endpoint.deliveredBytes;
  }

  /** The reason why the TCP port could not be opened, in which case only datagrams are used. */
  get tcpError(): Error | undefined {
    return this.#carrier.streamError;
  }

  /**
   * Starts delivering messages. The source of each message is the sender's ID.
   *
   * @throws TransportClosedError if the transport is closed.
   */
  start(handlers: TransportHandlers): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosedError(this.self));
    this.#handlers = handlers;
    this.#carrier.streams?.listen((socket) => this.#endpoint.accept(socket));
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
  send(to: NodeId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    return this.#endpoint.send(to, bytes, options) ?? SENT;
  }

  /**
   * Validates an address without using the network.
   *
   * @throws InvalidValueError if it is malformed or can never be reached from this transport.
   */
  checkAddress(address: string): void {
    checkLocation(this.#carrier.locate(address));
  }

  /**
   * Returns one address for each A and AAAA record of the host in `address`.
   *
   * @throws InvalidValueError if the address is malformed or none of its records can be reached.
   * @throws Error with a system code such as `ENOTFOUND` if the lookup fails.
   */
  async resolveAll(address: string): Promise<readonly AddressRecord[]> {
    const location = this.#carrier.locate(address);
    return await resolveRecords(location, (host) =>
      this.#platform.lookup(host, this.#lookups.signal),
    );
  }

  /**
   * Starts a handshake with `address`. The peer is reported through {@linkcode onPeer}, even if it
   * was already connected.
   *
   * @param onConnected Called with the ID of the node that responds, which may be this node. Not
   *   called if the handshake times out, and called again if another node responds after this one.
   * @param attemptsMax Limit on handshake attempts. Defaults to `retry.retriesMax + 1`.
   * @throws InvalidValueError if the address is malformed.
   */
  connect(address: string, onConnected?: (id: string) => void, attemptsMax?: number): void {
    this.#resolve(address, (resolved) =>
      this.#endpoint.connect(resolved, onConnected, attemptsMax),
    );
  }

  /**
   * Makes one handshake attempt that succeeds only if node `id` is at `address`. The peer is then
   * reported through {@linkcode onPeer}. Otherwise neither side keeps any state.
   *
   * @param onConnected Called if the handshake succeeds, even if the peer was already connected.
   * @throws InvalidValueError if the ID or address is malformed.
   */
  reconnect(id: string, address: string, onConnected?: () => void): void {
    const peer = nodeId(id);
    this.#resolve(address, (resolved) => this.#endpoint.reconnect(peer, resolved, onConnected));
  }

  /**
   * Releases the link, sessions, handshakes and address of a peer, and reports its queued messages
   * as lost. If the peer reconnects, a message that it was still retransmitting may arrive twice.
   *
   * @throws InvalidValueError if the ID is malformed.
   */
  removePeer(id: string): void {
    const peer = nodeId(id);
    this.#endpoint.removePeer(peer);
    this.#carrier.removeRoute(peer);
  }

  /**
   * Records the address of peer `id`, so that messages can be sent to it.
   *
   * @throws InvalidValueError if the ID or address is malformed.
   */
  setAddress(id: string, address: string): void {
    const peer = nodeId(id);
    this.#resolve(address, (resolved) => this.#endpoint.setAddress(peer, resolved));
  }

  /** Adds a listener that is called when a peer first connects, restarts or changes address. */
  onPeer(listener: (peer: PeerInfo) => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Adds a listener that is called when this node refuses a handshake or has its own refused.
   * Strangers can trigger it, so the listener must limit what it stores or logs.
   */
  onRejected(listener: (rejection: Rejection) => void): void {
    this.#rejectionListeners.add(listener);
  }

  /** Sets the listener for datagrams that could not be sent, for example for lack of a route. */
  onSendError(listener: (error: Error) => void): void {
    this.#carrier.onSendError?.(listener);
  }

  /** Returns a snapshot of the traffic counters. */
  stats(): TransportStats {
    return { ...this.#traffic, ...this.#endpoint.counters };
  }

  /**
   * Closes the transport after waiting for pending acknowledgments, for up to 250 ms, or up to 2 s on
   * slow links. Idempotent.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close(true));
  }

  /** Like {@linkcode close}, but sends the queued messages only once, and waits for no acknowledgment. */
  closeNow(): Promise<void> {
    return (this.#closing ??= this.#close(false));
  }

  /** Handles an incoming datagram. Returns the link to the sender if the datagram is authentic. */
  protected receive(datagram: Uint8Array, address: string): Link | undefined {
    this.#traffic.receivedBytes += datagram.length;
    return this.#endpoint.receive(datagram, address);
  }

  /** Notifies the listeners added with {@linkcode onRejected}. */
  protected reportRejection(rejection: Rejection): void {
    const detail = this.#notes[rejection.reason];
    for (const listener of this.#rejectionListeners)
      listener(detail === undefined ? rejection : { ...rejection, detail });
  }

  #resolve(address: string, use: (resolved: string) => void): void {
    this.#carrier.resolve(address, (resolved) => {
      if (!this.#closing) use(resolved);
    });
  }

  async #close(lingers: boolean): Promise<void> {
    this.#handlers = undefined;
    this.#lookups.abort();
    this.#endpoint.stopReceiving();
    const { nowMs, after } = this.#platform;
    const lingerMs = Math.min(LINGER_ROUND_TRIPS * this.#endpoint.roundTripMs, LINGER_MS_MAX);
    const endMs = nowMs() + Math.max(LINGER_MS_MIN, lingerMs);
    if (!lingers) this.#endpoint.flush();
    else
      while (this.#endpoint.isBusy && nowMs() < endMs)
        await new Promise<void>((resolve) => void after(POLL_INTERVAL_MS, resolve));
    this.#endpoint.close();
    await this.#medium.close();
  }
}
