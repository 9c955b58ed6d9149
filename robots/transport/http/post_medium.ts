/**
 * Carries datagrams in HTTP POST requests and their responses. At most two requests per address are
 * in flight, and further datagrams are batched into the next request. A failed request counts as
 * packet loss.
 *
 * @module
 */
import { once } from "node:events";
import { Agent as HttpAgent, type IncomingMessage, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import { InvalidValueError } from "../../errors.ts";
import type { RobotId } from "../../engine/ids.ts";
import { monotonicNowMs } from "../../platform/clock.ts";
import { sleep } from "../../platform/deadline.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import { Routes } from "../datagrams/routes.ts";
import { Outbox, type OutboxBatch } from "../redis/outbox.ts";
import type { TransportHandlers } from "../transport.ts";
import { ADDRESS_HEADER, CONTENT_TYPE, pack, readBody, unpack } from "./body.ts";

/**
 * Timeout for each HTTP request. Waiting longer rarely helps: either the server is down, or a retry
 * on a new connection will be faster.
 */
const REQUEST_TIMEOUT_MS = 1000;

/** How long `close()` waits for outstanding requests. */
const LINGER_MS = 250;

/** Maximum number of per-address outboxes, well above the number of peers that a node tracks. */
const OUTBOXES_MAX = 10_000;

/** Maximum address length. Kept small because every membership update includes addresses. */
const ADDRESS_LENGTH_MAX = 256;

/**
 * Initial delay before retrying an HTTP server that is not a hearsay peer. Retrying is worthwhile
 * because a peer may start at that address later, or a proxy may have answered in its place.
 */
const BACKOFF_MS_MIN = 1000;
/** Maximum delay before retrying an HTTP server that is not a hearsay peer. */
const BACKOFF_MS_MAX = 600_000;

const LOCAL_HOST = /^(localhost|127\..*|\[::1\])$/;

const SENT = Promise.resolve();

export class PostMedium implements DatagramMedium {
  readonly self: RobotId;
  readonly address: string;
  readonly isLocal: boolean;
  readonly #agents: { readonly http: HttpAgent; readonly https: HttpsAgent };
  readonly #routes = new Routes();
  readonly #outboxes = new Map<string, Outbox>();
  /** Per-address backoff state for HTTP servers that turned out not to be hearsay peers. */
  readonly #backoffs = new Map<string, { readonly pauseMs: number; readonly endMs: number }>();
  /** The response currently being built, and the requester's address. */
  #reply: { readonly address: string; readonly datagrams: Uint8Array[] } | undefined;
  #handlers: TransportHandlers | undefined;
  #isClosed = false;

  /**
   * @param address Advertised address, in a format accepted by {@linkcode urlOf}.
   * @param ca CA certificates to trust instead of the defaults.
   */
  constructor(self: RobotId, address: string, ca?: string) {
    this.self = self;
    this.address = urlOf(address);
    this.isLocal = LOCAL_HOST.test(new URL(this.address).hostname);
    this.#agents = {
      http: new HttpAgent({ keepAlive: true }),
      https: new HttpsAgent({ keepAlive: true, ...(ca !== undefined && { ca }) }),
    };
  }

  /** Whether the medium has been started and not yet closed. */
  get isOpen(): boolean {
    return this.#handlers !== undefined;
  }

  route(id: RobotId, address: string): void {
    this.#routes.set(id, address);
  }

  removeRoute(id: RobotId): void {
    const address = this.#routes.of(id);
    this.#routes.delete(id);
    this.#outboxes.delete(address);
    this.#backoffs.delete(address);
  }

  resolve(address: string, use: (known: string) => void): void {
    use(urlOf(address, this.address));
  }

  start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    return SENT;
  }

  send(to: RobotId, datagram: Uint8Array): Promise<void> {
    const address = this.#routes.of(to);
    if (address !== this.#reply?.address) return this.#outboxOf(address).add(datagram, undefined);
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

  /** Does nothing: this medium never redelivers datagrams. */
  discard(): Promise<void> {
    return SENT;
  }

  async close(): Promise<void> {
    this.#handlers = undefined;
    const sent = Promise.all([...this.#outboxes.values()].map((outbox) => outbox.close()));
    await Promise.race([sent, sleep(LINGER_MS)]);
    this.#isClosed = true;
    this.#agents.http.destroy();
    this.#agents.https.destroy();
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
    const outbox = new Outbox({
      entryMessagesMax: Infinity,
      entryBytesMax: Infinity,
      deliver: (batch) => this.#post(address, batch).catch(() => {}),
      lost: () => {},
    });
    this.#outboxes.set(address, outbox);
    return outbox;
  }

  async #post(address: string, { entries }: OutboxBatch): Promise<void> {
    const { pauseMs, endMs } = this.#backoffs.get(address) ?? { pauseMs: BACKOFF_MS_MIN, endMs: 0 };
    if (this.#isClosed || monotonicNowMs() < endMs) return;
    const body = pack(entries.flatMap(({ messages }) => messages));
    const isSecure = address.startsWith("https:");
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const request = (isSecure ? requestHttps : requestHttp)(address, {
      method: "POST",
      agent: isSecure ? this.#agents.https : this.#agents.http,
      headers: {
        "content-type": CONTENT_TYPE,
        "content-length": body.length,
        [ADDRESS_HEADER]: this.address,
      },
      signal,
    });
    // Prevent an unhandled "error" event if the request fails after the response has started.
    request.on("error", () => {});
    request.end(body);
    // A protocol upgrade ends the request without a response or error event. Pass the abort signal
    // so that this wait cannot hang.
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    const reply = await readBody(response);
    const from = response.headers[ADDRESS_HEADER];
    if (from !== undefined) this.#backoffs.delete(address);
    // Do not back off on 5xx, which may only mean that the peer is still starting.
    else if (response.statusCode! < 500)
      this.#backoffs.set(address, {
        pauseMs: Math.min(BACKOFF_MS_MAX, 2 * pauseMs),
        endMs: monotonicNowMs() + pauseMs,
      });
    if (response.statusCode !== 200 || reply === undefined) return;
    this.#deliver(unpack(reply) ?? [], typeof from === "string" ? urlOf(from) : address);
  }
}

/**
 * Normalizes `host:port` or an HTTP(S) URL to a canonical URL.
 *
 * @param base Supplies the scheme and path if the address omits them.
 * @throws InvalidValueError if the address is malformed or too long.
 */
export function urlOf(address: string, base = "http://localhost/gossip"): string {
  const { protocol, pathname } = new URL(base);
  const text = /^https?:\/\//.test(address) ? address : `${protocol}//${address}`;
  if (!URL.canParse(text) || address.length > ADDRESS_LENGTH_MAX)
    throw new InvalidValueError(
      `address must be host:port or an HTTP URL, got ${JSON.stringify(address.slice(0, ADDRESS_LENGTH_MAX))}`,
    );
  const url = new URL(text);
  if (url.pathname === "/") url.pathname = pathname;
  return url.href;
}
