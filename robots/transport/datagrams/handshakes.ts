/**
 * How a robot and its peers agree on sessions. A greeting is answered but proves nothing, because it may be
 * an old one: a session begins with the answer for the one who greeted, and with the first datagram in it
 * for the other one.
 *
 * @module
 */
import type { RobotId } from "../../engine/ids.ts";
import { randomBelow } from "../../engine/random.ts";
import type { Cancel, Environment } from "../../engine/surroundings.ts";
import type { Keyring } from "./keyring.ts";
import type { RetryOptions } from "./pace.ts";
import { type ClusterKey, NONCE_BYTES } from "./seal.ts";
import {
  ANSWER,
  DATA,
  GREETING,
  type Introduction,
  openIntroduction,
  sealIntroduction,
  SECRET_BYTES,
  Session,
  tokenOf,
} from "./session.ts";

/** Sessions that a greeting has begun and nobody has gone on with. */
const UNPROVEN_MAX = 1024;

/** Greetings that wait for an answer when one more stranger is greeted. */
const GREETINGS_MAX = 256;

/** A greeting is repeated rarely and is small: so it is repeated in several datagrams at once. */
const COPIES = 3;

/** Whoever is to be joined through may be started later, and should not be found much later. */
const STRANGER_MS_MAX = 1000;

export interface HandshakesOptions {
  readonly self: RobotId;
  /** Another one for each life of this robot. */
  readonly generation: string;
  readonly environment: Environment;
  readonly keys: Keyring;
  readonly retry: Required<RetryOptions>;
  /** Bytes that nobody can guess. */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Sends a datagram; `to` is known unless a stranger is greeted. */
  readonly transmit: (datagram: Uint8Array, address: string, to: RobotId | undefined) => void;
}

export interface GreetingOptions {
  /** Where to ask; it may change between tries. */
  readonly places: () => readonly string[];
  /** Absent for a stranger. */
  readonly to?: RobotId;
  /** @default as often as the options of retransmission say */
  readonly triesMax?: number;
  /** So many tries were in vain. After the last one nobody is asked again. */
  readonly unanswered?: (tries: number, isLast: boolean) => void;
}

interface Greeting extends GreetingOptions {
  readonly mine: Introduction;
  cancel: Cancel;
}

export class Handshakes {
  readonly #options: HandshakesOptions;
  readonly #begun: (session: Session, address: string) => void;
  /** By token, as greetings. */
  readonly #sessions = new Map<number, Session>();
  /** Oldest first. */
  readonly #unproven = new Set<Session>();
  readonly #greetings = new Map<number, Greeting>();

  /** @param begun Hears of each session once both lives have proved that they live. */
  constructor(options: HandshakesOptions, begun: (session: Session, address: string) => void) {
    this.#options = options;
    this.#begun = begun;
  }

  /** Asks who is there until somebody answers. */
  greet(options: GreetingOptions): void {
    const { environment, keys, retry, randomBytes, transmit } = this.#options;
    const { places, to, triesMax = retry.retriesMax + 1, unanswered } = options;
    const greeting: Greeting = { ...options, mine: this.#introduction(), cancel: () => {} };
    this.#greetings.set(greeting.mine.token, greeting);
    const attempt = (tries: number): void => {
      const isLast = tries >= triesMax;
      if (isLast) this.#greetings.delete(greeting.mine.token);
      if (tries > 0) unanswered?.(tries, isLast);
      if (isLast) return;
      for (const place of new Set(places())) {
        for (let copy = 0; copy < (tries === 0 ? 1 : COPIES); copy++) {
          transmit(
            sealIntroduction(keys.first, randomBytes(NONCE_BYTES), greeting.mine),
            place,
            to,
          );
        }
      }
      const mostMs = to === undefined ? STRANGER_MS_MAX : retry.timeoutMsMax;
      const delayMs = Math.min(mostMs, retry.firstTimeoutMs * 2 ** tries);
      greeting.cancel = environment.after(delayMs, () => attempt(tries + 1));
    };
    attempt(0);
  }

  /** Whether somebody at this address is being asked. */
  isGreeted(address: string): boolean {
    return [...this.#greetings.values()].some((each) => each.places().includes(address));
  }

  /** Takes in a greeting or an answer, or the content of another datagram, which it returns. */
  receive(datagram: Uint8Array, address: string): [Session, Uint8Array] | undefined {
    if (datagram[0] === GREETING) this.#answer(datagram, address);
    if (datagram[0] === ANSWER) this.#answered(datagram, address);
    return datagram[0] === DATA ? this.#open(datagram, address) : undefined;
  }

  end(session: Session): void {
    this.#sessions.delete(session.token);
  }

  close(): void {
    for (const { cancel } of this.#greetings.values()) cancel();
  }

  #open(datagram: Uint8Array, address: string): [Session, Uint8Array] | undefined {
    const session = this.#sessions.get(tokenOf(datagram));
    if (session === undefined || !this.#options.keys.all.includes(session.key)) {
      // It may be for an earlier life of this robot, or under a key that is gone: the sender should know.
      const places = [address];
      const hasRoom = this.#greetings.size < GREETINGS_MAX;
      if (hasRoom && !this.isGreeted(address)) this.greet({ places: () => places, triesMax: 1 });
      return undefined;
    }
    const content = session.open(datagram);
    if (content === undefined) return undefined;
    if (this.#unproven.delete(session)) this.#begun(session, address);
    return [session, content];
  }

  #answer(datagram: Uint8Array, address: string): void {
    const [key, theirs] = this.#introduced(datagram) ?? [];
    if (key === undefined || theirs === undefined) return;
    const { self, generation, randomBytes, transmit } = this.#options;
    if (theirs.id === self && theirs.generation === generation) {
      // Either it has greeted itself, or the network has sent a greeting back.
      if (this.#greetings.get(theirs.token)?.places().includes(address)) this.#ended(theirs.token);
      return;
    }
    const mine = this.#introduction();
    const session = new Session({ key, mine, theirs, isGreeter: false });
    this.#sessions.set(session.token, session);
    this.#unproven.add(session);
    const [oldest] = this.#unproven;
    if (this.#unproven.size > UNPROVEN_MAX && this.#unproven.delete(oldest!)) this.end(oldest!);
    transmit(sealIntroduction(key, randomBytes(NONCE_BYTES), mine, theirs), address, theirs.id);
  }

  #answered(datagram: Uint8Array, address: string): void {
    const mine = this.#greetings.get(tokenOf(datagram))?.mine;
    const [key, theirs] = this.#introduced(datagram, mine?.secret) ?? [];
    if (mine === undefined || key === undefined || theirs === undefined) return;
    this.#ended(mine.token);
    const session = new Session({ key, mine, theirs, isGreeter: true });
    this.#sessions.set(session.token, session);
    this.#begun(session, address);
  }

  #ended(token: number): void {
    this.#greetings.get(token)?.cancel();
    this.#greetings.delete(token);
  }

  #introduction(): Introduction {
    const { self, generation, randomBytes, environment } = this.#options;
    let token: number;
    do token = randomBelow(environment.random, 2 ** 32);
    while (this.#sessions.has(token) || this.#greetings.has(token));
    return { id: self, generation, token, secret: randomBytes(SECRET_BYTES) };
  }

  #introduced(datagram: Uint8Array, secret?: Uint8Array): [ClusterKey, Introduction] | undefined {
    for (const key of this.#options.keys.all) {
      const theirs = openIntroduction(key, datagram, secret);
      if (theirs !== undefined) return [key, theirs];
    }
    return undefined;
  }
}
