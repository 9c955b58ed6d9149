/**
 * The protocol state of one node: its peers, their addresses, sessions and reliable links. Performs
 * no I/O; the network, clock, randomness and timers are injected, so it also runs in virtual time.
 *
 * @module
 */
import type { RobotId } from "../../engine/ids.ts";
import type { TransportHandlers } from "../transport.ts";
import { Handshakes, type HandshakesOptions } from "./handshakes.ts";
import { Link } from "./link.ts";
import { DATAGRAM_BYTES_MAX } from "./segment.ts";
import type { Session } from "./session.ts";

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

/** Identity of a peer that completed a handshake. */
export interface PeerInfo {
  /** The peer's node ID. */
  readonly id: RobotId;
  /** Name that changes each time the peer restarts. */
  readonly generation: string;
  /** The address the peer responded from. */
  readonly address: string;
}

export interface EndpointOptions extends HandshakesOptions {
  readonly handlers: Pick<TransportHandlers, "message" | "lost">;
  /** Called when a peer first connects, restarts or changes address. */
  readonly onPeer: (peer: PeerInfo) => void;
}

interface Peer {
  readonly id: RobotId;
  readonly link: Link;
  generation: string | undefined;
  /** Source address of the peer's most recent datagram. */
  address: string;
  /** The peer's address as reported by other nodes. */
  hint: string;
  /** Sessions with this peer, newest first. */
  sessions: Session[];
  isConnecting: boolean;
  lastSeenMs: number;
}

export class Endpoint {
  readonly #options: EndpointOptions;
  readonly #handshakes: Handshakes;
  readonly #peers = new Map<RobotId, Peer>();
  /**
   * Initial sequence number for new links. It is raised when a peer is removed, so that a later
   * link to that peer does not reuse sequence numbers.
   */
  #initialSeq = 0;
  #isClosing = false;

  constructor(options: EndpointOptions) {
    this.#options = options;
    this.#handshakes = new Handshakes(options, (session, address, isDialed) =>
      this.#onEstablished(session, address, isDialed),
    );
    options.keys.watch((first) => {
      for (const peer of this.#peers.values()) {
        if (peer.sessions.length > 0 && peer.sessions[0]!.key !== first) this.#connect(peer);
      }
    });
  }

  /**
   * Sends a message, or reports it as lost if the address of `to` is unknown.
   *
   * @returns A promise to await before sending more, or `undefined` if there is no backpressure.
   */
  send(to: RobotId, message: Uint8Array, unreliable = false): Promise<void> | undefined {
    const { self, environment, handlers } = this.#options;
    const peer = this.#peers.get(to);
    if (to === self) {
      const copy = new Uint8Array(message);
      environment.after(0, () => handlers.message(copy, self));
    } else if (peer === undefined) {
      handlers.lost(to, 1, "unreachable");
    } else if (unreliable && hasFailedToConnect(peer)) {
      // Pinging a dead peer must cost one datagram, not a full series of handshake attempts.
      this.#handshakes.dial(peer.hint, undefined, 1);
    } else if (!unreliable || !peer.link.sendUnreliable(message)) {
      if (!peer.link.send(message)) handlers.lost(to, 1, "outbox-full");
      if (peer.sessions.length === 0) this.#connect(peer);
      return peer.link.drained();
    }
    return undefined;
  }

  /** Finds out which node is at `address`; see {@linkcode Handshakes.dial}. */
  connect(address: string, onConnected?: (id: RobotId) => void, attemptsMax?: number): void {
    this.#handshakes.dial(address, onConnected, attemptsMax);
  }

  /** Discards all state for a peer and reports its queued messages as lost. */
  removePeer(id: RobotId): void {
    this.#handshakes.removePeer(id);
    const link = this.#peers.get(id)?.link;
    if (link === undefined) return;
    this.#peers.delete(id);
    link.close();
    this.#initialSeq = Math.max(this.#initialSeq, link.outgoing.next);
    this.#lost(id, link.outgoing.drop("all"));
  }

  /**
   * Records a peer's address as reported by other nodes. Starts a handshake if the address has
   * changed.
   */
  setAddress(id: RobotId, address: string): void {
    if (id === this.#options.self) return;
    const peer = this.#peer(id, address);
    const isNewAddress = address !== peer.address && address !== peer.hint;
    peer.hint = address;
    if (isNewAddress) this.#connect(peer);
  }

  /** Handles an untrusted datagram. Returns the link to the sender if the datagram is authentic. */
  receive(datagram: Uint8Array, address: string): Link | undefined {
    if (datagram.length > DATAGRAM_BYTES_MAX) return undefined;
    const [session, content] = this.#handshakes.receive(datagram, address) ?? [];
    const peer = session && this.#peers.get(session.peer.id);
    if (peer === undefined || content === undefined) return undefined;
    peer.lastSeenMs = this.#options.environment.nowMs();
    if (session === peer.sessions[0] && address !== peer.address) this.#reportPeer(peer, address);
    peer.link.receive(content, this.#isClosing);
    return peer.link;
  }

  /** Whether any message sent to a responsive peer is still unacknowledged. */
  get isBusy(): boolean {
    return [...this.#peers.values()].some(({ link }) => link.isBusy);
  }

  /** Stops delivering incoming messages, but keeps retransmitting outgoing ones. */
  stopReceiving(): void {
    this.#isClosing = true;
  }

  /** Cancels all timers. */
  close(): void {
    this.#handshakes.close();
    for (const { link } of this.#peers.values()) link.close();
  }

  #onEstablished(session: Session, address: string, isDialed: boolean): void {
    const { id, generation } = session.peer;
    const peer = this.#peer(id, address);
    const isOtherGeneration = peer.generation !== generation;
    if (isOtherGeneration && peer.generation !== undefined) this.#lost(id, peer.link.reset());
    const [kept, ended] = [isOtherGeneration ? 0 : SESSIONS_PER_PEER_MAX - 1, peer.sessions];
    peer.sessions = [session, ...ended.splice(0, kept)];
    for (const old of ended) this.#handshakes.end(old);
    peer.generation = generation;
    peer.isConnecting = false;
    if (isDialed || isOtherGeneration || address !== peer.address) this.#reportPeer(peer, address);
    // The initiator must send a datagram to complete the handshake, even if it has no data.
    peer.link.open(session.isInitiator);
  }

  #reportPeer(peer: Peer, address: string): void {
    peer.address = address;
    this.#options.onPeer({ id: peer.id, generation: peer.generation!, address });
  }

  /** Starts a handshake with a peer that has no usable session or has stopped responding. */
  #connect(peer: Peer): void {
    if (peer.isConnecting) return;
    peer.isConnecting = true;
    this.#handshakes.connect({
      addresses: () => [peer.address, peer.hint],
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

  #lost(to: RobotId, messages: number): void {
    if (messages > 0) this.#options.handlers.lost(to, messages, "unreachable");
  }

  #peer(id: RobotId, address: string): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    if (this.#peers.size >= PEERS_MAX) this.#evictPeer();
    const { environment, retry, handlers, transmit } = this.#options;
    const link = new Link({
      environment,
      retry,
      first: this.#initialSeq,
      transmit: (content) => transmit(peer.sessions[0]!.seal(content), peer.address, id),
      deliver: (message) => handlers.message(message, id),
      onUnresponsive: () => this.#connect(peer),
    });
    const addresses = { generation: undefined, address, hint: address };
    const history = { sessions: [], isConnecting: false, lastSeenMs: environment.nowMs() };
    const peer: Peer = { id, link, ...addresses, ...history };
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
