/**
 * The protocol state of one node: its peers, their addresses, sessions and reliable links. Performs
 * no I/O; the network, clock, randomness and timers are injected, so it also runs in virtual time.
 *
 * @module
 */
import type { NodeId } from "../../../lib/ids.ts";
import type { TcpSocket } from "../../../lib/platform/tcp_port.ts";
import type { SendOptions, TransportHandlers } from "../../../lib/transport/transport.ts";
import { Compressor } from "./compressor.ts";
import type { HandshakeOptions } from "./handshake_options.ts";
import type { Initiator } from "./initiator.ts";
import { Link } from "./link.ts";
import { PeerRoute } from "./peer_route.ts";
import { DATAGRAM_BYTES_MAX } from "./segment.ts";
import { StalledLinks } from "./round_trip.ts";
import type { Session } from "./session.ts";
import { SessionLayer } from "./session_layer.ts";
import { type StreamNetwork, StreamReceiver } from "./stream.ts";
import { StreamSender } from "./stream_sender.ts";

/** Maximum number of tracked peers. Beyond this, the least recently seen peer is evicted. */
const PEERS_MAX = 2048;

/**
 * Maximum number of sessions kept per peer. Older sessions are kept because their datagrams may
 * still be in flight.
 */
const SESSIONS_PER_PEER_MAX = 3;

/**
 * Number of failed handshake attempts after which a peer is considered unreachable. `send()` does
 * not wait for unreachable peers.
 */
const UNREACHABLE_AFTER_ATTEMPTS = 3;

/** Minimum interval between handshakes with one peer in response to RESET, which can be forged. */
const RESET_INTERVAL_MS = 250;

/** Identity of a peer that completed a handshake. */
export interface PeerInfo {
  /** The peer's node ID. */
  readonly id: NodeId;
  /** Name that changes each time the peer restarts. */
  readonly generation: string;
  /** The address the peer responded from. */
  readonly address: string;
}

export interface EndpointOptions extends HandshakeOptions {
  readonly handlers: Pick<TransportHandlers, "message" | "lost">;
  /** Called when a peer first connects, restarts or changes address. */
  readonly onPeer: (peer: PeerInfo) => void;
  /** The network for TCP streams. Without it, all messages are sent as datagrams. */
  readonly streams?: StreamNetwork | undefined;
}

interface Peer {
  readonly id: NodeId;
  readonly link: Link;
  readonly route: PeerRoute;
  readonly stream: StreamSender | undefined;
  generation: string | undefined;
  /** Sessions with this peer, newest first. */
  sessions: Session[];
  /** Whether a handshake is running or waiting for the budget. */
  isConnecting: boolean;
  readonly startHandshake: () => void;
  lastSeenMs: number;
  lastResetMs: number;
  /** See {@linkcode SendOptions.final}. */
  finalMessage?: Uint8Array;
}

export class Endpoint {
  readonly counters = { retransmissions: 0, rejectedDatagrams: 0 };
  readonly #options: EndpointOptions;
  readonly #layer: SessionLayer;
  readonly #initiator: Initiator;
  readonly #receiver: StreamReceiver | undefined;
  readonly #stalled = new StalledLinks();
  readonly #compressor = new Compressor();
  readonly #peers = new Map<NodeId, Peer>();
  /**
   * Initial sequence number for new links. It is raised when a peer is removed, so that a later
   * link to that peer does not reuse sequence numbers.
   */
  #initialSeq = 0;
  #isClosing = false;

  constructor(options: EndpointOptions) {
    this.#options = options;
    this.#layer = new SessionLayer(options, {
      onEstablished: (session, address, isDialed) =>
        this.#onEstablished(session, address, isDialed),
      onDuplicate: ({ peer }, source) => this.#peers.get(peer.id)?.route.onDuplicate(source),
      onReset: (session, source) => this.#onReset(session, source),
    });
    this.#initiator = this.#layer.initiator;
    this.#receiver =
      options.streams &&
      new StreamReceiver({
        environment: options.environment,
        network: options.streams,
        sessionOf: (token) => this.#layer.sessions.establishedByToken(token),
        deliver: (message, from) => options.handlers.message(message, from),
      });
    options.keys.watch(() => this.#onKeysChanged());
  }

  /**
   * Sends a message, or reports it as lost if the address of `to` is unknown.
   *
   * @returns A promise to await before sending more, or `undefined` if there is no backpressure.
   */
  send(to: NodeId, message: Uint8Array, options: SendOptions = {}): Promise<void> | undefined {
    const { unreliable = false, bulk = false } = options;
    const { self, environment, handlers } = this.#options;
    const peer = this.#peers.get(to);
    if (options.final && peer !== undefined) peer.finalMessage = new Uint8Array(message);
    if (to === self) {
      const copy = new Uint8Array(message);
      environment.after(0, () => handlers.message(copy, self));
    } else if (peer === undefined) {
      handlers.lost(to, 1, "unreachable");
    } else if (unreliable && hasFailedToConnect(peer)) {
      // Make a single handshake attempt instead of a series with retries, so that pinging a dead
      // peer costs only one datagram.
      this.reconnect(to, peer.route.advertised ?? peer.route.address);
    } else if (!unreliable || !peer.link.sendUnreliable(message)) {
      const session = bulk && !this.#isClosing ? peer.sessions[0] : undefined;
      if (session !== undefined && peer.stream?.send(message, session)) return undefined;
      if (!peer.link.send(message)) handlers.lost(to, 1, "outbox-full");
      if (peer.sessions.length === 0) this.#connect(peer);
      return peer.link.drained();
    }
    return undefined;
  }

  /** Finds out which node is at `address`; see {@linkcode Initiator.dial}. */
  connect(address: string, onConnected?: (id: NodeId) => void, attemptsMax?: number): void {
    this.#initiator.dial(address, onConnected, attemptsMax);
  }

  /** Makes one handshake attempt that succeeds only if node `id` is at `address`. */
  reconnect(id: NodeId, address: string, onConnected?: () => void): void {
    const listeners = onConnected === undefined ? [] : [onConnected];
    this.#initiator.connect({ addresses: () => [address], to: id, triesMax: 1, listeners });
  }

  /** Discards all state for a peer and reports its queued messages as lost. */
  removePeer(id: NodeId): void {
    this.#initiator.cancel(id);
    this.#layer.sessions.endWhere((session) => session.peer.id === id);
    this.#receiver?.closeOrphans();
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    const { link, route, stream } = peer;
    this.#peers.delete(id);
    this.#initiator.budget.cancel(peer.startHandshake);
    route.close();
    link.close();
    this.#initialSeq = Math.max(this.#initialSeq, link.outgoing.next);
    this.#lost(id, link.outgoing.drop("all") + (stream?.close().length ?? 0));
  }

  /**
   * Records a peer's address as reported by other nodes. Starts a handshake if the address has
   * changed.
   */
  setAddress(id: NodeId, address: string): void {
    if (id === this.#options.self) return;
    const peer = this.#peer(id, address);
    const isNewAddress = !peer.route.knownAddresses.includes(address);
    peer.route.advertised = address;
    if (isNewAddress) this.#connect(peer);
  }

  /** Handles an untrusted datagram. Returns the link to the sender if the datagram is authentic. */
  receive(datagram: Uint8Array, address: string): Link | undefined {
    const received =
      datagram.length > DATAGRAM_BYTES_MAX ? "rejected" : this.#layer.receive(datagram, address);
    if (received === "rejected") this.counters.rejectedDatagrams += 1;
    if (typeof received === "string") return undefined;
    const [session, content] = received;
    const peer = this.#peers.get(session.peer.id);
    if (peer === undefined) return undefined;
    peer.lastSeenMs = this.#options.environment.nowMs();
    peer.route.onDatagram(address);
    peer.link.receive(content, this.#isClosing);
    return peer.link;
  }

  /** Handles an untrusted TCP connection. */
  accept(socket: TcpSocket): void {
    if (this.#isClosing || this.#receiver === undefined) socket.close();
    else this.#receiver.accept(socket);
  }

  /** The peers with which a TCP stream is open in either direction. */
  get streamPeers(): NodeId[] {
    return [...this.#peers.values()]
      .filter(({ id, stream }) => stream?.isOpen || this.#receiver?.has(id))
      .map(({ id }) => id);
  }

  /** Whether any message sent to a responsive peer is still unacknowledged. */
  get isBusy(): boolean {
    return [...this.#peers.values()].some(({ link }) => link.isBusy);
  }

  /** Total size of the segments that the current peers have acknowledged. */
  get deliveredBytes(): number {
    return this.#peers.values().reduce((sum, { link }) => sum + link.outgoing.deliveredBytes, 0);
  }

  /** The round-trip time to the most distant peer in milliseconds, or 0 if none is known. */
  get roundTripMs(): number {
    return Math.max(
      0,
      ...Array.from(this.#peers.values(), ({ link }) => link.outgoing.roundTripMs),
    );
  }

  /**
   * Stops delivering incoming messages, but keeps retransmitting outgoing ones. It closes all
   * streams, because no time remains to find out whether one has stalled.
   */
  stopReceiving(): void {
    this.#isClosing = true;
    this.#initiator.expedite();
    this.#receiver?.close();
    for (const { stream } of this.#peers.values()) stream?.fallBack();
  }

  /** Sends what the links have queued, as far as their windows allow. */
  flush(): void {
    for (const { link } of this.#peers.values()) link.flush();
  }

  /** Sends the final messages that may still be queued, and cancels all timers. */
  close(): void {
    this.#initiator.close();
    for (const { link, route, startHandshake, finalMessage } of this.#peers.values()) {
      if (finalMessage !== undefined && !link.outgoing.isEmpty) link.sendUnreliable(finalMessage);
      this.#initiator.budget.cancel(startHandshake);
      route.close();
      link.close();
    }
  }

  #onEstablished(session: Session, address: string, isDialed: boolean): void {
    const { id, generation } = session.peer;
    const peer = this.#peer(id, address);
    const isOtherGeneration = peer.generation !== generation;
    if (isOtherGeneration) this.#setGeneration(peer, generation);
    if (peer.sessions.length === 0 && peer.isConnecting) {
      // If both sides have dialed, one session is enough.
      this.#initiator.budget.cancel(peer.startHandshake);
      this.#initiator.stopRetrying(id);
    }
    peer.sessions.unshift(session);
    for (const old of peer.sessions.splice(SESSIONS_PER_PEER_MAX)) this.#layer.sessions.end(old);
    this.#receiver?.closeOrphans();
    peer.stream?.onSessionsChanged(peer.sessions);
    peer.isConnecting = false;
    if (isOtherGeneration) peer.route.reset(address);
    else peer.route.onDatagram(address);
    if (isDialed || isOtherGeneration) this.#reportPeer(peer);
    peer.link.outgoing.recordHandshake(this.#options.environment.nowMs() - session.startedAtMs);
    // The initiator must send a datagram to complete the handshake, even if it has no data.
    peer.link.open(session.isInitiator);
  }

  /**
   * Discards the state of a peer's other generations. That includes half-open sessions, whose
   * handshake this node has answered but not yet seen completed. An attacker could otherwise
   * complete one by releasing a datagram that it had held back, and this node would switch from the
   * peer's running process to one that has exited.
   */
  #setGeneration(peer: Peer, generation: string): void {
    if (peer.generation !== undefined)
      this.#lost(peer.id, peer.link.reset() + (peer.stream?.close().length ?? 0));
    this.#layer.sessions.endWhere(
      (session) => session.peer.id === peer.id && session.peer.generation !== generation,
    );
    peer.sessions = [];
    peer.generation = generation;
  }

  /** Tries to replace a session that the peer has lost. The session stays usable until then. */
  #onReset(session: Session, source: string): void {
    const peer = this.#peers.get(session.peer.id);
    if (peer === undefined || session !== peer.sessions[0]) return;
    const { id, route } = peer;
    const nowMs = this.#options.environment.nowMs();
    if (!route.knownAddresses.includes(source)) return;
    if (nowMs - peer.lastResetMs < RESET_INTERVAL_MS) return;
    peer.lastResetMs = nowMs;
    this.#initiator.connect({ addresses: () => [source], to: id, triesMax: 1 });
  }

  /** Ends the sessions of removed keys, and moves all peers to the primary key. */
  #onKeysChanged(): void {
    const { all, first } = this.#options.keys;
    this.#layer.sessions.endWhere(({ key }) => !all.includes(key));
    this.#receiver?.closeOrphans();
    for (const peer of this.#peers.values()) {
      if (peer.sessions.length === 0) continue;
      peer.sessions = peer.sessions.filter(({ key }) => all.includes(key));
      if (peer.sessions.length === 0) peer.link.close();
      peer.stream?.onSessionsChanged(peer.sessions);
      if (peer.sessions[0]?.key !== first && !this.#isClosing) this.#connect(peer);
    }
  }

  #reportPeer({ id, generation, route }: Peer): void {
    this.#options.onPeer({ id, generation: generation!, address: route.address });
  }

  /** Starts a handshake with a peer that has no usable session or has stopped responding. */
  #connect(peer: Peer): void {
    if (peer.isConnecting) return;
    peer.isConnecting = true;
    this.#initiator.budget.cancel(peer.startHandshake);
    this.#initiator.budget.request(peer.startHandshake);
  }

  #startHandshake(peer: Peer): void {
    this.#initiator.connect({
      addresses: () => peer.route.knownAddresses,
      to: peer.id,
      onTimeout: (attempts, isLast) => {
        if (attempts === UNREACHABLE_AFTER_ATTEMPTS) peer.link.markUnreachable();
        if (!isLast) return;
        peer.isConnecting = false;
        // A failed handshake does not prove that the peer is down. During key rotation, the peer
        // may simply not have the new key yet.
        const { outgoing } = peer.link;
        const isResponsive = peer.sessions.length > 0 && outgoing.failedAttempts === 0;
        if (!isResponsive) this.#lost(peer.id, outgoing.drop("all"));
      },
    });
  }

  #lost(to: NodeId, messages: number): void {
    if (messages > 0) this.#options.handlers.lost(to, messages, "unreachable");
  }

  #peer(id: NodeId, address: string): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    if (this.#peers.size >= PEERS_MAX) this.#evictPeer();
    const { environment, retry, handlers, transmit, streams } = this.#options;
    const link = new Link({
      environment,
      retry,
      compressor: this.#compressor,
      stalled: this.#stalled,
      first: this.#initialSeq,
      transmit: (content) => {
        const [session] = peer.sessions;
        if (session !== undefined) transmit(session.seal(content), route.address, id);
      },
      deliver: (message) => handlers.message(message, id),
      onRetransmit: () => void (this.counters.retransmissions += 1),
      onUnresponsive: () => this.#connect(peer),
    });
    const route: PeerRoute = new PeerRoute(address, {
      environment,
      probe: () => link.ping(),
      onChange: () => this.#reportPeer(peer),
    });
    const peer: Peer = {
      id,
      link,
      route,
      stream:
        streams &&
        new StreamSender({
          environment,
          network: streams,
          link,
          // Try the advertised address first, because a NAT maps the source of datagrams only for UDP.
          addresses: () => route.knownAddresses.toReversed(),
        }),
      generation: undefined,
      sessions: [],
      isConnecting: false,
      startHandshake: () => this.#startHandshake(peer),
      lastSeenMs: environment.nowMs(),
      lastResetMs: -Infinity,
    };
    this.#peers.set(id, peer);
    return peer;
  }

  #evictPeer(): void {
    const peers = [...this.#peers.values()];
    const oldest = peers.reduce((a, b) => (b.lastSeenMs < a.lastSeenMs ? b : a));
    this.removePeer(oldest.id);
  }
}

/** Returns whether every handshake with the peer so far has timed out. */
function hasFailedToConnect({ sessions, isConnecting, link }: Peer): boolean {
  return sessions.length === 0 && !isConnecting && link.isUnreachable;
}
