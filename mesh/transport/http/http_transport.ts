/**
 * A transport that mounts on an existing HTTP server and exchanges messages through POST requests.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { InvalidValueError } from "../../../lib/errors.ts";
import { nodeId } from "../../../lib/ids.ts";
import { HostCheck } from "../../../lib/platform/host_check.ts";
import { checkArray, checkOptionTypes, checkString } from "../../base/values.ts";
import { checkKeysAndRetry } from "../check_options.ts";
import {
  DatagramTransport,
  type DatagramTransportOptions,
} from "../datagrams/datagram_transport.ts";
import type { Link } from "../datagrams/link.ts";
import {
  RequestAdmission,
  type Refusal,
  REFUSAL_HEADER,
  rejectionFor,
  type RequestHead,
} from "./admission.ts";
import { ADDRESS_HEADER, CONTENT_TYPE, pack, readBody, unpack } from "./body.ts";
import { GossipClient } from "./gossip_client.ts";
import { connectHostOf, tryUrlOf, urlOf } from "./gossip_url.ts";
import { PostMedium } from "./post_medium.ts";
import { coversBody, gossipHeaders, SIGNATURE_HEADER } from "./signature.ts";

export { CONTENT_TYPE } from "./body.ts";
export { connectHostOf, urlOf } from "./gossip_url.ts";
export type { PeerInfo } from "../datagrams/endpoint.ts";
export { KeyRequiredError, UserKeyError } from "../datagrams/initial_keys.ts";
export { InvalidTypeError, InvalidValueError } from "../../../lib/errors.ts";
export { TransportClosedError } from "../../../lib/transport/transport.ts";

/**
 * Minimum retransmission timeout. It is higher than for UDP because an HTTP request is more
 * expensive than a datagram.
 */
const TIMEOUT_MS_MIN = 100;

/**
 * Number of handshake or invalid datagrams after which the rest of a request is dropped. A peer
 * sends only a few, and each may cost a key exchange.
 */
const UNVERIFIED_DATAGRAMS_MAX = 32;

/** Options for {@linkcode HttpTransport}. */
export interface HttpTransportOptions extends DatagramTransportOptions {
  /** The local node ID: 1 to 64 letters, digits, `_`, `.` or `-`. */
  readonly self: string;
  /**
   * Advertised address of this server, as `host:port` or a URL. The path defaults to `/gossip`.
   * Peer addresses that omit the scheme or path inherit them from this address.
   *
   * Pass a function if the address can change. It is called for every request.
   */
  readonly address: string | (() => string);
  /** CA certificates (PEM) for verifying peers. @default Node's trusted CAs */
  readonly ca?: string;
  /**
   * Names to accept in the Host header besides IP addresses, `localhost` and the advertised name.
   * `.example.com` includes subdomains, and `*` allows any name.
   *
   * @default ["*"], because a web page cannot sign requests; [] if `insecure` turns signing off
   */
  readonly allowedHosts?: readonly string[];
}

interface GossipRequest extends RequestHead {
  readonly method: string | undefined;
  readonly chunks: AsyncIterable<Uint8Array>;
}

interface GossipResponse {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Uint8Array<ArrayBuffer>;
}

/**
 * A transport over HTTP. The server must route requests for the transport's path to `listener` or
 * `handle`. Without `keys` or `insecure`, it accepts only this user's nodes on this machine.
 *
 * @example
 * ```ts
 * import { once } from "node:events";
 * import { createServer } from "node:http";
 * import type { AddressInfo } from "node:net";
 * import { HttpTransport } from "./http_transport.ts";
 * const server = createServer((request, response) =>
 *   (request.url === "/a" ? a : b).listener(request, response),
 * );
 * await once(server.listen(0, "127.0.0.1"), "listening");
 * const { port } = server.address() as AddressInfo;
 * const a = new HttpTransport({ self: "a", address: `127.0.0.1:${port}/a` });
 * const b = new HttpTransport({ self: "b", address: `127.0.0.1:${port}/b` });
 * const handlers = { malformed() {}, lost() {} };
 * await a.start({ ...handlers, message() {} });
 * await b.start({
 *   ...handlers,
 *   message: async (bytes, from) => {
 *     console.log(from, new TextDecoder().decode(bytes)); // a hello
 *     await Promise.all([a.close(), b.close()]);
 *     server.close();
 *   },
 * });
 * a.setAddress(b.self, b.address);
 * await a.send(b.self, new TextEncoder().encode("hello"));
 * ```
 */
export class HttpTransport extends DatagramTransport {
  readonly #medium: PostMedium;
  readonly #admission: RequestAdmission;
  /**
   * State of the request whose datagrams are being delivered: the links that have received an
   * authentic datagram, and the number of datagrams that were handshakes or invalid.
   */
  #delivery: { readonly links: Set<Link>; unverified: number } | undefined;

  /**
   * Creates the transport. It does not listen on a port itself.
   *
   * @throws InvalidTypeError if an option has the wrong type.
   * @throws InvalidValueError if an option is unknown, or the ID, address or a key is invalid.
   * @throws KeyRequiredError if the address is not loopback and neither `keys` nor `insecure` is
   *   set.
   * @throws UserKeyError if the user's key is needed, and its file is corrupt or not private.
   */
  constructor(options: HttpTransportOptions) {
    checkOptions(options);
    const { self, address, ca, platform, retry, allowedHosts } = options;
    const currentUrl = followUrl(address);
    const client = new GossipClient({
      get address() {
        return currentUrl();
      },
      ca,
      platform,
      keys: () => this.keyring.all,
      onRejected: (rejection) => {
        if (this.#medium.isOpen) this.reportRejection(rejection);
      },
    });
    const medium = new PostMedium(nodeId(self), client, typeof address === "string");
    super(medium, { ...options, retry: { timeoutMsMin: TIMEOUT_MS_MIN, ...retry } });
    this.#medium = medium;
    const names = allowedHosts ?? (this.keyring.first.isEncrypted ? ["*"] : []);
    const hostCheck = new HostCheck(connectHostOf(this.address), names);
    this.#admission = new RequestAdmission(this.keyring, hostCheck);
  }

  /**
   * Handles a gossip request on a server that uses the Fetch API, such as Hono.
   *
   * @param remoteAddress The caller's IP address, which the log shows if the request is refused.
   */
  async handle(request: Request, remoteAddress?: string): Promise<Response> {
    const { status, headers, body } = await this.#respond({
      method: request.method,
      remoteAddress,
      header: (name) => request.headers.get(name) ?? undefined,
      chunks: request.body ?? new Blob().stream(),
    });
    return new Response(body, { status, headers });
  }

  /** Request listener for servers built on `node:http`, such as Express. */
  readonly listener = (request: IncomingMessage, response: ServerResponse): void => {
    void this.#serve(request, response);
  };

  /**
   * Validates the address of a seed without using the network.
   *
   * @throws InvalidValueError if it is malformed, can never be reached, or is `"workers"`.
   */
  override checkAddress(address: string): void {
    if (address === "workers")
      throw new InvalidValueError(
        'cannot find "workers" over HTTP: list their addresses, or write "workers:80" for a host of that name',
      );
    super.checkAddress(address);
  }

  protected override receive(datagram: Uint8Array, address: string): Link | undefined {
    const delivery = this.#delivery;
    if (delivery === undefined) return super.receive(datagram, address);
    if (delivery.unverified === UNVERIFIED_DATAGRAMS_MAX) return undefined;
    const link = super.receive(datagram, address);
    if (link === undefined) delivery.unverified += 1;
    else delivery.links.add(link);
    return link;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, headers, body } = await this.#respond({
      method: request.method,
      remoteAddress: request.socket.remoteAddress,
      header: (name) => request.headers[name]?.toString(),
      chunks: request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>,
    });
    // Omitting the date keeps a refusal smaller than the request that caused it.
    response.sendDate = false;
    response.writeHead(status, headers).end(body);
  }

  async #respond(request: GossipRequest): Promise<GossipResponse> {
    const { method, header, chunks } = request;
    if (method !== "POST") return errorResponse(405, "only POST is allowed", { allow: "POST" });
    if (header("content-type") !== CONTENT_TYPE)
      return errorResponse(415, `content type must be ${CONTENT_TYPE}`);
    // Close the connection. Peers keep retrying a node that has left, and their requests on a
    // kept-alive connection would prevent its process from exiting.
    if (!this.#medium.isOpen)
      return errorResponse(503, "transport is not running", { connection: "close" });
    const sender = tryUrlOf(header(ADDRESS_HEADER));
    if (sender === undefined) return errorResponse(400, "malformed address header");
    const refusal = this.#admission.check(request, sender);
    if (refusal !== undefined) return this.#refuse(request, refusal);
    const body = await readBody(chunks).catch(() => new Uint8Array(1));
    if (body === undefined)
      return errorResponse(413, "request body is too large", { connection: "close" });
    const signature = header(SIGNATURE_HEADER);
    if (signature !== undefined && !coversBody(signature, body))
      return errorResponse(400, "body does not match the signature");
    const datagrams = unpack(body);
    if (datagrams === undefined) return errorResponse(400, "malformed request body");
    const reply = pack(this.#deliver(datagrams, sender));
    return {
      status: 200,
      headers: gossipHeaders(this.keyring.all, this.address, reply),
      body: reply,
    };
  }

  /** Delivers the datagrams of one request and returns the replies. */
  #deliver(datagrams: readonly Uint8Array[], sender: string): Uint8Array[] {
    const links = new Set<Link>();
    this.#delivery = { links, unverified: 0 };
    try {
      return this.#medium.respond(datagrams, sender, () => {
        for (const link of links) link.flush();
      });
    } finally {
      this.#delivery = undefined;
    }
  }

  #refuse({ remoteAddress = "unknown" }: RequestHead, refusal: Refusal): GossipResponse {
    this.reportRejection({ address: remoteAddress, ...rejectionFor(refusal)! });
    const headers = { [REFUSAL_HEADER]: refusal, "content-length": "0" };
    return { status: 403, headers, body: new Uint8Array() };
  }
}

function checkOptions(options: HttpTransportOptions): void {
  checkOptionTypes(options ?? null, {
    self: "string",
    address: "any",
    keys: "any",
    cluster: "string",
    insecure: "boolean",
    ca: "string",
    allowedHosts: "any",
    retry: "any",
    generation: "string",
    through: "any",
    platform: "any",
  } as const satisfies Record<keyof HttpTransportOptions, string>);
  const { self, address, allowedHosts = [] } = options;
  checkString("self", self);
  if (typeof address !== "function") checkString("address", address);
  checkArray(
    "allowedHosts must be an array of strings",
    allowedHosts,
    (name) => typeof name === "string",
  );
  checkKeysAndRetry(options);
}

function followUrl(address: HttpTransportOptions["address"]): () => string {
  if (typeof address === "function") return () => urlOf(address());
  const url = urlOf(address);
  return () => url;
}

function errorResponse(
  status: number,
  reason: string,
  headers: Record<string, string> = {},
): GossipResponse {
  const body = new TextEncoder().encode(`${reason}\n`);
  return { status, headers: { "content-type": "text/plain", ...headers }, body };
}
