/**
 * The sessions of one node, indexed by token. A token is a random number that identifies a session
 * in a datagram, and each side chooses the token that it receives. A session is half-open until the
 * other side has proved that it has the session's keys.
 *
 * @module
 */
import { ByteReader } from "../../../lib/bytes.ts";
import type { Session } from "./session.ts";

export class SessionTable {
  readonly #randomBytes: (count: number) => Uint8Array;
  readonly #byToken = new Map<number, Session>();
  /** Established sessions, keyed by the token in their outgoing datagrams. */
  readonly #byPeerToken = new Map<number, Session>();
  readonly #halfOpen = new Set<Session>();
  readonly #reserved = new Set<number>();

  constructor(randomBytes: (count: number) => Uint8Array) {
    this.#randomBytes = randomBytes;
  }

  /**
   * Returns an unused token. It must be unpredictable, because REJECT and RESET datagrams are not
   * authenticated, and knowing the token is all that it takes to forge one.
   */
  newToken(): number {
    let token: number;
    do token = new ByteReader(this.#randomBytes(4)).fixed();
    while (this.#byToken.has(token) || this.#reserved.has(token));
    return token;
  }

  /** Returns a new token that stays unused until it is released. */
  reserveToken(): number {
    const token = this.newToken();
    this.#reserved.add(token);
    return token;
  }

  releaseToken(token: number): void {
    this.#reserved.delete(token);
  }

  byToken(token: number): Session | undefined {
    return this.#byToken.get(token);
  }

  establishedByToken(token: number): Session | undefined {
    const session = this.#byToken.get(token);
    return session && !this.#halfOpen.has(session) ? session : undefined;
  }

  byPeerToken(token: number): Session | undefined {
    return this.#byPeerToken.get(token);
  }

  /** Adds a session as half-open. */
  add(session: Session): void {
    this.#byToken.set(session.token, session);
    this.#halfOpen.add(session);
  }

  /** Marks a session as established. Returns false if it was not half-open. */
  establish(session: Session): boolean {
    if (!this.#halfOpen.delete(session)) return false;
    this.#byPeerToken.set(session.peer.token, session);
    return true;
  }

  end(session: Session): void {
    this.#byToken.delete(session.token);
    this.#halfOpen.delete(session);
    const { token } = session.peer;
    if (this.#byPeerToken.get(token) === session) this.#byPeerToken.delete(token);
  }

  endIfHalfOpen(token: number): void {
    const session = this.#byToken.get(token);
    if (session !== undefined && this.#halfOpen.has(session)) this.end(session);
  }

  endWhere(matches: (session: Session) => boolean): void {
    for (const session of this.#byToken.values()) if (matches(session)) this.end(session);
  }
}
