/**
 * Requests of HTTP as a medium for datagrams. What is sent to one address while two requests are on their way
 * there leaves together in the next one. Answers carry datagrams, too. A request that fails has lost its own.
 *
 * @module
 */
import { once } from "node:events";
import { Agent as HttpAgent, type IncomingMessage, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import type { RobotId } from "../../engine/ids.ts";
import { monotonicNowMs } from "../../platform/clock.ts";
import { sleep } from "../../platform/deadline.ts";
import type { DatagramMedium } from "../datagrams/datagram_transport.ts";
import { Routes } from "../datagrams/routes.ts";
import { Outbox, type OutboxBatch } from "../redis/outbox.ts";
import type { TransportHandlers } from "../transport.ts";
import { ADDRESS_HEADER, CONTENT_TYPE, pack, readBody, unpack } from "./body.ts";

/** A server that does not answer for so long has stopped, or a new connection will reach it sooner. */
const REQUEST_MS_MAX = 1000;

/** How long the last requests may take after the end. */
const LINGER_MS = 250;

/** Addresses that something waits for: more than there are peers. */
const OUTBOXES_MAX = 10_000;

/** The longest address that anybody has: members pass it on with all news. */
const ADDRESS_LENGTH_MAX = 256;

/**
 * A server that answers, but as no peer does, is left alone for so long, and twice as long each time. It may become
 * one, or lies behind somebody who could not reach it.
 */
const STRANGE_MS_MIN = 1000;
const STRANGE_MS_MAX = 600_000;

const LOCAL_HOST = /^(localhost|127\..*|\[::1\])$/;

const SENT = Promise.resolve();

export class PostMedium implements DatagramMedium {
  readonly self: RobotId;
  readonly address: string;
  readonly isLocal: boolean;
  readonly #agents: { readonly http: HttpAgent; readonly https: HttpsAgent };
  readonly #routes = new Routes();
  readonly #outboxes = new Map<string, Outbox>();
  /** Servers that speak something else, by address. */
  readonly #strange = new Map<string, { readonly pauseMs: number; readonly endMs: number }>();
  /** The answer that is being made, and where it goes. */
  #answer: { readonly address: string; readonly datagrams: Uint8Array[] } | undefined;
  #handlers: TransportHandlers | undefined;
  #isClosed = false;

  /**
   * @param address As {@linkcode urlOf} takes it.
   * @param ca Certificates to trust instead of the usual ones.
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

  /** Whether it delivers what comes. */
  get isOpen(): boolean {
    return this.#handlers !== undefined;
  }

  route(id: RobotId, address: string): void {
    this.#routes.set(id, address);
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
    if (address !== this.#answer?.address) return this.#outboxOf(address).add(datagram, undefined);
    this.#answer.datagrams.push(datagram);
    return SENT;
  }

  /**
   * Delivers the datagrams of a request from `address`.
   *
   * @param flush Sends what else should go with the answer.
   * @returns The answer: what is sent to that address meanwhile. Nobody has proved to be there, so to send it
   * by a request could harm others.
   */
  answer(datagrams: readonly Uint8Array[], address: string, flush: () => void): Uint8Array[] {
    const answer = { address, datagrams: [] };
    this.#answer = answer;
    this.#strange.delete(address);
    try {
      this.#deliver(datagrams, address);
      flush();
    } finally {
      this.#answer = undefined;
    }
    return answer.datagrams;
  }

  /** Nothing is ever delivered again. */
  forget(): Promise<void> {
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
      this.#strange.clear();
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
    const { pauseMs, endMs } = this.#strange.get(address) ?? { pauseMs: STRANGE_MS_MIN, endMs: 0 };
    if (this.#isClosed || monotonicNowMs() < endMs) return;
    const body = pack(entries.flatMap(({ messages }) => messages));
    const isSecure = address.startsWith("https:");
    const signal = AbortSignal.timeout(REQUEST_MS_MAX);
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
    // Also after the answer has begun.
    request.on("error", () => {});
    request.end(body);
    // A server that changes the protocol ends the request without an error.
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    const answer = await readBody(response);
    const from = response.headers[ADDRESS_HEADER];
    if (from !== undefined) this.#strange.delete(address);
    // Others say that a server is not there yet.
    else if (response.statusCode! < 500)
      this.#strange.set(address, {
        pauseMs: Math.min(STRANGE_MS_MAX, 2 * pauseMs),
        endMs: monotonicNowMs() + pauseMs,
      });
    if (response.statusCode !== 200 || answer === undefined) return;
    this.#deliver(unpack(answer) ?? [], typeof from === "string" ? urlOf(from) : address);
  }
}

/**
 * The one way to write an address, which may be `host:port` or a URL of HTTP.
 *
 * @param like Where protocol and path are taken from when they are missing.
 * @throws RangeError for anything else.
 */
export function urlOf(address: string, like = "http://localhost/gossip"): string {
  const { protocol, pathname } = new URL(like);
  const text = /^https?:\/\//.test(address) ? address : `${protocol}//${address}`;
  if (!URL.canParse(text) || address.length > ADDRESS_LENGTH_MAX)
    throw new RangeError(
      `an address must be host:port or a URL of HTTP: got ${JSON.stringify(address.slice(0, ADDRESS_LENGTH_MAX))}`,
    );
  const url = new URL(text);
  if (url.pathname === "/") url.pathname = pathname;
  return url.href;
}
