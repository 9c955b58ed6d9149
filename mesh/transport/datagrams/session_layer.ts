/**
 * The entry point for untrusted datagrams: runs handshakes and authenticates data. The initiator
 * considers a session established when the reply arrives, the responder when the first data does.
 *
 * This node sends a HELLO only to addresses that the application or an authenticated peer supplied.
 * An attacker without the key therefore cannot request a HELLO and relay it to another node, which
 * would connect two nodes that were not meant to meet.
 *
 * @module
 */
import { decodeControl, encodeControl, HELLO, RESET } from "./control.ts";
import type { HandshakeOptions } from "./handshake_options.ts";
import { type EstablishedListener, Initiator } from "./initiator.ts";
import { Responder } from "./responder.ts";
import { DATA, type Session, tokenOf } from "./session.ts";
import { SessionTable } from "./session_table.ts";

export interface SessionEvents {
  /** Called when a session is established. A replayed handshake never triggers this callback. */
  readonly onEstablished: EstablishedListener;
  /** Called for an authentic datagram that has been received before. */
  readonly onDuplicate: (session: Session, source: string) => void;
  /** Called for an unauthenticated claim that the peer has lost the session. */
  readonly onReset: (session: Session, source: string) => void;
}

/** Authenticated content, or the outcome of a datagram that has none. */
type Received = [Session, Uint8Array] | "handshake" | "rejected";

export class SessionLayer {
  readonly sessions: SessionTable;
  readonly initiator: Initiator;
  readonly #responder: Responder;
  readonly #options: HandshakeOptions;
  readonly #events: SessionEvents;

  constructor(options: HandshakeOptions, events: SessionEvents) {
    this.#options = options;
    this.#events = events;
    this.sessions = new SessionTable(options.randomBytes);
    this.initiator = new Initiator(options, this.sessions, events.onEstablished);
    this.#responder = new Responder(options, this.sessions, (token, source) =>
      this.initiator.onOwnHello(token, source),
    );
  }

  receive(datagram: Uint8Array, source: string): Received {
    if (datagram[0] === DATA) return this.#receiveData(datagram, source);
    return this.#receiveControl(datagram, source) ? "handshake" : "rejected";
  }

  #receiveControl(datagram: Uint8Array, source: string): boolean {
    const control = decodeControl(datagram);
    if (control === undefined) return false;
    if (control.kind === HELLO) return this.#responder.receive(control, source);
    if (control.kind !== RESET) return this.initiator.receive(control, source);
    const session = this.sessions.byPeerToken(control.token);
    if (session !== undefined) this.#events.onReset(session, source);
    return session !== undefined;
  }

  #receiveData(datagram: Uint8Array, source: string): Received {
    const session = this.sessions.byToken(tokenOf(datagram));
    if (session === undefined) {
      this.#sendReset(datagram, source);
      return "rejected";
    }
    const content = session.open(datagram);
    if (content === "duplicate") this.#events.onDuplicate(session, source);
    if (content === "duplicate" || content === "invalid") return "rejected";
    if (this.sessions.establish(session)) this.#events.onEstablished(session, source, false);
    return [session, content];
  }

  /** Notifies the sender that its session is gone, for example because this node restarted. */
  #sendReset(datagram: Uint8Array, source: string): void {
    const token = tokenOf(datagram);
    // This node may have sent the datagram itself, and the network reflected it. Do not respond,
    // because the RESET would be reflected too and would appear to come from the peer.
    if (this.sessions.byPeerToken(token) !== undefined) return;
    const reset = encodeControl(RESET, token);
    if (reset.length <= datagram.length) this.#options.transmit(reset, source, undefined);
  }
}
