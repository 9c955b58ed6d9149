/**
 * A node of `hearsay scores`: a server that clients ask, and a member of the mesh behind it. Both have one port.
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
import { CONTENT_TYPE, HttpTransport } from "../../robots/transport/http/http_transport.ts";
import type { Transport } from "../../robots/transport/transport.ts";
import { Clients, type ClientsOptions } from "./clients.ts";
import { findMisfits } from "./misfits.ts";

export interface ScoresOptions extends ClientsOptions {
  /** The name of this node: no other one has it. @default that of the machine, and the port */
  readonly id?: string;
  /** The address to listen at; all of them when it is empty. */
  readonly host: string;
  /** 0: any that is free. */
  readonly port: number;
  /** Where others reach it. @default the host, or an address of this machine */
  readonly advertise?: string;
  /** Between two comparisons with another node, milliseconds. */
  readonly intervalMs: number;
  /** Nodes that are told of a change at once; they pass it on. @default 4 */
  readonly fanout?: number;
  /** Puts something between nodes, such as faults. */
  readonly through?: (datagrams: Transport) => Transport;
  /** Certificate and key (PEM), for HTTPS. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

type Listener = (request: IncomingMessage, response: ServerResponse) => void;

/** With a port, or some digits, it is still a name that a node can have. */
const NAME_CHARACTERS_MAX = 58;

/** Docker kills a container that has not stopped after ten seconds. */
const HAND_OVER_MS_MAX = 7000;

export class ScoresServer {
  readonly url: string;
  readonly #options: ScoresOptions;
  readonly #server: Server;
  #listener: Listener = refuse;
  #parts!: { readonly mesh: Mesh; readonly clients: Clients };
  /** Until the node has begun, again if its name was taken. */
  #begun: Promise<void>;

  private constructor(url: string, id: string, server: Server, options: ScoresOptions) {
    this.url = url;
    this.#options = options;
    this.#server = server;
    server.on("request", (request, response) => this.#listener(request, response));
    this.#begun = this.#begin(id);
  }

  /** @throws UserError when the address is not to be had, or the certificate is none. */
  static async open(options: ScoresOptions): Promise<ScoresServer> {
    const { host, tls } = options;
    const server = tls === undefined ? createServer() : secureServer(tls);
    const port = await listen(server, host, options.port);
    const outer = reachableHost(host || "0.0.0.0");
    const address = options.advertise ?? `${isIPv6(outer) ? `[${outer}]` : outer}:${port}`;
    const url = `http${tls === undefined ? "" : "s"}://${address}/`;
    const node = new ScoresServer(url, options.id ?? nameAt(port), server, options);
    await node.#begun;
    return node;
  }

  get mesh(): Mesh {
    return this.#parts.mesh;
  }

  /** @param before What the node was under a name that another one has. */
  async #begin(id: string, before?: Mesh): Promise<void> {
    const { peers, intervalMs, fanout, dir, keys = [], tls, through, warn } = this.#options;
    const transport = new HttpTransport({
      self: id,
      address: this.url,
      keys,
      insecure: true,
      ...(through && { through }),
      // Nodes may share a certificate that nobody else has signed.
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
      before,
    );
    mesh.on("ended", () => (this.#begun = this.#rename()));
    if (warn !== undefined)
      findMisfits(mesh, this.#options.merge ?? "last", peers.length > 0, warn);
    const clients = new Clients(mesh, transport.address, this.#options);
    this.#parts = { mesh, clients };
    const serveClient = getRequestListener(clients.fetch);
    this.#listener = (request, response) => {
      if (request.headers["content-type"] === CONTENT_TYPE) transport.listener(request, response);
      else void serveClient(request, response);
    };
  }

  /** Goes on under another name, because whoever has written here was promised that it counts. */
  async #rename(): Promise<void> {
    const { mesh, clients } = this.#parts;
    this.#listener = refuse;
    clients.close();
    this.#server.closeAllConnections();
    await mesh.close();
    const id = `${mesh.id.slice(0, NAME_CHARACTERS_MAX)}-${randomBytes(2).toString("hex")}`;
    this.#options.warn?.(`another node is named ${mesh.id}, too: this one goes on as ${id}`);
    await this.#begin(id, mesh);
  }

  /** Answers a client's request without a connection. */
  async answer(request: Request): Promise<Response> {
    return this.#parts.clients.fetch(request);
  }

  async close(): Promise<void> {
    await this.#begun;
    const { mesh, clients } = this.#parts;
    clients.close();
    await mesh.handOver(HAND_OVER_MS_MAX);
    await this.#begun;
    // Its name was taken meanwhile, and it has begun again.
    if (mesh !== this.mesh) return this.close();
    try {
      await mesh.close();
    } catch (error) {
      throw new UserError(`cannot keep what was written last: ${(error as Error).message}`);
    } finally {
      const closed = once(this.#server, "close");
      this.#server.close();
      this.#server.closeAllConnections();
      await closed;
    }
  }
}

/** Until the node has begun. */
function refuse(_: IncomingMessage, response: ServerResponse): void {
  response.writeHead(503, { "retry-after": "1" }).end();
}

function secureServer(tls: NonNullable<ScoresOptions["tls"]>): Server {
  try {
    return createSecureServer(tls);
  } catch (error) {
    throw new UserError(
      `cannot serve HTTPS because certificate and key must be PEM and belong together: ${(error as Error).message}`,
      2,
    );
  }
}

async function listen(server: Server, host: string, port: number): Promise<number> {
  try {
    await once(host === "" ? server.listen(port) : server.listen(port, host), "listening");
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === "EADDRINUSE" ? "somebody else uses it" : message;
    throw new UserError(`cannot listen at ${host}:${port}: ${why}`);
  }
  return (server.address() as AddressInfo).port;
}

/** A name that no other node has. */
function nameAt(port: number): string {
  const machine = hostname()
    .replaceAll(/[^\w.-]/g, "")
    .slice(0, NAME_CHARACTERS_MAX);
  return `${machine || "node"}-${port}`;
}
