/**
 * Carries datagrams in HTTP POST requests and their responses. At most two requests per address are
 * in flight, and further datagrams are batched into the next request. A failed request counts as
 * packet loss.
 *
 * @module
 */
import type { NodeId } from "../../../lib/ids.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import { isLoopback } from "../../../lib/platform/host_check.ts";
import { isOwnIp, isWildcard } from "../../../lib/platform/reachable_host.ts";
import type { AddressLocation } from "../datagrams/address_records.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import { Routes } from "../datagrams/routes.ts";
import { Outbox } from "./outbox.ts";
import type { TransportHandlers } from "../../../lib/transport/transport.ts";
import type { GossipClient } from "./gossip_client.ts";
import { connectHostOf, urlOf, withIp } from "./gossip_url.ts";

/** How long `close()` waits for outstanding requests. */
const LINGER_MS = 250;

/** Maximum number of per-address outboxes, well above the number of peers that a node tracks. */
const OUTBOXES_MAX = 10_000;

/**
 * Initial delay before retrying an HTTP server that is not a hearsay peer. Retrying is worthwhile
 * because a peer may start at that address later, or a proxy may have answered in its place.
 */
const BACKOFF_MS_MIN = 1000;
/** Maximum delay. It is short because a proxy may answer for a member throughout an outage. */
const BACKOFF_MS_MAX = 4000;

const SENT = Promise.resolve();

export class PostMedium implements DatagramMedium {
  readonly self: NodeId;
  readonly #client: GossipClient;
  readonly #isAddressFixed: boolean;
  readonly #routes = new Routes();
  readonly #outboxes = new Map<string, Outbox>();
  /** Per-address backoff state for HTTP servers that turned out not to be hearsay peers. */
  readonly #backoffs = new Map<string, { readonly pauseMs: number; readonly endMs: number }>();
  /** The response currently being built, and the requester's address. */
  #reply: { readonly address: string; readonly datagrams: Uint8Array[] } | undefined;
  #handlers: TransportHandlers | undefined;
  #onSendError: (error: Error) => void = () => {};
  #isClosed = false;

  /**
   * @param client Closed with this medium.
   * @param isAddressFixed If false, a loopback address may only mean that the machine has no network
   *   yet, so it does not rule out remote peers.
   * @throws InvalidValueError if the client advertises a wildcard address.
   */
  constructor(self: NodeId, client: GossipClient, isAddressFixed = true) {
    const host = connectHostOf(client.address);
    if (isWildcard(host))
      throw new InvalidValueError(
        `cannot advertise ${client.address}: peers cannot connect to a wildcard address`,
      );
    this.self = self;
    this.#client = client;
    this.#isAddressFixed = isAddressFixed;
  }

  get address(): string {
    return this.#client.address;
  }

  get isLocal(): boolean {
    return isLoopback(connectHostOf(this.address));
  }

  onSendError(listener: (error: Error) => void): void {
    this.#onSendError = listener;
  }

  /** Whether the medium has been started and not yet closed. */
  get isOpen(): boolean {
    return this.#handlers !== undefined;
  }

  route(id: NodeId, address: string): void {
    this.#routes.set(id, address);
  }

  removeRoute(id: NodeId): void {
    const address = this.#routes.of(id);
    this.#routes.delete(id);
    this.#outboxes.delete(address);
    this.#backoffs.delete(address);
  }

  resolve(address: string, use: (known: string) => void): void {
    use(urlOf(address, this.address));
  }

  locate(address: string): AddressLocation {
    const url = urlOf(address, this.address);
    const host = connectHostOf(url);
    const addressAt = (ip: string): string => {
      if (ip === host) return url;
      this.#client.addServiceName(host);
      // If the record is this node's own, return the advertised address. The caller then recognizes
      // the record as this node without a handshake.
      return withIp(url, ip) === this.address ? this.address : new URL(`#${ip}`, url).href;
    };
    const unreachableReason = (ip: string): string | undefined =>
      this.#isAddressFixed && this.isLocal && !isOwnIp(ip)
        ? `this node advertises the loopback address ${this.address}; listen on and advertise an address that other machines can reach`
        : undefined;
    return { host, addressAt, unreachableReason };
  }

  start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    return SENT;
  }

  send(to: NodeId, datagram: Uint8Array): Promise<void> {
    const address = this.#routes.of(to);
    if (address !== this.#reply?.address) return this.#outboxOf(address).add(datagram);
    this.#reply.datagrams.push(datagram);
    return SENT;
  }

  /**
   * Delivers the datagrams of a request from `address`. Replies travel in the HTTP response rather
   * than in a new request. Otherwise, an attacker could forge `address` to direct traffic at a
   * third party.
   *
   * @param flush Sends any further datagrams that should be included in the response.
   * @returns The datagrams to include in the response.
   */
  respond(datagrams: readonly Uint8Array[], address: string, flush: () => void): Uint8Array[] {
    const reply = { address, datagrams: [] };
    this.#reply = reply;
    this.#backoffs.delete(address);
    try {
      this.#deliver(datagrams, address);
      flush();
    } finally {
      this.#reply = undefined;
    }
    return reply.datagrams;
  }

  async close(): Promise<void> {
    this.#handlers = undefined;
    const sent = Promise.all([...this.#outboxes.values()].map((outbox) => outbox.close()));
    await Promise.race([sent, sleep(LINGER_MS)]);
    this.#isClosed = true;
    this.#client.close();
    await sent;
  }

  #deliver(datagrams: readonly Uint8Array[], address: string): void {
    for (const datagram of datagrams) this.#handlers?.message(datagram, address);
  }

  #outboxOf(address: string): Outbox {
    const known = this.#outboxes.get(address);
    if (known !== undefined) return known;
    if (this.#outboxes.size >= OUTBOXES_MAX) {
      this.#outboxes.clear();
      this.#backoffs.clear();
    }
    const outbox = new Outbox((batch) => this.#post(address, batch).catch(() => {}));
    this.#outboxes.set(address, outbox);
    return outbox;
  }

  async #post(address: string, datagrams: readonly Uint8Array[]): Promise<void> {
    const { pauseMs, endMs } = this.#backoffs.get(address) ?? { pauseMs: BACKOFF_MS_MIN, endMs: 0 };
    if (this.#isClosed || monotonicNowMs() < endMs) return;
    const result = await this.#client.post(address, datagrams);
    if (result.kind === "reply") {
      this.#backoffs.delete(address);
      return this.#deliver(result.datagrams, result.from);
    }
    const { reason, detail } = result.cause;
    if (reason === "http" && this.isOpen)
      this.#onSendError(Object.assign(new Error(`POST ${address}: ${detail}`), { url: address }));
    if (result.kind === "foreign") {
      this.#backoffs.set(address, {
        pauseMs: Math.min(BACKOFF_MS_MAX, 2 * pauseMs),
        endMs: monotonicNowMs() + pauseMs,
      });
    }
  }
}
