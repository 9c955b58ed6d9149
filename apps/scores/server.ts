/**
 * A `hearsay scores` node: serves the HTTP API and mesh traffic on one port.
 *
 * @module
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, isIPv6 } from "node:net";
import { hostname } from "node:os";
import { rootCertificates } from "node:tls";
import { getRequestListener } from "@hono/node-server";
import { InvalidValueError } from "../../lib/errors.ts";
import { Mesh, type MeshLogger } from "../../mesh/mod.ts";
import { HOST_NOT_ALLOWED, HostCheck, isLoopback } from "../../lib/platform/host_check.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { followReachableHost, isWildcard } from "../../lib/platform/reachable_host.ts";
import { listenExitCode, usageError, UserError } from "../../lib/platform/user_error.ts";
import { connectHostOf, CONTENT_TYPE, urlOf } from "../../mesh/transport/http/http_transport.ts";
import type { Transport } from "../../lib/transport/transport.ts";
import { Connections } from "./connections.ts";
import { handleCors } from "./cors.ts";
import { respondMalformed } from "./malformed_request.ts";
import { ProbingHttpTransport } from "./probing_transport.ts";
import { gossipDisabledReasonOf, ScoresService, type ScoresServiceOptions } from "./service.ts";
import { warnOnConfigMismatch } from "./config_mismatch.ts";
import { READ_ONLY } from "./write_guard.ts";

export interface ScoresOptions extends Omit<ScoresServiceOptions, "isReadOnly"> {
  /** Unique node name. @default derived from the hostname and the advertised address */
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
  /** Names to accept in the Host header, besides those in `host`, `advertise` and `peers`. */
  readonly allowedHosts?: readonly string[];
  /** Receives the mesh's log events, such as the reason why a seed cannot be joined. */
  readonly logger?: MeshLogger;
  /**
   * Lets every client write without a token, even on an address that other machines can reach.
   * Without `keys`, anyone can also join the cluster.
   *
   * @default false
   */
  readonly insecure?: boolean;
  /** Number of nodes that a cold start needs. @default every seed must respond */
  readonly bootstrapExpect?: number;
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

/** Maximum length of a node's base name. Leaves room for a suffix. */
const NAME_CHARACTERS_MAX = 55;

/**
 * Shutdown timeout for replicating pending writes. It fits within Docker's 10-second stop grace
 * period, unless clients were slow to leave, in which case replication has had that time as well.
 */
const DRAIN_TIMEOUT_MS = 7000;

/** How long the advertised URL is cached. Listing the machine's addresses is a slow system call. */
const URL_CACHE_MS = 1000;

export class ScoresServer {
  readonly #currentUrl: () => string;
  readonly #options: ScoresOptions;
  readonly #server: Server;
  readonly #connections: Connections;
  #listener: Listener = respondUnavailable;
  #parts!: { readonly mesh: Mesh; readonly service: ScoresService };
  /** Resolves when the node has started, or has restarted after a name conflict. */
  #started: Promise<void>;

  private constructor(
    currentUrl: () => string,
    id: string,
    server: Server,
    options: ScoresOptions,
  ) {
    this.#currentUrl = currentUrl;
    this.#options = options;
    this.#server = server;
    this.#connections = new Connections(server);
    server.on("request", (request, response) => {
      if (!handleCors(options.cors ?? [], request, response)) this.#listener(request, response);
    });
    server.on("clientError", respondMalformed);
    this.#started = this.#start(id);
  }

  /**
   * Starts a node.
   *
   * @throws UserError if the address is unavailable or needs a key, or an option is invalid.
   */
  static async open(options: ScoresOptions): Promise<ScoresServer> {
    const { host, advertise, keys = [], tls } = options;
    if (isExposedWithoutToken(options) && keys.length === 0)
      throw usageError(
        `cannot serve on ${isLoopback(host) ? advertise : `${host}:${options.port}`} without --token-file or --key-file: the address is reachable from other machines; to let anyone change the scores, pass --insecure`,
      );
    const server = tls === undefined ? createServer() : secureServer(tls);
    const port = await listen(server, host, options.port);
    const currentUrl = followAdvertisedUrl(port, options);
    const node = new ScoresServer(
      currentUrl,
      options.id ?? defaultName(currentUrl()),
      server,
      options,
    );
    try {
      await node.#started;
    } catch (error) {
      await node.#stopListening();
      throw error instanceof InvalidValueError ? new UserError(error.message, 2) : error;
    }
    return node;
  }

  /** The advertised URL. With a wildcard host, it follows the machine's addresses. */
  get url(): string {
    return this.#currentUrl();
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
    const { host, peers, bootstrapExpect, intervalMs, fanout, dir, logger, warn } = this.#options;
    const transport = createTransport(id, this.#currentUrl, this.#options);
    const mesh = await Mesh.open(
      {
        id,
        transport,
        peers,
        syncIntervalMs: intervalMs,
        ...(bootstrapExpect !== undefined && { bootstrapExpect }),
        ...(dir !== undefined && { dir }),
        ...(fanout !== undefined && { fanout }),
        ...(logger !== undefined && { logger }),
      },
      previous,
    );
    const stopProbing = (): void => transport.stopProbing();
    mesh.joined().then(stopProbing, stopProbing);
    mesh.on("nameConflict", () => (this.#started = this.#rename()));
    if (warn !== undefined) warnOnConfigMismatch(mesh, this.#options.merge ?? "last", warn);
    const isReadOnly = isExposedWithoutToken(this.#options);
    if (isReadOnly) warn?.(READ_ONLY);
    const service = new ScoresService(mesh, transport.address, { ...this.#options, isReadOnly });
    this.#parts = { mesh, service };
    const serveClient = getRequestListener(service.fetch);
    const hostCheck = new HostCheck(host, hostNamesOf(this.url, this.#options));
    this.#listener = (request, response) => {
      if (request.headers["content-type"] === CONTENT_TYPE) transport.listener(request, response);
      else if (hostCheck.allows(request.headers.host)) void serveClient(request, response);
      else respondHostNotAllowed(response);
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

  /**
   * Fails the health check, and keeps serving for a few seconds at most, until the clients have
   * closed their connections. Call it before {@linkcode close} if other nodes take the clients over.
   */
  async drainClients(): Promise<void> {
    await this.#started;
    this.#parts.service.leave();
    await this.#connections.drainClients();
  }

  async close(): Promise<void> {
    await this.#started;
    const { mesh, service } = this.#parts;
    service.close();
    // Continue the shutdown if no peer responds in time or a name conflict closes the mesh.
    const signal = AbortSignal.timeout(DRAIN_TIMEOUT_MS);
    const result = await mesh.drain({ signal }).catch(() => undefined);
    const { dir, warn } = this.#options;
    if (signal.aborted) warn?.("stopping before a peer has confirmed the latest writes");
    else if (result?.isHandedOff === false && dir === undefined)
      warn?.("no peer took the scores, and without --data-dir this node keeps none");
    await this.#started;
    // A name conflict restarted the node while it was shutting down, so close the new mesh too.
    if (mesh !== this.mesh) return this.close();
    try {
      await mesh.close();
    } catch (error) {
      throw new UserError(`cannot persist pending writes: ${(error as Error).message}`);
    } finally {
      await this.#stopListening();
    }
  }

  async #stopListening(): Promise<void> {
    const closed = once(this.#server.close(), "close");
    this.#connections.destroyAll();
    await closed;
  }
}

function followAdvertisedUrl(port: number, { host, advertise, tls }: ScoresOptions): () => string {
  const currentHost = followReachableHost(host || "0.0.0.0");
  let cached = { url: "", untilMs: -Infinity };
  return () => {
    if (monotonicNowMs() >= cached.untilMs) {
      const ip = currentHost();
      const address = advertise ?? `${isIPv6(ip) ? `[${ip}]` : ip}:${port}`;
      const url = `http${tls === undefined ? "" : "s"}://${address}/`;
      cached = { url, untilMs: monotonicNowMs() + URL_CACHE_MS };
    }
    return cached.url;
  };
}

function createTransport(
  id: string,
  currentUrl: () => string,
  options: ScoresOptions,
): ProbingHttpTransport {
  const url = currentUrl();
  const { host, advertise, cluster, tls, through, insecure = false } = options;
  const followsMachine = advertise === undefined && (host === "" || isWildcard(host));
  const keys = clusterKeysOf(options);
  return new ProbingHttpTransport({
    self: id,
    address: followsMachine ? currentUrl : url,
    keys,
    allowsJsonPeers: gossipDisabledReasonOf(options) === undefined,
    insecure,
    ...(keys.length === 0 && { allowedHosts: hostNamesOf(url, options) }),
    ...(cluster !== undefined && { cluster }),
    ...(through && { through }),
    // Trust the local certificate so that nodes can share a self-signed one.
    ...(tls && { ca: [...rootCertificates, tls.cert].join("\n") }),
  });
}

/** Returns whether other machines can reach the node, and nothing says who among them may write. */
function isExposedWithoutToken({ host, advertise, token, insecure }: ScoresOptions): boolean {
  if (token !== undefined || insecure) return false;
  const advertised = advertise === undefined ? host : URL.parse(`http://${advertise}`)?.hostname;
  // The transport reports an address that is malformed.
  return !isLoopback(host) || (advertised !== undefined && !isLoopback(advertised));
}

/** Derives a key from the token if none is set, because any mesh member can change scores. */
function clusterKeysOf({ keys = [], token }: ScoresOptions): readonly string[] {
  if (keys.length > 0 || token === undefined) return keys;
  // A passphrase is stretched with scrypt, which slows down guessing of a weak token.
  return [`scores token ${Buffer.from(token).toString("hex")}`];
}

/** Returns the names under which the node is reached. Replicas share the name of their seed. */
function hostNamesOf(url: string, { peers, allowedHosts = [] }: ScoresOptions): string[] {
  return [...allowedHosts, ...[url, ...peers].map((address) => connectHostOf(urlOf(address)))];
}

function respondHostNotAllowed(response: ServerResponse): void {
  response.writeHead(403, { "content-type": "application/json" });
  response.end(JSON.stringify({ error: HOST_NOT_ALLOWED }));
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
    throw new UserError(`cannot listen on ${host}:${port}: ${reason}`, listenExitCode(code));
  }
  return (server.address() as AddressInfo).port;
}

/** Derives a node name that survives restarts and is unique even if replicas share a hostname. */
function defaultName(url: string): string {
  const machine = hostname()
    .replaceAll(/[^\w.-]/g, "")
    .slice(0, NAME_CHARACTERS_MAX);
  const suffix = createHash("sha256").update(`${hostname()} ${url}`).digest("hex").slice(0, 8);
  return `${machine || "node"}-${suffix}`;
}
