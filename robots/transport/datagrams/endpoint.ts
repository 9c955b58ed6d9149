/**
 * One robot among its peers: where they are, and messages that arrive in spite of lost datagrams. It has no
 * socket: datagrams, time, chance and timers are given, so the same code runs in virtual time.
 *
 * @module
 */
import type { RobotId } from "../../engine/ids.ts";
import type { TransportHandlers } from "../transport.ts";
import { Handshakes, type HandshakesOptions } from "./handshakes.ts";
import { Link } from "./link.ts";
import { DATAGRAM_BYTES_MAX } from "./segment.ts";
import type { Session } from "./session.ts";

/** Names that are remembered. For one more the one that was silent longest is forgotten. */
const PEERS_MAX = 2048;

/** Sessions with one peer: while a new one begins, datagrams of the last ones are on their way. */
const SESSIONS_EACH_MAX = 3;

/** After as many greetings in vain nobody has to wait before sending more. */
const GREETINGS_PATIENT = 3;

/** Who answers at an address. */
export interface PeerInfo {
  readonly id: RobotId;
  /** The name of its present life. */
  readonly generation: string;
  readonly address: string;
}

export interface EndpointOptions extends HandshakesOptions {
  readonly handlers: Pick<TransportHandlers, "message" | "lost">;
  /** A peer answers for the first time, as another life, or from another address. */
  readonly met: (peer: PeerInfo) => void;
}

interface Peer {
  readonly id: RobotId;
  readonly link: Link;
  generation: string | undefined;
  /** Where it was heard, if it was, and where it is according to others. */
  address: string;
  hint: string;
  /** Latest first. */
  sessions: Session[];
  isGreeted: boolean;
  heardAtMs: number;
}

export class Endpoint {
  readonly #options: EndpointOptions;
  readonly #handshakes: Handshakes;
  readonly #peers = new Map<RobotId, Peer>();
  /** No segment to a forgotten peer had this number. */
  #firstSegment = 0;
  #isClosing = false;

  constructor(options: EndpointOptions) {
    this.#options = options;
    this.#handshakes = new Handshakes(options, (session, address) => this.#begin(session, address));
    options.keys.watch((first) => {
      for (const peer of this.#peers.values()) {
        if (peer.sessions.length > 0 && peer.sessions[0]!.key !== first) this.#greet(peer);
      }
    });
  }

  /**
   * Sends a message, which is lost if nobody knows where `to` is.
   *
   * @returns When to send more, if not at once.
   */
  send(to: RobotId, message: Uint8Array, once = false): Promise<void> | undefined {
    const { self, environment, handlers } = this.#options;
    const peer = this.#peers.get(to);
    if (to === self) {
      const copy = new Uint8Array(message);
      environment.after(0, () => handlers.message(copy, self));
    } else if (peer === undefined) {
      handlers.lost(to, 1, "unreachable");
    } else if (!once || !peer.link.sendOnce(message)) {
      if (!peer.link.send(message)) handlers.lost(to, 1, "outbox-full");
      if (peer.sessions.length === 0) this.#greet(peer);
      return peer.link.drained();
    }
    return undefined;
  }

  /** Finds out who is at an address. */
  greet(address: string): void {
    const places = [address];
    if (!this.#handshakes.isGreeted(address)) this.#handshakes.greet({ places: () => places });
  }

  /** Notes where a peer is according to others, and asks there if that is news. */
  learn(id: RobotId, address: string): void {
    if (id === this.#options.self) return;
    const peer = this.#peer(id, address);
    const isNews = address !== peer.address && address !== peer.hint;
    peer.hint = address;
    if (isNews) this.#greet(peer);
  }

  /** Takes in a datagram, whatever it is. Returns the link to the peer that it is from, if it has proved that. */
  receive(datagram: Uint8Array, address: string): Link | undefined {
    if (datagram.length > DATAGRAM_BYTES_MAX) return undefined;
    const [session, content] = this.#handshakes.receive(datagram, address) ?? [];
    const peer = session && this.#peers.get(session.peer.id);
    if (peer === undefined || content === undefined) return undefined;
    peer.heardAtMs = this.#options.environment.nowMs();
    if (session === peer.sessions[0] && address !== peer.address) this.#meet(peer, address);
    peer.link.receive(content, this.#isClosing);
    return peer.link;
  }

  /** Whether somebody who answers has not got everything yet. */
  get isBusy(): boolean {
    return [...this.#peers.values()].some(({ link }) => link.isBusy);
  }

  /** From now on no message is taken in; what is on its way is still repeated. */
  leave(): void {
    this.#isClosing = true;
  }

  /** Ends all timers. */
  close(): void {
    this.#handshakes.close();
    for (const { link } of this.#peers.values()) link.close();
  }

  #begin(session: Session, address: string): void {
    const { id, generation } = session.peer;
    const peer = this.#peer(id, address);
    const isOtherGeneration = peer.generation !== generation;
    if (isOtherGeneration && peer.generation !== undefined) this.#lost(id, peer.link.renew());
    const [kept, ended] = [isOtherGeneration ? 0 : SESSIONS_EACH_MAX - 1, peer.sessions];
    peer.sessions = [session, ...ended.splice(0, kept)];
    for (const old of ended) this.#handshakes.end(old);
    peer.generation = generation;
    peer.isGreeted = false;
    if (isOtherGeneration || address !== peer.address) this.#meet(peer, address);
    // The one who has greeted must show that it lives, even if it has nothing to say.
    peer.link.open(session.isGreeter);
  }

  #meet(peer: Peer, address: string): void {
    peer.address = address;
    this.#options.met({ id: peer.id, generation: peer.generation!, address });
  }

  /** Asks a peer that has no session, or does not answer, whether it is there. */
  #greet(peer: Peer): void {
    if (peer.isGreeted) return;
    peer.isGreeted = true;
    this.#handshakes.greet({
      places: () => [peer.address, peer.hint],
      to: peer.id,
      unanswered: (tries, isLast) => {
        if (tries === GREETINGS_PATIENT) peer.link.absent();
        if (!isLast) return;
        peer.isGreeted = false;
        // That alone says little: the peer may not know the key yet.
        const { outgoing } = peer.link;
        const isHeard = peer.sessions.length > 0 && outgoing.triesInVain === 0;
        if (!isHeard) this.#lost(peer.id, outgoing.drop("all"));
      },
    });
  }

  #lost(to: RobotId, messages: number): void {
    if (messages > 0) this.#options.handlers.lost(to, messages, "unreachable");
  }

  #peer(id: RobotId, address: string): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    if (this.#peers.size >= PEERS_MAX) this.#forgetOne();
    const { environment, retry, handlers, transmit } = this.#options;
    const link = new Link({
      environment,
      retry,
      first: this.#firstSegment,
      transmit: (content) => transmit(peer.sessions[0]!.seal(content), peer.address, id),
      deliver: (message) => handlers.message(message, id),
      doubt: () => this.#greet(peer),
    });
    const places = { generation: undefined, address, hint: address };
    const history = { sessions: [], isGreeted: false, heardAtMs: environment.nowMs() };
    const peer: Peer = { id, link, ...places, ...history };
    this.#peers.set(id, peer);
    return peer;
  }

  #forgetOne(): void {
    const peers = [...this.#peers.values()];
    const silent = peers.reduce((a, b) => (b.heardAtMs < a.heardAtMs ? b : a));
    silent.link.close();
    for (const session of silent.sessions) this.#handshakes.end(session);
    this.#lost(silent.id, silent.link.outgoing.drop("all"));
    this.#firstSegment = Math.max(this.#firstSegment, silent.link.outgoing.next);
    this.#peers.delete(silent.id);
  }
}
