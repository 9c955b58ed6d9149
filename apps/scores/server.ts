/**
 * A `hearsay scores` node: serves the HTTP API and mesh traffic on one port.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, isIPv6 } from "node:net";
import { hostname } from "node:os";
import { rootCertificates } from "node:tls";
import { getRequestListener } from "@hono/node-server";
import { Mesh } from "../../robots/mesh/mesh.ts";
import { reachableHost } from "../../robots/platform/reachable_host.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { CONTENT_TYPE } from "../../robots/transport/http/http_transport.ts";
import type { Transport } from "../../robots/transport/transport.ts";
import { ProbingHttpTransport } from "./readiness.ts";
import { ScoresService, type ScoresServiceOptions } from "./service.ts";
import { warnOnConfigMismatch } from "./config_mismatch.ts";

export interface ScoresOptions extends ScoresServiceOptions {
  /** Unique node name. @default hostname and port */
  readonly id?: string;
  /** Address to listen on; empty for all interfaces. */
  readonly host: string;
  /** Port to listen on; 0 picks a free port. */
  readonly port: number;
  /**
   * Address that peers connect to, as `host:port`.
   *
   * @default derived from the `host` option or from one of this machine's addresses
   */
  readonly advertise?: string;
  /** Anti-entropy interval in milliseconds. */
  readonly intervalMs: number;
  /** Number of peers to which each change is pushed. @default 4 */
  readonly fanout?: number;
  /** Wraps the datagram transport, for example to inject faults. */
  readonly through?: (datagrams: Transport) => Transport;
  /** Certificate and key (PEM), for HTTPS. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

type Listener = (request: IncomingMessage, response: ServerResponse) => void;

/** Maximum length of a node's base name. Leaves room for a port or random suffix. */
const NAME_CHARACTERS_MAX = 58;

/**
 * Shutdown timeout for replicating pending writes. It fits within Docker's 10-second stop grace
 * period.
 */
const DRAIN_TIMEOUT_MS = 7000;

export class ScoresServer {
  readonly url: string;
  readonly #options: ScoresOptions;
  readonly #server: Server;
  #listener: Listener = respondUnavailable;
  #parts!: { readonly mesh: Mesh; readonly service: ScoresService };
  /** Resolves when the node has started, or has restarted after a name conflict. */
  #started: Promise<void>;

  private constructor(url: string, id: string, server: Server, options: ScoresOptions) {
    this.url = url;
    this.#options = options;
    this.#server = server;
    server.on("request", (request, response) => this.#listener(request, response));
    this.#started = this.#start(id);
  }

  /**
   * Starts a node.
   *
   * @throws UserError if the address is unavailable or the certificate is invalid.
   */
  static async open(options: ScoresOptions): Promise<ScoresServer> {
    const { host, tls } = options;
    const server = tls === undefined ? createServer() : secureServer(tls);
    const port = await listen(server, host, options.port);
    const publicHost = reachableHost(host || "0.0.0.0");
    const address =
      options.advertise ?? `${isIPv6(publicHost) ? `[${publicHost}]` : publicHost}:${port}`;
    const url = `http${tls === undefined ? "" : "s"}://${address}/`;
    const node = new ScoresServer(url, options.id ?? defaultName(port), server, options);
    await node.#started;
    return node;
  }

  get mesh(): Mesh {
    return this.#parts.mesh;
  }

  /**
   * Opens the mesh node with the given ID.
   *
   * @param previous When restarting after a name conflict, the old mesh whose data is carried over.
   */
  async #start(id: string, previous?: Mesh): Promise<void> {
    const { peers, intervalMs, fanout, dir, keys = [], tls, through, warn } = this.#options;
    const transport = new ProbingHttpTransport({
      self: id,
      address: this.url,
      keys,
      insecure: true,
      ...(through && { through }),
      // Trust the local certificate so that nodes can share a self-signed one.
      ...(tls && { ca: [...rootCertificates, tls.cert].join("\n") }),
    });
    const mesh = await Mesh.open(
      {
        id,
        transport,
        peers,
        syncIntervalMs: intervalMs,
        ...(dir !== undefined && { dir }),
        ...(fanout !== undefined && { fanout }),
      },
      previous,
    );
    mesh.on("nameConflict", () => (this.#started = this.#rename()));
    if (warn !== undefined)
      warnOnConfigMismatch(mesh, this.#options.merge ?? "last", peers.length > 0, warn);
    const service = new ScoresService(mesh, transport.address, this.#options);
    this.#parts = { mesh, service };
    const serveClient = getRequestListener(service.fetch);
    this.#listener = (request, response) => {
      if (request.headers["content-type"] === CONTENT_TYPE) transport.listener(request, response);
      else void serveClient(request, response);
    };
  }

  /**
   * Restarts the node under a new name after a name conflict. Exiting would lose acknowledged
   * writes.
   */
  async #rename(): Promise<void> {
    const { mesh, service } = this.#parts;
    this.#listener = respondUnavailable;
    service.close();
    this.#server.closeAllConnections();
    await mesh.close();
    const id = `${mesh.id.slice(0, NAME_CHARACTERS_MAX)}-${randomBytes(2).toString("hex")}`;
    this.#options.warn?.(`node name ${mesh.id} is already in use; continuing as ${id}`);
    await this.#start(id, mesh);
  }

  /** Handles a client request in-process, without a socket. */
  async handle(request: Request): Promise<Response> {
    return this.#parts.service.fetch(request);
  }

  async close(): Promise<void> {
    await this.#started;
    const { mesh, service } = this.#parts;
    service.close();
    // Continue the shutdown if no peer responds in time or a name conflict closes the mesh.
    await mesh.drain({ signal: AbortSignal.timeout(DRAIN_TIMEOUT_MS) }).catch(() => {});
    await this.#started;
    // A name conflict restarted the node while it was shutting down, so close the new mesh too.
    if (mesh !== this.mesh) return this.close();
    try {
      await mesh.close();
    } catch (error) {
      throw new UserError(`cannot persist pending writes: ${(error as Error).message}`);
    } finally {
      const closed = once(this.#server, "close");
      this.#server.close();
      this.#server.closeAllConnections();
      await closed;
    }
  }
}

/** Responds with 503 while the node is starting. */
function respondUnavailable(_: IncomingMessage, response: ServerResponse): void {
  response.writeHead(503, { "retry-after": "1" }).end();
}

function secureServer(tls: NonNullable<ScoresOptions["tls"]>): Server {
  try {
    return createSecureServer(tls);
  } catch (error) {
    throw new UserError(
      `cannot serve HTTPS: certificate and key must be a matching PEM pair (${(error as Error).message})`,
      2,
    );
  }
}

async function listen(server: Server, host: string, port: number): Promise<number> {
  try {
    await once(host === "" ? server.listen(port) : server.listen(port, host), "listening");
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === "EADDRINUSE" ? "address already in use" : message;
    throw new UserError(`cannot listen on ${host}:${port}: ${reason}`);
  }
  return (server.address() as AddressInfo).port;
}

/** Derives a unique node name from the hostname and port. */
function defaultName(port: number): string {
  const machine = hostname()
    .replaceAll(/[^\w.-]/g, "")
    .slice(0, NAME_CHARACTERS_MAX);
  return `${machine || "node"}-${port}`;
}
