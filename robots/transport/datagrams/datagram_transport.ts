/**
 * Messages between processes over datagrams, without anything in the middle: each arrives once although
 * datagrams get lost, in no certain order, as long as both lives last.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { generationName } from "../../crdt/lives.ts";
import { type RobotId, robotId } from "../../engine/ids.ts";
import { newGeneration } from "../../engine/life_number.ts";
import { monotonicNowMs, REAL_TIME } from "../../platform/clock.ts";
import { sleep } from "../../platform/deadline.ts";
import { UserError } from "../../platform/user_error.ts";
import {
  MESSAGE_BYTES_MAX,
  oversize,
  type SendOptions,
  type Transport,
  TransportClosed,
  type TransportHandlers,
} from "../transport.ts";
import { Endpoint, type PeerInfo } from "./endpoint.ts";
import { type ClusterSecret, Keyring } from "./keyring.ts";
import type { Link } from "./link.ts";
import { RETRY_DEFAULTS, type RetryOptions } from "./pace.ts";

/** Carries datagrams between addresses, and may lose, double and reorder them. */
export interface DatagramMedium extends Transport {
  /** Where others reach this process. */
  readonly address: string;
  /** Whether only processes of this machine do. */
  readonly isLocal: boolean;
  /** Says where datagrams to `id` go from now on. */
  route(id: RobotId, address: string): void;
  /**
   * Calls `use` with the one way to write `address`: at once, or later for a name that exists.
   *
   * @throws RangeError for what is no address.
   */
  resolve(address: string, use: (known: string) => void): void;
}

export interface DatagramTransportOptions {
  /** Another one for each life of this robot. @default greater than those of earlier ones: {@linkcode generationName} */
  readonly generation?: string;
  /**
   * Keys that all have: the first one seals, all of them open. 32 random bytes each, or a text that nobody can
   * guess.
   *
   * @default none: nothing is secret
   */
  readonly keys?: readonly ClusterSecret[];
  /** Whether others than this machine's processes may talk to it without a key. @default false */
  readonly insecure?: boolean;
  readonly retry?: RetryOptions;
  /** Puts something between protocol and medium, such as the fault layer. */
  readonly through?: (datagrams: Transport) => Transport;
}

/** How long what is on its way is still repeated after the end. */
const LINGER_MS = 250;

const LOOK_EVERY_MS = 2;

const SENT = Promise.resolve();

export class DatagramTransport implements Transport {
  readonly self: RobotId;
  readonly generation: string;
  /** Where others reach it. */
  readonly address: string;
  /** Can be changed at any time. */
  readonly keys: Keyring;
  readonly #carrier: DatagramMedium;
  readonly #medium: Transport;
  readonly #endpoint: Endpoint;
  readonly #listeners = new Set<(peer: PeerInfo) => void>();
  #handlers: TransportHandlers | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @param carrier Is closed with this transport.
   * @throws RangeError for a key of another length.
   * @throws UserError without a key, unless only this machine can reach it or `insecure` says so.
   */
  constructor(carrier: DatagramMedium, options: DatagramTransportOptions = {}) {
    const { retry, insecure = false, through } = options;
    this.self = carrier.self;
    this.generation =
      options.generation ??
      generationName({ id: this.self, generation: newGeneration(Date.now(), Math.random) });
    this.address = carrier.address;
    this.keys = new Keyring(options.keys);
    if (!carrier.isLocal && !this.keys.first.isSecret && !insecure) {
      throw new UserError(
        `cannot let other machines reach ${this.address} without a cluster key or "insecure: true"`,
      );
    }
    this.#carrier = carrier;
    this.#medium = through?.(carrier) ?? carrier;
    this.#endpoint = new Endpoint({
      self: this.self,
      generation: this.generation,
      environment: REAL_TIME,
      keys: this.keys,
      retry: { ...RETRY_DEFAULTS, ...retry },
      randomBytes,
      transmit: (datagram, address, to) => {
        if (to !== undefined) carrier.route(to, address);
        void this.#medium.send(to ?? (address as RobotId), datagram);
      },
      handlers: {
        message: (bytes, source) => this.#handlers?.message(bytes, source),
        lost: (...loss) => this.#handlers?.lost(...loss),
      },
      met: (peer) => {
        for (const listener of this.#listeners) listener(peer);
      },
    });
  }

  /** The source of a message is the name of its sender. */
  start(handlers: TransportHandlers): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosed(this.self));
    this.#handlers = handlers;
    return this.#medium.start({
      message: (datagram, address) => void this.receive(datagram, address),
      malformed: () => {},
      lost: () => {},
    });
  }

  send(to: RobotId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    if (this.#closing) return Promise.reject(new TransportClosed(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(oversize(bytes.length));
    return this.#endpoint.send(to, bytes, options?.once) ?? SENT;
  }

  /** There is nothing to do: what was sent to one life is never repeated to another. */
  forget(): Promise<void> {
    return Promise.resolve();
  }

  /** Finds out who is at an address. Whoever answers is told to {@linkcode onPeer}. */
  greet(address: string): void {
    this.#resolve(address, (known) => this.#endpoint.greet(known));
  }

  /** Notes where a peer is according to others. */
  learn(id: string, address: string): void {
    const peer = robotId(id);
    this.#resolve(address, (known) => this.#endpoint.learn(peer, known));
  }

  /** Hears of whoever answers a greeting or greets, also when it returns as another life or from elsewhere. */
  onPeer(listener: (peer: PeerInfo) => void): void {
    this.#listeners.add(listener);
  }

  /** What was sent before still has its chance, for a moment. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  /** Takes in a datagram; returns the link to the peer that it is from. */
  protected receive(datagram: Uint8Array, address: string): Link | undefined {
    return this.#endpoint.receive(datagram, address);
  }

  #resolve(address: string, use: (known: string) => void): void {
    this.#carrier.resolve(address, (known) => {
      if (!this.#closing) use(known);
    });
  }

  async #close(): Promise<void> {
    this.#handlers = undefined;
    this.#endpoint.leave();
    const endMs = monotonicNowMs() + LINGER_MS;
    while (this.#endpoint.isBusy && monotonicNowMs() < endMs) await sleep(LOOK_EVERY_MS);
    this.#endpoint.close();
    await this.#medium.close();
  }
}
