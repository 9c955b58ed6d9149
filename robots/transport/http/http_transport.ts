/**
 * A transport that mounts on an existing HTTP server and exchanges messages through POST requests.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { robotId } from "../../engine/ids.ts";
import {
  DatagramTransport,
  type DatagramTransportOptions,
} from "../datagrams/datagram_transport.ts";
import type { Link } from "../datagrams/link.ts";
import { ADDRESS_HEADER, CONTENT_TYPE, pack, readBody, unpack } from "./body.ts";
import { PostMedium, urlOf } from "./post_medium.ts";

export { CONTENT_TYPE } from "./body.ts";
export type { PeerInfo } from "../datagrams/endpoint.ts";
export { KeyRequiredError } from "../datagrams/datagram_transport.ts";
export { InvalidValueError } from "../../errors.ts";
export { TransportClosedError } from "../transport.ts";

/**
 * Minimum retransmission timeout. It is higher than for UDP because an HTTP request is more
 * expensive than a datagram.
 */
const TIMEOUT_MS_MIN = 100;

/** Options for {@linkcode HttpTransport}. */
export interface HttpTransportOptions extends DatagramTransportOptions {
  /** The local node ID: 1 to 64 letters, digits, `_`, `.` or `-`. */
  readonly self: string;
  /**
   * Advertised address of this server, as `host:port` or a URL. The path defaults to `/gossip`.
   * Peer addresses that omit the scheme or path inherit them from this address.
   */
  readonly address: string;
  /** CA certificates (PEM) for verifying peers. @default Node's trusted CAs */
  readonly ca?: string;
}

interface GossipRequest {
  readonly method: string | undefined;
  readonly header: (name: string) => unknown;
  readonly chunks: AsyncIterable<Uint8Array>;
}

interface GossipResponse {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Uint8Array<ArrayBuffer>;
}

/**
 * A transport over HTTP. The server must route requests for the transport's path to `listener` or
 * `handle`.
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
  /** Links that have received datagrams from the current HTTP request. */
  #activeLinks: Set<Link> | undefined;

  /**
   * Creates the transport. It does not listen on a port itself.
   *
   * @throws InvalidValueError if the ID, address or a key is invalid.
   * @throws KeyRequiredError if the address is not loopback and neither `keys` nor `insecure` is
   *   set.
   */
  constructor(options: HttpTransportOptions) {
    const { self, address, ca, retry } = options;
    const medium = new PostMedium(robotId(self), address, ca);
    super(medium, { ...options, retry: { timeoutMsMin: TIMEOUT_MS_MIN, ...retry } });
    this.#medium = medium;
  }

  /** Handles a gossip request on a server that uses the Fetch API, such as Hono. */
  async handle(request: Request): Promise<Response> {
    const { status, headers, body } = await this.#respond({
      method: request.method,
      header: (name) => request.headers.get(name),
      chunks: request.body ?? new Blob().stream(),
    });
    return new Response(body, { status, headers });
  }

  /** Request listener for servers built on `node:http`, such as Express. */
  readonly listener = (request: IncomingMessage, response: ServerResponse): void => {
    void this.#serve(request, response);
  };

  protected override receive(datagram: Uint8Array, address: string): Link | undefined {
    const link = super.receive(datagram, address);
    if (link !== undefined) this.#activeLinks?.add(link);
    return link;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, headers, body } = await this.#respond({
      method: request.method,
      header: (name) => request.headers[name],
      chunks: request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>,
    });
    response.writeHead(status, headers).end(body);
  }

  async #respond({ method, header, chunks }: GossipRequest): Promise<GossipResponse> {
    if (method !== "POST") return errorResponse(405, "only POST is allowed", { allow: "POST" });
    if (header("content-type") !== CONTENT_TYPE)
      return errorResponse(415, `content type must be ${CONTENT_TYPE}`);
    if (!this.#medium.isOpen) return errorResponse(503, "transport is not running");
    const address = addressOf(header(ADDRESS_HEADER));
    const body = await readBody(chunks).catch(() => new Uint8Array(1));
    if (body === undefined)
      return errorResponse(413, "request body is too large", { connection: "close" });
    const datagrams = unpack(body);
    if (address === undefined || datagrams === undefined)
      return errorResponse(400, "malformed request body or address header");
    const activeLinks = new Set<Link>();
    this.#activeLinks = activeLinks;
    const replies = this.#medium.respond(datagrams, address, () => {
      for (const link of activeLinks) link.flush();
    });
    this.#activeLinks = undefined;
    return {
      status: 200,
      headers: { "content-type": CONTENT_TYPE, [ADDRESS_HEADER]: this.address },
      body: pack(replies),
    };
  }
}

function errorResponse(
  status: number,
  reason: string,
  headers: Record<string, string> = {},
): GossipResponse {
  const body = new TextEncoder().encode(`${reason}\n`);
  return { status, headers: { "content-type": "text/plain", ...headers }, body };
}

function addressOf(header: unknown): string | undefined {
  try {
    return typeof header === "string" ? urlOf(header) : undefined;
  } catch {
    return undefined;
  }
}
