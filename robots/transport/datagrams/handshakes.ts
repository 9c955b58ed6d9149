/**
 * Session establishment. A HELLO is always answered, but does not authenticate its sender because
 * it may be a replay. The initiator considers the session established when the reply arrives; the
 * responder waits for the first data datagram.
 *
 * @module
 */
import type { RobotId } from "../../engine/ids.ts";
import { randomBelow } from "../../engine/random.ts";
import type { Cancel, Environment } from "../../engine/environment.ts";
import type { Keyring } from "./keyring.ts";
import type { RetryOptions } from "./congestion.ts";
import { type ClusterKey, NONCE_BYTES } from "./seal.ts";
import {
  HELLO_REPLY,
  DATA,
  HELLO,
  type Hello,
  openHello,
  sealHello,
  SECRET_BYTES,
  Session,
  tokenOf,
} from "./session.ts";

/** Maximum number of half-open handshakes. */
const HALF_OPEN_MAX = 1024;

/** Limit on pending handshakes. At the limit, unknown senders cannot trigger new handshakes. */
const PENDING_MAX = 256;

/**
 * Number of copies of the HELLO message to send on each retry. Retries are infrequent and small, so
 * the redundancy is cheap.
 */
const HELLO_COPIES = 3;

/**
 * Maximum retry delay when the peer's ID is not known yet. It is short so that a seed peer that
 * starts late is found quickly.
 */
const SEED_RETRY_DELAY_MS_MAX = 1000;

/**
 * How long a reply is still accepted after the last attempt has timed out. Without this period, a
 * single attempt could never succeed if the round trip exceeds the first timeout.
 */
const LATE_REPLY_MS = 3000;

export interface HandshakesOptions {
  readonly self: RobotId;
  /** Identifier of this node instance. It changes on every restart. */
  readonly generation: string;
  /** Source addresses that this node's datagrams can have. @default [] */
  readonly ownAddresses?: readonly string[];
  readonly environment: Environment;
  readonly keys: Keyring;
  readonly retry: Required<RetryOptions>;
  /** Returns cryptographically secure random bytes. */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Sends a datagram. `to` is undefined if the peer's ID is not known yet. */
  readonly transmit: (datagram: Uint8Array, address: string, to: RobotId | undefined) => void;
}

export interface ConnectOptions {
  /** Returns the addresses to try, which may change between attempts. */
  readonly addresses: () => readonly string[];
  /** The peer's ID, if known. Replies from other nodes are then ignored. */
  readonly to?: RobotId;
  /** Maximum number of handshake attempts. @default retry.retriesMax + 1 */
  readonly triesMax?: number;
  /** Called after each attempt that times out, with the number of attempts so far. */
  readonly onTimeout?: (tries: number, isLast: boolean) => void;
  /** Callbacks that receive the ID of the responder. Set only by {@linkcode Handshakes.dial}. */
  readonly listeners?: ((id: RobotId) => void)[];
}

interface PendingHandshake extends ConnectOptions {
  readonly local: Hello;
  hasTimedOut: boolean;
  cancel: Cancel;
}

/** @param isDialed Whether {@linkcode Handshakes.dial} started the handshake. */
type EstablishedListener = (session: Session, address: string, isDialed: boolean) => void;

export class Handshakes {
  readonly #options: HandshakesOptions;
  readonly #onEstablished: EstablishedListener;
  /**
   * Sessions, keyed by their locally assigned tokens. A session never shares its token with a
   * pending handshake.
   */
  readonly #sessions = new Map<number, Session>();
  /** Established sessions, keyed by the token in their outgoing datagrams. */
  readonly #byPeerToken = new Map<number, Session>();
  /** Half-open sessions, oldest first. */
  readonly #halfOpen = new Set<Session>();
  readonly #pending = new Map<number, PendingHandshake>();

  /**
   * @param onEstablished Called when a session is established. A replayed handshake never triggers
   *   this callback.
   */
  constructor(options: HandshakesOptions, onEstablished: EstablishedListener) {
    this.#options = options;
    this.#onEstablished = onEstablished;
  }

  /** Sends HELLO with exponential backoff until a peer replies or the attempts run out. */
  connect(options: ConnectOptions): void {
    const { environment, keys, retry, randomBytes, transmit } = this.#options;
    const { addresses, to, triesMax = retry.retriesMax + 1, onTimeout } = options;
    const handshake: PendingHandshake = {
      ...options,
      local: this.#createHello(),
      hasTimedOut: false,
      cancel: () => {},
    };
    this.#pending.set(handshake.local.token, handshake);
    const attempt = (tries: number): void => {
      const isLast = tries >= triesMax;
      if (isLast) this.#awaitLateReply(handshake);
      if (tries > 0) onTimeout?.(tries, isLast);
      if (isLast) return;
      for (const address of new Set(addresses())) {
        for (let copy = 0; copy < (tries === 0 ? 1 : HELLO_COPIES); copy++) {
          transmit(sealHello(keys.first, randomBytes(NONCE_BYTES), handshake.local), address, to);
        }
      }
      const maxDelayMs = to === undefined ? SEED_RETRY_DELAY_MS_MAX : retry.timeoutMsMax;
      const delayMs = Math.min(maxDelayMs, retry.firstTimeoutMs * 2 ** tries);
      handshake.cancel = environment.after(delayMs, () => attempt(tries + 1));
    };
    attempt(0);
  }

  /**
   * Starts a handshake with whichever node is at `address`, or joins an identical one in progress.
   *
   * @param onConnected Called with the ID of the responder, which may be this node.
   */
  dial(
    address: string,
    onConnected?: (id: RobotId) => void,
    triesMax = this.#options.retry.retriesMax + 1,
  ): void {
    const listeners = onConnected === undefined ? [] : [onConnected];
    const current = this.#inProgress(address).find(
      (each) => each.listeners && each.triesMax === triesMax,
    );
    if (current?.listeners) current.listeners.push(...listeners);
    else this.connect({ addresses: () => [address], triesMax, listeners });
  }

  /** Ends all sessions and handshakes with a peer. */
  removePeer(id: RobotId): void {
    for (const [token, { to }] of this.#pending) if (to === id) this.#removePending(token);
    for (const session of this.#sessions.values()) if (session.peer.id === id) this.end(session);
  }

  /**
   * Handles a handshake datagram, or decrypts a data datagram and returns its session and content.
   */
  receive(datagram: Uint8Array, address: string): [Session, Uint8Array] | undefined {
    if (datagram[0] === HELLO) this.#onHello(datagram, address);
    if (datagram[0] === HELLO_REPLY) this.#onReply(datagram, address);
    return datagram[0] === DATA ? this.#open(datagram, address) : undefined;
  }

  end(session: Session): void {
    this.#sessions.delete(session.token);
    this.#halfOpen.delete(session);
    const { token } = session.peer;
    if (this.#byPeerToken.get(token) === session) this.#byPeerToken.delete(token);
  }

  close(): void {
    for (const { cancel } of this.#pending.values()) cancel();
  }

  #open(datagram: Uint8Array, address: string): [Session, Uint8Array] | undefined {
    const session = this.#sessions.get(tokenOf(datagram));
    if (session === undefined || !this.#options.keys.all.includes(session.key)) {
      // Ignore this node's own datagram if the network reflects it. A handshake would end with
      // another datagram, whose reflection would start the next handshake.
      if (this.#byPeerToken.has(tokenOf(datagram))) return undefined;
      // Start a new handshake, because the sender may be using a stale session. A session is lost
      // when its key is removed or this node restarts.
      const addresses = [address];
      const hasCapacity = this.#pending.size < PENDING_MAX;
      if (hasCapacity && this.#inProgress(address).length === 0)
        this.connect({ addresses: () => addresses, triesMax: 1 });
      return undefined;
    }
    const content = session.open(datagram);
    if (content === undefined) return undefined;
    if (this.#halfOpen.delete(session)) this.#establish(session, address, false);
    return [session, content];
  }

  #onHello(datagram: Uint8Array, address: string): void {
    const [key, remote] = this.#openHello(datagram) ?? [];
    if (key === undefined || remote === undefined) return;
    const { self, generation, randomBytes, transmit } = this.#options;
    if (remote.id === self && remote.generation === generation) {
      this.#onOwnHello(remote, address);
      return;
    }
    const local = this.#createHello();
    const session = new Session({ key, local, remote, isInitiator: false });
    this.#sessions.set(session.token, session);
    this.#halfOpen.add(session);
    const [oldest] = this.#halfOpen;
    if (this.#halfOpen.size > HALF_OPEN_MAX) this.end(oldest!);
    transmit(sealHello(key, randomBytes(NONCE_BYTES), local, remote), address, remote.id);
  }

  /** Completes a handshake in which this node dialed itself, possibly through an alias or NAT. */
  #onOwnHello({ id, token }: Hello, source: string): void {
    const handshake = this.#pending.get(token);
    if (handshake?.listeners === undefined) return;
    // A remote host that merely echoes the datagram must not be mistaken for this node.
    const isEcho =
      handshake.addresses().includes(source) && !this.#options.ownAddresses?.includes(source);
    if (isEcho) return;
    this.#removePending(token);
    for (const listener of handshake.listeners) listener(id);
  }

  #onReply(datagram: Uint8Array, address: string): void {
    const handshake = this.#pending.get(tokenOf(datagram));
    if (handshake === undefined) return;
    const { local, to, listeners } = handshake;
    const [key, remote] = this.#openHello(datagram, local.secret) ?? [];
    if (key === undefined || remote === undefined) return;
    if (to !== undefined && to !== remote.id) return;
    this.#removePending(local.token);
    const session = new Session({ key, local, remote, isInitiator: true });
    this.#sessions.set(session.token, session);
    this.#establish(session, address, listeners !== undefined);
    for (const listener of listeners ?? []) listener(remote.id);
  }

  #establish(session: Session, address: string, isDialed: boolean): void {
    this.#byPeerToken.set(session.peer.token, session);
    this.#onEstablished(session, address, isDialed);
  }

  #inProgress(address: string): PendingHandshake[] {
    return [...this.#pending.values()].filter(
      ({ hasTimedOut, addresses }) => !hasTimedOut && addresses().includes(address),
    );
  }

  #awaitLateReply(handshake: PendingHandshake): void {
    handshake.hasTimedOut = true;
    handshake.cancel = this.#options.environment.after(LATE_REPLY_MS, () => {
      this.#pending.delete(handshake.local.token);
    });
  }

  #removePending(token: number): void {
    this.#pending.get(token)?.cancel();
    this.#pending.delete(token);
  }

  #createHello(): Hello {
    const { self, generation, randomBytes, environment } = this.#options;
    let token: number;
    do token = randomBelow(environment.random, 2 ** 32);
    while (this.#sessions.has(token) || this.#pending.has(token));
    return { id: self, generation, token, secret: randomBytes(SECRET_BYTES) };
  }

  #openHello(datagram: Uint8Array, secret?: Uint8Array): [ClusterKey, Hello] | undefined {
    for (const key of this.#options.keys.all) {
      const remote = openHello(key, datagram, secret);
      if (remote !== undefined) return [key, remote];
    }
    return undefined;
  }
}
